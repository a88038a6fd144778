package fsm_test

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestSketchesInRedis adds elements to HyperLogLogs, up to some thousands at a time, on a machine and in
// redis-server. Their bytes and their counts must always be the same, in the sparse and in the dense encoding.
func TestSketchesInRedis(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 20))
	c := machinetest.DialRedis(t, machinetest.StartRedis(t, t.TempDir()))
	l := machinetest.NewLog(t)
	both := func(words ...string) {
		t.Helper()
		if a, b := l.Ask(words...), c.Ask(words...); a != b {
			t.Fatalf("%.60q: got %.200s, Redis replies %.200s", words, a, b)
		}
	}
	for batch := 1; batch < 2000; batch += 1 + batch/10 {
		key := strconv.Itoa(batch % 3)
		words := []string{"PFADD", key}
		for range batch {
			words = append(words, strconv.Itoa(rnd.IntN(1e6)))
		}
		both(words...)
		both("GET", key)
		both("PFCOUNT", key)
		both("GET", key)
		both("PFCOUNT", "0", "1", "2")
		if rnd.IntN(4) == 0 {
			both("PFMERGE", strconv.Itoa(rnd.IntN(4)), strconv.Itoa(rnd.IntN(4)))
			both("GET", "3")
		}
	}
}
