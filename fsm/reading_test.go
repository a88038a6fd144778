package fsm

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/reply"
)

// callOf returns a Call for a read.
func (l *testLog) callOf(out reply.Sink, words ...string) Call {
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	spec, _ := l.m.table.Lookup(args)
	return Call{Spec: spec, Args: args, Out: out, User: "default"}
}

// newLargeSet returns a log with two keys: "set" has 10,000 members, and "number" is 1.
func newLargeSet(t *testing.T) *testLog {
	l := logAtLevel(t, NewestLevel)
	words := []string{"SADD", "set"}
	for i := range 10_000 {
		words = append(words, "member:"+strconv.Itoa(i))
	}
	l.ask(words...)
	l.ask("SET", "number", "1")
	return l
}

// TestLargeReadsAmongOthers runs small and large reads in one call of Read, some of them in scripts. Each must get
// one reply, in the same order.
func TestLargeReadsAmongOthers(t *testing.T) {
	t.Parallel()
	l := newLargeSet(t)
	large := append([]string{"SUNION"}, slices.Repeat([]string{"set"}, 20)...)
	var out reply.Recorder
	var calls []Call
	const rounds = 3
	for range rounds {
		calls = append(calls, l.callOf(&out, "GET", "number"), l.callOf(&out, large...), l.callOf(&out, "SCARD", "set"),
			l.callOf(&out, "EVAL_RO", "return #redis.call(unpack(ARGV))", "0"))
		calls[len(calls)-1].Args = append(calls[len(calls)-1].Args, calls[1].Args...)
	}
	l.m.Read(0, 1, calls)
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
	l.m.Time(func() int64 { return 50 * int64(time.Since(start)) }, func(string, int64) {})
	large := append([]string{"SUNION"}, slices.Repeat([]string{"set"}, 100)...)
	var readers sync.WaitGroup
	var running sync.WaitGroup
	scripts := make([]reply.Recorder, 4)
	for i := range scripts {
		running.Add(1)
		begun := sync.OnceFunc(running.Done)
		c := l.callOf(&scripts[i], "EVAL_RO", "while true do redis.call('get', 'number') end", "0")
		c.Interrupted = func() bool { begun(); return false }
		readers.Go(func() { l.m.Read(0, 1, []Call{c}) })
	}
	for range 4 {
		readers.Go(func() { l.m.Read(0, 1, []Call{l.callOf(reply.Discard, large...)}) })
	}
	running.Wait()
	l.stamp++
	l.do(reply.Discard, "SET", "a", "1")
	readers.Wait()
	for i := range scripts {
		if got := scripts[i].String(); !strings.Contains(got, errScriptLate) {
			t.Errorf("script: got %s, want an error because an entry has passed it", got)
		}
	}
}
