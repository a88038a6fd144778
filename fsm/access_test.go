package fsm_test

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
)

const (
	errNotCounted = "ERR An LFU maxmemory policy is not selected, access frequency not tracked. " + errAdjusting
	errAdjusting  = "Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust."
	errNotTimed   = "ERR An LFU maxmemory policy is selected, idle time not tracked. " + errAdjusting
)

// TestIdleTime checks which commands set the idle time of a key back to 0, and what it is after a restart.
func TestIdleTime(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	idle := func(elapsed int64, want int) {
		t.Helper()
		if got := l.ReadAt(elapsed, "OBJECT", "IDLETIME", "k"); got != fmt.Sprintf(":%d\n", want) {
			t.Errorf("got idle time %s, want %d seconds", got, want)
		}
	}
	l.Ask("SET", "k", "v")
	idle(10_100, 10)
	for _, reading := range []string{"EXISTS k", "TYPE k", "TTL k", "PTTL k", "EXPIRETIME k", "PEXPIRETIME k", "OBJECT ENCODING k",
		"OBJECT REFCOUNT k", "MEMORY USAGE k", "RANDOMKEY", "KEYS *", "SCAN 0"} {
		l.ReadAt(10_000, strings.Fields(reading)...)
		idle(20_100, 20)
	}
	for i, touching := range []string{"GET k", "STRLEN k", "TOUCH k", "MGET k", "DUMP k", "GETRANGE k 0 1", "GETBIT k 1"} {
		now := int64(i+3) * 10_000
		l.ReadAt(now, strings.Fields(touching)...)
		idle(now+5100, 5)
	}
	l.Ask("APPEND", "k", "v")
	for _, writing := range []string{"APPEND k v", "SET k v", "SETRANGE k 0 x", "SETEX k 1000 v", "EXPIRE k 2000", "PERSIST k", "GETSET k v", "MSET k v",
		"SET k " + strings.Repeat("v", 100), "SET k " + strings.Repeat("v", 10_000), "APPEND k v", "EXPIRE k 2000", "RENAME k k2", "RENAME k2 k", "GETEX k"} {
		l.Stamp += 100_100
		l.Apply(nil)
		if writing != "RENAME k2 k" {
			idle(0, 100)
		}
		l.Ask(strings.Fields(writing)...)
		if !strings.HasPrefix(writing, "RENAME k k2") {
			idle(3100, 3)
		} else {
			l.Stamp -= 100_100
		}
	}
	l.Stamp += 50_100
	l.Restart()
	l.Apply(nil)
	idle(0, 50) // snapshots do not contain idle times, so a restored key counts as used when the snapshot was taken
	unseen := []fsm.Call{{Spec: machinetest.SpecOf(l, "GET"), Args: [][]byte{[]byte("GET"), []byte("k")}, Out: reply.Discard, NoTouch: true}}
	l.M.Read(0, 1, unseen)
	idle(0, 50)
	if got := l.Ask("EVAL", "return redis.call('OBJECT','IDLETIME',KEYS[1])", "1",
		"k"); got != ":0\n" { // in a script, the result must be the same on all nodes
		t.Errorf("OBJECT IDLETIME in a script: got %s, want 0", got)
	}
	if got := l.ReadAt(0, "OBJECT", "FREQ", "k"); got != "-"+errNotCounted+"\n" {
		t.Errorf("OBJECT FREQ without an LFU policy: got %s", got)
	}
	l.Config(fsm.ParamPolicy, "volatile-lfu")
	if got := l.ReadAt(0, "OBJECT", "IDLETIME", "k"); got != "-"+errNotTimed+"\n" {
		t.Errorf("OBJECT IDLETIME with an LFU policy: got %s", got)
	}
}

