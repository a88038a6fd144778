package fsm

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/eviction"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/watch"
)

// tableBytes is the memory of the tables of a database that has keys.
const tableBytes = 1 << 14 * 40

// evict evicts keys until about need bytes have been released, or no key is left that may be evicted. It returns
// the number of evicted keys.
func (l *testLog) evict(ev *Eviction, seed uint64, need int64) (keys int) {
	l.t.Helper()
	for need > 0 {
		victims := l.m.Choose(ev, 0, seed, need)
		if len(victims) == 0 {
			return keys
		}
		before := l.m.Used()
		for _, v := range victims {
			l.apply(nil, Evict(v.DB, [][]byte{v.Key}))
			need -= v.Bytes
			keys++
		}
		ev.Done(victims)
		promised := int64(0)
		for _, v := range victims {
			promised += v.Bytes
		}
		if got := before - l.m.Used(); got != promised {
			l.t.Fatalf("Choose returned %d keys with %d bytes, but evicting them released %d", len(victims), promised, got)
		}
		seed++
	}
	return keys
}

// config sets a replicated parameter.
func (l *testLog) config(name, value string) {
	l.t.Helper()
	var out reply.Recorder
	l.apply([]reply.Sink{&out}, SetParameters(Setting{name, value}))
	if out.String() != "+OK\n" {
		l.t.Fatalf("%s %s: %s", name, value, &out)
	}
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
			l := logAtLevel(t, NewestLevel, Setting{ParamPolicy, name})
			p := eviction.ParsePolicy(name)
			key := func(i int) string { return fmt.Sprintf("key:%d", i) }
			hot := func(i int) bool { return i%4 < 2 && i%8 < 4 } // with a deadline and without
			for _, i := range rnd.Perm(keys) {
				for l.db = range dbs {
					l.stamp += 10
					if i%2 == 0 {
						l.ask("SET", key(i), strings.Repeat("v", 64), "PXAT", strconv.Itoa(2_000_000_000_000+i*1000))
					} else {
						l.ask("SET", key(i), strings.Repeat("v", 64))
					}
				}
			}
			for range 20 {
				l.stamp += 60_000
				for i := range keys {
					for l.db = range dbs {
						if hot(i) {
							l.ask("GET", key(i))
						}
					}
				}
			}
			l.stamp += 60_000
			share := int64(2)
			if p.Volatile() {
				share = 4 // half of the keys that may be evicted
			}
			evicted := l.evict(new(Eviction), seed, (l.m.Used()-dbs*tableBytes)/share)
			left, hotLeft := 0, 0
			for i := range keys {
				for l.db = range dbs {
					exists := l.ask("EXISTS", key(i)) == ":1\n"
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
			if left+evicted != keys*dbs || int(l.m.Stats().Evicted) != evicted {
				t.Errorf("got %d keys of %d, %d were evicted, Stats has %d", left, keys*dbs, evicted, l.m.Stats().Evicted)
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
				l.checkEarliestEvicted(keys, dbs, key)
			}
			l.db = 0
			l.check()
		})
	}
}

// checkEarliestEvicted fails the test if a key still exists although one with a later deadline was evicted.
func (l *testLog) checkEarliestEvicted(keys, dbs int, key func(int) string) {
	l.t.Helper()
	earlierExists := false
	for i := 0; i < keys; i += 2 {
		for l.db = range dbs {
			exists := l.ask("EXISTS", key(i)) == ":1\n"
			if earlierExists && !exists {
				l.t.Fatalf("%s was evicted from database %d, but a key with an earlier deadline was not", key(i), l.db)
			}
			earlierExists = exists
		}
	}
}

// TestEvictionTakesAll checks that eviction ends when there are no more keys that the policy may evict.
func TestEvictionTakesAll(t *testing.T) {
	t.Parallel()
	for _, name := range eviction.Policies() {
		l := logAtLevel(t, NewestLevel, Setting{ParamPolicy, name})
		for i := range 300 {
			l.db = i % 3
			l.ask("SET", strconv.Itoa(i), "v")
			if i%2 == 0 {
				l.ask("PEXPIRE", strconv.Itoa(i), "100000")
			}
			l.ask("SADD", "set"+strconv.Itoa(i), "a", strings.Repeat("b", 100), "c")
		}
		want := map[bool]int{true: 150, false: 600}[eviction.ParsePolicy(name).Volatile()]
		if eviction.ParsePolicy(name) == eviction.NoEviction {
			want = 0
		}
		if got := l.evict(new(Eviction), 1, 1<<40); got != want {
			t.Errorf("%s: evicted %d keys, want %d", name, got, want)
		}
		l.check()
	}
}

// TestEvictionIsLogged evicts keys on two machines with the same entries, although only one of them has executed
// the reads. A key that no longer has a deadline must be kept. The other keys of the same item must still be
// evicted.
func TestEvictionIsLogged(t *testing.T) {
	t.Parallel()
	a, b := newLog(t), newLog(t)
	both := func(item []byte) {
		a.apply(nil, item)
		b.apply(nil, item)
	}
	line := func(words ...string) []byte { return item(words...) }
	both(SetParameters(Setting{ParamPolicy, "volatile-lru"}))
	for i := range 100 {
		both(line("SET", strconv.Itoa(i), "v", "EX", "1000"))
	}
	a.ask("GET", "1")
	var events []string
	b.m.Observe(always(func(class EventClass, event string, db int, key []byte) {
		events = append(events, fmt.Sprintf("%c %s %d %s", class, event, db, key))
	}))
	both(line("PERSIST", "7"))
	events = nil
	both(Evict(0, [][]byte{[]byte("7"), []byte("8"), []byte("no such key"), []byte("9")}))
	if want := "[e evicted 0 8 e evicted 0 9]"; fmt.Sprint(events) != want {
		t.Errorf("got events %v, want %s", events, want)
	}
	compare(t, a, b)
	b.restart()
	compare(t, a, b)
	if n := b.m.Stats().Evicted; n != 2 {
		t.Errorf("after a restore, Stats has %d evicted keys, want 2", n)
	}
}

// TestEvictionAbortsWatch checks that a transaction is aborted if a watched key was evicted.
func TestEvictionAbortsWatch(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.config(ParamPolicy, "allkeys-lru")
	l.ask("SET", "k", "v")
	var w watch.Watcher
	l.m.Watch(&w, 0, [][]byte{[]byte("k")})
	defer l.m.Unwatch(&w)
	l.apply(nil, Evict(0, [][]byte{[]byte("k")}))
	if _, same := l.m.Vouch(&w); same {
		t.Error("a watched key was evicted, but the transaction is not aborted")
	}
}
