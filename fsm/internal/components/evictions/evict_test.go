package evictions_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/eviction"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/watch"
)

// tableBytes is the memory of the tables of a database that has keys.
const tableBytes = 1 << 14 * 40

// evict evicts keys until about need bytes have been released, or no key is left that may be evicted. It returns
// the number of evicted keys.
func evict(l *machinetest.Log, ev *fsm.Eviction, seed uint64, need int64) (keys int) {
	l.T.Helper()
	for need > 0 {
		victims := l.M.Choose(ev, 0, seed, need)
		if len(victims) == 0 {
			return keys
		}
		before := l.M.Used()
		for _, v := range victims {
			l.Apply(nil, fsm.Evict(v.DB, [][]byte{v.Key}))
			need -= v.Bytes
			keys++
		}
		ev.Done(victims)
		promised := int64(0)
		for _, v := range victims {
			promised += v.Bytes
		}
		if got := before - l.M.Used(); got != promised {
			l.T.Fatalf("Choose returned %d keys with %d bytes, but evicting them released %d", len(victims), promised, got)
		}
		seed++
	}
	return keys
}

// TestEvictionPolicies fills two databases and evicts half of the memory under each policy. Half of the keys have
// a deadline, and a quarter is read many times. The policy decides which keys must be left.
func TestEvictionPolicies(t *testing.T) {
	t.Parallel()
	for _, name := range eviction.Policies() {
		t.Run(name, func(t *testing.T) {
			const keys, dbs = 2000, 2
			seed := rand.Uint64()
			t.Logf("seed %d", seed)
			rnd := rand.New(rand.NewPCG(seed, 1))
			l := machinetest.NewLogAt(t, fsm.NewestLevel, fsm.Setting{Name: fsm.ParamPolicy, Value: name})
			p := eviction.ParsePolicy(name)
			key := func(i int) string { return fmt.Sprintf("key:%d", i) }
			hot := func(i int) bool { return i%4 < 2 && i%8 < 4 } // with a deadline and without
			for _, i := range rnd.Perm(keys) {
				for l.DB = range dbs {
					l.Stamp += 10
					if i%2 == 0 {
						l.Ask("SET", key(i), strings.Repeat("v", 64), "PXAT", strconv.Itoa(2_000_000_000_000+i*1000))
					} else {
						l.Ask("SET", key(i), strings.Repeat("v", 64))
					}
				}
			}
			for range 20 {
				l.Stamp += 60_000
				for i := range keys {
					for l.DB = range dbs {
						if hot(i) {
							l.Ask("GET", key(i))
						}
					}
				}
			}
			l.Stamp += 60_000
			share := int64(2)
			if p.Volatile() {
				share = 4 // half of the keys that may be evicted
			}
			evicted := evict(l, new(fsm.Eviction), seed, (l.M.Used()-dbs*tableBytes)/share)
			left, hotLeft := 0, 0
			for i := range keys {
				for l.DB = range dbs {
					exists := l.Ask("EXISTS", key(i)) == ":1\n"
					if !exists && p.Volatile() && i%2 == 1 {
						t.Fatalf("%s was evicted, although it has no deadline", key(i))
					}
					if exists {
						left++
						if hot(i) {
							hotLeft++
						}
					}
				}
			}
			if left+evicted != keys*dbs || int(l.M.Stats().Evicted) != evicted {
				t.Errorf("got %d keys of %d, %d were evicted, Stats has %d", left, keys*dbs, evicted, l.M.Stats().Evicted)
			}
			if (evicted == 0) != (p == eviction.NoEviction) {
				t.Errorf("evicted %d keys", evicted)
			}
			t.Logf("%d of %d frequently read keys are left", hotLeft, keys*dbs/4)
			if (p.LFU() || p == eviction.VolatileLRU || p == eviction.AllKeysLRU) && hotLeft < keys*dbs/4*95/100 {
				t.Errorf("got %d of %d frequently read keys, want at least 95 %%", hotLeft, keys*dbs/4)
			}
			if p.LRM() && hotLeft > keys*dbs/4*90/100 {
				t.Errorf("got %d of %d frequently read keys, although reads must not protect them", hotLeft, keys*dbs/4)
			}
			if p == eviction.VolatileTTL {
				checkEarliestEvicted(l, keys, dbs, key)
			}
			l.DB = 0
			l.Check()
		})
	}
}