// TestFrequency reads keys many times, and checks that their access frequency grows as in Redis: logarithmically,
// more slowly with a larger lfu-log-factor, and that it decreases by one each minute.
func TestFrequency(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Config(fsm.ParamPolicy, "allkeys-lfu")
	freq := func(elapsed int64) int {
		t.Helper()
		n, err := strconv.Atoi(strings.Trim(l.ReadAt(elapsed, "OBJECT", "FREQ", "k"), ":\n"))
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	// The expected ranges are those of the table in redis.conf, with a tolerance because the counter is random.
	for _, step := range []struct{ factor, hits, least, most int }{
		{0, 100, 104, 106}, {0, 1000, 255, 255}, {1, 100, 12, 26}, {1, 1000, 38, 65}, {10, 100, 7, 15}, {10, 1000, 13, 25}, {10, 100_000, 120, 165}, {100, 1000, 6, 14},
	} {
		l.Config("lfu-log-factor", strconv.Itoa(step.factor))
		l.Ask("DEL", "k")
		l.Ask("SET", "k", "v")
		if n := freq(0); n != 5 {
			t.Errorf("new key: got frequency %d, want 5", n)
		}
		calls := make([]fsm.Call, step.hits)
		for i := range calls {
			calls[i] = fsm.Call{Spec: machinetest.SpecOf(l, "GET"), Args: [][]byte{[]byte("GET"), []byte("k")}, Out: reply.Discard}
		}
		l.M.Read(0, uint64(step.factor), calls)
		if n := freq(0); n < step.least || n > step.most {
			t.Errorf("after %d reads with factor %d: got frequency %d, want %d to %d", step.hits, step.factor, n, step.least, step.most)
		}
	}
	before := freq(0)
	if n := freq(3 * 60_000); n != max(0, before-3) {
		t.Errorf("got frequency %d after three minutes, %d before", n, before)
	}
	l.Config("lfu-decay-time", "0")
	if n := freq(1000 * 60_000); n != before {
		t.Errorf("got frequency %d after a thousand minutes without decay, %d before", n, before)
	}
	for _, rewrite := range []string{"SET k w", "SET k " + strings.Repeat("x", 1000), "APPEND k y", "EXPIRE k 1000", "MSET k v", "SETEX k 100 v", "RENAME k j", "RENAME j k"} {
		l.Ask(strings.Fields(rewrite)...)
		if strings.HasPrefix(rewrite, "RENAME k") {
			continue
		}
		if n := freq(0); n < before || n > before+8 {
			t.Errorf("got frequency %d after %s, %d before", n, rewrite[:6], before)
		}
	}
}

// TestRestoreAccess runs RESTORE with IDLETIME and FREQ. Each option has an effect only if the eviction policy
// uses it.
func TestRestoreAccess(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Ask("SET", "k", "v")
	ref, _ := l.State().Databases[0].Find([]byte("k"))
	payload := string(l.State().Databases[0].AppendPayload(nil, ref, 10))
	for _, step := range []struct{ policy, option, value, asked, want string }{
		{"allkeys-lru", "IDLETIME", "1000", "IDLETIME", ":1000\n"},
		{"allkeys-lru", "FREQ", "100", "IDLETIME", ":0\n"},
		{"noeviction", "IDLETIME", "7", "IDLETIME", ":7\n"},
		{"allkeys-lfu", "FREQ", "100", "FREQ", ":100\n"},
		{"allkeys-lfu", "IDLETIME", "1000", "FREQ", ":5\n"},
	} {
		l.Config(fsm.ParamPolicy, step.policy)
		if got := l.Ask("RESTORE", "r", "0", payload, "REPLACE", step.option, step.value); got != "+OK\n" {
			t.Fatal(got)
		}
		if got := l.ReadAt(0, "OBJECT", step.asked, "r"); got != step.want {
			t.Errorf("%+v: got %s", step, got)
		}
	}
}

// TestAccessDuringSnapshot reads keys in several goroutines while a snapshot is written. This changes access times
// and frequencies, which the race detector checks, but the snapshot must not change.
func TestAccessDuringSnapshot(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"allkeys-lru", "allkeys-lfu"} {
		l := machinetest.NewLog(t)
		l.Config(fsm.ParamPolicy, policy)
		for i := range 100 {
			l.Ask("SET", strconv.Itoa(i), "v")
		}
		want := l.BeginSnapshot()
		image := string(want())
		write, release, err := l.M.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		var all sync.WaitGroup
		for n := range 4 {
			all.Go(func() {
				for i := range 2000 {
					l.ReadAt(int64(i*n), "GET", strconv.Itoa(i%100))
				}
			})
		}
		var b strings.Builder
		if err := write(&b); err != nil {
			t.Fatal(err)
		}
		all.Wait()
		release()
		if b.String() != image {
			t.Error("reads have changed the snapshot")
		}
	}
}
