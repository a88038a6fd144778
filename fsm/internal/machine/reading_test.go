package machine_test

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/watch"
)

const errScriptLate = "Script stopped: it has read an old state for longer than lua-max-steps allows"

// callOf returns a Call for a read.
func callOf(l *machinetest.Log, out reply.Sink, words ...string) fsm.Call {
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	spec, _ := l.Commands().Lookup(args)
	return fsm.Call{Spec: spec, Args: args, Out: out, User: "default"}
}

// newLargeSet returns a log with two keys: "set" has 10,000 members, and "number" is 1.
func newLargeSet(t *testing.T) *machinetest.Log {
	l := machinetest.NewLogAt(t, fsm.NewestLevel)
	words := []string{"SADD", "set"}
	for i := range 10_000 {
		words = append(words, "member:"+strconv.Itoa(i))
	}
	l.Ask(words...)
	l.Ask("SET", "number", "1")
	return l
}

// TestLargeReadsAmongOthers runs small and large reads in one call of Read, some of them in scripts. Each must get
// one reply, in the same order.
func TestLargeReadsAmongOthers(t *testing.T) {
	t.Parallel()
	l := newLargeSet(t)
	large := append([]string{"SUNION"}, slices.Repeat([]string{"set"}, 20)...)
	var out reply.Recorder
	var calls []fsm.Call
	const rounds = 3
	for range rounds {
		calls = append(calls, callOf(l, &out, "GET", "number"), callOf(l, &out, large...), callOf(l, &out, "SCARD", "set"),
			callOf(l, &out, "EVAL_RO", "return #redis.call(unpack(ARGV))", "0"))
		calls[len(calls)-1].Args = append(calls[len(calls)-1].Args, calls[1].Args...)
	}
	l.M.Read(0, 1, calls)
	members := "~10000\n"
	answers := strings.Split(out.String(), "\"1\"\n")
	if len(answers) != rounds+1 || !out.Complete() {
		t.Fatalf("got %d groups of replies, want 3; the last reply is complete: %t", len(answers)-1, out.Complete())
	}
	for _, a := range answers[1:] {
		if !strings.HasPrefix(a, members) || strings.Count(a, "\n") != 10_003 || !strings.HasSuffix(a, ":10000\n:10000\n") {
			t.Errorf("got %.60q … with %d lines", a, strings.Count(a, "\n"))
		}
	}
}

// TestEntriesPassReaders applies an entry while clients run the largest possible reads, and scripts that never
// end. The entry must be applied, and the scripts must be stopped some time after it.
func TestEntriesPassReaders(t *testing.T) {
	t.Parallel()
	l := newLargeSet(t)
	start := time.Now()
	l.M.Time(func() int64 { return 50 * int64(time.Since(start)) }, func(string, int64) {})
	large := append([]string{"SUNION"}, slices.Repeat([]string{"set"}, 100)...)
	var readers sync.WaitGroup
	var running sync.WaitGroup
	scripts := make([]reply.Recorder, 4)
	for i := range scripts {
		running.Add(1)
		begun := sync.OnceFunc(running.Done)
		c := callOf(l, &scripts[i], "EVAL_RO", "while true do redis.call('get', 'number') end", "0")
		c.Interrupted = func() bool { begun(); return false }
		readers.Go(func() { l.M.Read(0, 1, []fsm.Call{c}) })
	}
	for range 4 {
		readers.Go(func() { l.M.Read(0, 1, []fsm.Call{callOf(l, reply.Discard, large...)}) })
	}
	running.Wait()
	l.Stamp++
	l.Do(reply.Discard, "SET", "a", "1")
	readers.Wait()
	for i := range scripts {
		if got := scripts[i].String(); !strings.Contains(got, errScriptLate) {
			t.Errorf("script: got %s, want an error because an entry has passed it", got)
		}
	}
}

// TestExpensivePatterns checks that the work limit stops commands whose pattern takes very long to match, and that
// this work counts for the entry.
func TestExpensivePatterns(t *testing.T) {
	t.Parallel()
	const size = 100_000 // the whole comparison takes a hundred seconds
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	name, pattern := strings.Repeat("a", 2*size), "*"+strings.Repeat("a", size)+"b"
	l.Apply(nil, machine.Item("MSET", name, "1"), machine.Item("SADD", "set", name), machine.Item("HSET", "hash", name, "1"),
		machine.Item("ZADD", "zset", "1", name),
		machine.Item("FUNCTION", "LOAD", libraryNamed(name)))
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "lua-max-steps", Value: "1000000"},
		fsm.Setting{Name: "max-command-work", Value: "1000000"})) // 20 ms
	for _, words := range [][]string{{"KEYS", pattern}, {"SCAN", "0", "MATCH", pattern}, {"SSCAN", "set", "0", "MATCH", pattern},
		{"HSCAN", "hash", "0", "MATCH", pattern}, {"ZSCAN", "zset", "0", "MATCH", pattern}, {"FUNCTION", "LIST", "LIBRARYNAME", pattern}} {
		l.Core().SetUsed(testsize.Of(100_000, l.M.Used())) // the limit of a read grows with the size of the data
		if got := l.Ask(words...); !machinetest.IsTooMuchWork(got) {
			t.Errorf("%s as a read: got %.100s, want an error about too much work", words[0], got)
		}
		var out reply.Recorder
		l.Index++
		many := fsm.Transaction(nil, nil, [][]byte{machine.Item(words...), machine.Item("INCR", "n")})
		applied := l.M.Apply(l.Index, 1, l.Stamp, 7, [][]byte{many, many}, []any{&out, &out})
		if applied != 1 || !strings.Contains(out.String(), machinetest.ErrAbortedWork) {
			t.Errorf("%s in an entry: applied %d items, want 1; got %.100s", words[0], applied, &out)
		}
	}
}

// TestClockLag: every kind of read uses the lag from SetClockLag instead of its argument, and measures it under the lock.
func TestClockLag(t *testing.T) {
	t.Parallel()
	const lag, staleLag = 3500, 60_000
	l := machinetest.NewLatestLog(t)
	l.Config("maxmemory-policy", "allkeys-lru")
	l.Ask("SET", "key", "value", "PX", "100000")
	measured := 0
	l.M.SetClockLag(func() int64 {
		measured++
		if l.Core().TryLock() {
			l.Core().Unlock()
			t.Error("the lag was measured without the lock")
		}
		return lag
	})
	for name, read := range map[string]func(fsm.Call){
		"Read":       func(c fsm.Call) { l.M.Read(staleLag, 1, []fsm.Call{c}) },
		"Consistent": func(c fsm.Call) { l.M.Consistent(new(watch.Watcher), staleLag, 1, []fsm.Call{c}) },
		"Follow":     func(c fsm.Call) { l.M.Follow(&fsm.Tail{Call: c}, staleLag, 1) },
	} {
		var out reply.Recorder
		read(callOf(l, &out, "PTTL", "key"))
		if got := out.String(); got != ":96500\n" {
			t.Errorf("%s: PTTL returned %q, want 96500", name, got)
		}
	}
	if text, _ := l.M.DebugObject(0, []byte("key"), staleLag); !strings.Contains(text, "lru_seconds_idle:3") {
		t.Errorf("DebugObject returned %q, want an idle time of 3 s", text)
	}
	before := measured
	l.M.Choose(new(fsm.Eviction), staleLag, 1, 1)
	if measured == before {
		t.Error("Choose has not measured the lag")
	}
}