// checkEarliestEvicted fails the test if a key still exists although one with a later deadline was evicted.
func checkEarliestEvicted(l *machinetest.Log, keys, dbs int, key func(int) string) {
	l.T.Helper()
	earlierExists := false
	for i := 0; i < keys; i += 2 {
		for l.DB = range dbs {
			exists := l.Ask("EXISTS", key(i)) == ":1\n"
			if earlierExists && !exists {
				l.T.Fatalf("%s was evicted from database %d, but a key with an earlier deadline was not", key(i), l.DB)
			}
			earlierExists = exists
		}
	}
}

// TestEvictionTakesAll checks that eviction ends when there are no more keys that the policy may evict.
func TestEvictionTakesAll(t *testing.T) {
	t.Parallel()
	for _, name := range eviction.Policies() {
		l := machinetest.NewLogAt(t, fsm.NewestLevel, fsm.Setting{Name: fsm.ParamPolicy, Value: name})
		for i := range 300 {
			l.DB = i % 3
			l.Ask("SET", strconv.Itoa(i), "v")
			if i%2 == 0 {
				l.Ask("PEXPIRE", strconv.Itoa(i), "100000")
			}
			l.Ask("SADD", "set"+strconv.Itoa(i), "a", strings.Repeat("b", 100), "c")
		}
		want := map[bool]int{true: 150, false: 600}[eviction.ParsePolicy(name).Volatile()]
		if eviction.ParsePolicy(name) == eviction.NoEviction {
			want = 0
		}
		if got := evict(l, new(fsm.Eviction), 1, 1<<40); got != want {
			t.Errorf("%s: evicted %d keys, want %d", name, got, want)
		}
		l.Check()
	}
}

// TestEvictionIsLogged evicts keys on two machines with the same entries, although only one of them has executed
// the reads. A key that no longer has a deadline must be kept. The other keys of the same item must still be
// evicted.
func TestEvictionIsLogged(t *testing.T) {
	t.Parallel()
	a, b := machinetest.NewLog(t), machinetest.NewLog(t)
	both := func(item []byte) {
		a.Apply(nil, item)
		b.Apply(nil, item)
	}
	line := func(words ...string) []byte { return machine.Item(words...) }
	both(fsm.SetParameters(fsm.Setting{Name: fsm.ParamPolicy, Value: "volatile-lru"}))
	for i := range 100 {
		both(line("SET", strconv.Itoa(i), "v", "EX", "1000"))
	}
	a.Ask("GET", "1")
	var events []string
	b.M.Observe(machinetest.ObserveAll(func(class fsm.EventClass, event string, db int, key []byte) {
		events = append(events, fmt.Sprintf("%c %s %d %s", class, event, db, key))
	}))
	both(line("PERSIST", "7"))
	events = nil
	both(fsm.Evict(0, [][]byte{[]byte("7"), []byte("8"), []byte("no such key"), []byte("9")}))
	if want := "[e evicted 0 8 e evicted 0 9]"; fmt.Sprint(events) != want {
		t.Errorf("got events %v, want %s", events, want)
	}
	machinetest.RequireEqual(t, a, b)
	b.Restart()
	machinetest.RequireEqual(t, a, b)
	if n := b.M.Stats().Evicted; n != 2 {
		t.Errorf("after a restore, Stats has %d evicted keys, want 2", n)
	}
}

// TestEvictionAbortsWatch checks that a transaction is aborted if a watched key was evicted.
func TestEvictionAbortsWatch(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Config(fsm.ParamPolicy, "allkeys-lru")
	l.Ask("SET", "k", "v")
	var w watch.Watcher
	l.M.Watch(&w, 0, [][]byte{[]byte("k")})
	defer l.M.Unwatch(&w)
	l.Apply(nil, fsm.Evict(0, [][]byte{[]byte("k")}))
	if _, same := l.M.Vouch(&w); same {
		t.Error("a watched key was evicted, but the transaction is not aborted")
	}
}
