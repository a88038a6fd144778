package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
)

// TestSortAndRedis compares random calls of SORT with redis-server, for lists, sets and sorted sets. The weights
// for BY are all different, because redis-server returns elements with equal weights in any order.
func TestSortAndRedis(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 30))
	c := machinetest.DialRedis(t, machinetest.StartRedis(t, t.TempDir()))
	l := machinetest.NewLog(t)
	var requests [][]string
	both := func(words ...string) { requests = append(requests, words) }
	weights := rnd.Perm(200)
	for i, w := range weights {
		both("SET", fmt.Sprintf("w:%d", i), fmt.Sprint(w))
		if i%3 > 0 {
			both("HSET", fmt.Sprintf("h:%d", i), "f", fmt.Sprintf("%d.5", w), "g", "text")
		}
	}
	for round := range testsize.Of(150, 600) {
		key := fmt.Sprintf("key:%d", round)
		add := [][]string{{"RPUSH", key}, {"SADD", key}, {"ZADD", key}}[round%3]
		for range rnd.IntN(40) {
			if round%3 == 2 {
				add = append(add, fmt.Sprint(rnd.IntN(50)))
			}
			add = append(add, fmt.Sprint(rnd.IntN(200)))
		}
		if len(add) > 2 {
			both(add...)
		}
		for range 10 {
			words := []string{"SORT", key}
			option := func(chance int, more ...string) {
				if rnd.IntN(chance) == 0 {
					words = append(words, more...)
				}
			}
			option(2, "LIMIT", fmt.Sprint(rnd.IntN(30)-5), fmt.Sprint(rnd.IntN(40)-3))
			option(2, "DESC")
			option(3, "ALPHA")
			option(3, "GET", []string{"#", "w:*", "h:*->f", "h:*->none", "none"}[rnd.IntN(5)])
			option(3, "GET", "#")
			if round%3 == 1 { // without sorting, two servers return a set in different orders
				option(2, "BY", "w:*")
			} else {
				option(2, "BY", []string{"w:*", "none"}[rnd.IntN(2)])
			}
			option(5, "STORE", "stored")
			both(words...)
		}
		both("LRANGE", "stored", "0", "-1")
	}
	for i, theirs := range askAll(c, requests) {
		if ours := l.Ask(requests[i]...); ours != theirs {
			t.Fatalf("%q: got %s, Redis replies %s", requests[i], ours, theirs)
		}
	}
	l.Check()
}
