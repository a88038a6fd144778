package stats

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestErrors(t *testing.T) {
	t.Parallel()
	var e Errors
	e.Add("WRONGTYPE Operation against a key")
	e.Add("ERR no")
	e.Add("ERR again")
	e.Undo("ERR again")
	e.Add(strings.Repeat("x", 2*MaxText) + " y")
	for i := range 2 * maxErrorKinds {
		e.Add(fmt.Sprint(i))
	}
	kinds := map[string]uint64{}
	last := ""
	for kind, count := range e.ByKind() {
		if kind <= last || len(kind) > MaxText {
			t.Errorf("kind %q follows %q, or is too long", kind, last)
		}
		kinds[kind], last = count, kind
	}
	if len(kinds) != maxErrorKinds || kinds["WRONGTYPE"] != 1 || kinds["ERR"] != 1 {
		t.Errorf("there are %d kinds of errors: %v", len(kinds), kinds)
	}
	if got := e.Total(); got != 3+2*maxErrorKinds {
		t.Errorf("Total returned %d errors", got)
	}
	e.Reset()
	if e.Total() != 0 {
		t.Error("Total is not 0 after Reset")
	}
}

// TestUndoOfUncountedError: CONFIG RESETSTAT may come between Add and Undo, and there may be no room for the kind.
func TestUndoOfUncountedError(t *testing.T) {
	t.Parallel()
	var e Errors
	e.Add("ERR no")
	e.Reset()
	e.Undo("ERR no")
	if e.Total() != 0 {
		t.Errorf("Total returned %d after Reset and Undo", e.Total())
	}
	for i := range maxErrorKinds {
		e.Add(fmt.Sprint(i))
	}
	e.Add("ERR no")
	e.Undo("ERR no")
	for kind, count := range e.ByKind() {
		if count != 1 {
			t.Errorf("the kind %s has the count %d", kind, count)
		}
	}
}

func TestThroughput(t *testing.T) {
	t.Parallel()
	var p Throughput
	now := time.Now()
	if got := p.Rates(); got != (Rates{}) {
		t.Errorf("the rates without samples are %v, want 0", got)
	}
	for i := range 3 * throughputSamples {
		p.Sample(now.Add(time.Duration(i)*100*time.Millisecond), Totals{Commands: uint64(i), Received: int64(10 * i), Written: int64(20 * i)})
		if got := p.Rates(); i > 0 && (got.Commands < 9.99 || got.Commands > 10.01 || got.Received < 99.9 || got.Received > 100.1 || got.Written < 199.9 || got.Written > 200.1) {
			t.Errorf("the rates after %d samples are %v, want 10, 100 and 200", i+1, got)
		}
	}
	p.Sample(now.Add(time.Hour), Totals{}) // the counters begin at 0 again, as after CONFIG RESETSTAT
	if got := p.Rates(); got != (Rates{}) {
		t.Errorf("the rates after a reset of the counters are %v, want 0", got)
	}
}

func TestBuffers(t *testing.T) {
	t.Parallel()
	var b Buffers
	now := time.Unix(1_000_000_000, 0)
	b.Sample(now, BufferSizes{Query: 5, Reply: 1})
	b.Sample(now, BufferSizes{Query: 1, Reply: 7})
	b.Sample(now.Add(3*time.Second), BufferSizes{Query: 2, Reply: 2})
	for after, want := range map[int]BufferSizes{3: {5, 7}, 7: {5, 7}, 8: {2, 2}, 11: {}} {
		if got := b.Largest(now.Add(time.Duration(after) * time.Second)); got != want {
			t.Errorf("the largest sizes after %d s are %v, want %v", after, got, want)
		}
	}
}

func TestLatencies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var l Latencies
		var slow Slowlog
		l.Add(EventCommand, time.Hour)
		if l.Get(EventCommand) != nil || !l.Start().IsZero() || !strings.Contains(l.Doctor(&slow), "not monitored") {
			t.Error("an event was kept without a threshold")
		}
		l.SetThreshold(10)
		l.Add(EventCommand, 9*time.Millisecond)
		if !strings.Contains(l.Doctor(&slow), "Nothing on this node") {
			t.Error("an event below the threshold was kept")
		}
		for i := range 2 * maxSamples {
			l.Add(EventCommand, 20*time.Millisecond)
			l.Add(EventCommand, time.Duration(10+i%30)*time.Millisecond)
			time.Sleep(time.Second)
		}
		l.Since(EventCommit, l.Start().Add(-time.Minute))
		s := l.Get(EventCommand)
		if len(s.Samples) != maxSamples || s.Max != 39 {
			t.Errorf("there are %d samples with a maximum of %d ms", len(s.Samples), s.Max)
		}
		if u := s.Summary(time.Now()); u.Min != 20 || u.Max != 39 || u.Mean != 26 || u.Deviation != 5 || u.Period != maxSamples {
			t.Errorf("the summary is %+v", u)
		}
		report := l.Doctor(&slow)
		for _, want := range []string{"1. command: 160 latency spikes", "2. log-commit: 1 latency spikes", "SLOWLOG GET", "majority of the voters"} {
			if !strings.Contains(report, want) {
				t.Errorf("%q is missing in the report:\n%s", want, report)
			}
		}
		if n := l.Reset(func(event string) bool { return event == EventCommand }); n != 1 || fmt.Sprint(l.Events()) != "["+EventCommit+"]" {
			t.Errorf("Reset removed %d events and left %v, want 1 and only %s", n, l.Events(), EventCommit)
		}
	})
}

func TestGraph(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_000_000_000, 0)
	s := &Series{}
	for i, ms := range []int64{10, 20, 30, 40} {
		s.Samples = append(s.Samples, Sample{Unix: now.Unix() - 3600*3 + int64(i)*3590, Millis: ms})
	}
	const want = "   #\n  #|\n #||\n_|||\n\n3213\nhhh0\n   s\n"
	if got := s.Graph(now); got != want {
		t.Errorf("\n%s\nwant\n%s", got, want)
	}
}

func TestSlowlog(t *testing.T) {
	t.Parallel()
	var l Slowlog
	l.SetMaxLen(3)
	long := make([][]byte, slowlogArgs+5)
	for i := range long {
		long[i] = []byte("x")
	}
	l.Add(5, [][]byte{[]byte("first")}, "", "")
	l.Add(5, long, "addr", strings.Repeat("n", 2*MaxText))
	l.Add(5, [][]byte{make([]byte, slowlogBytes+7)}, "", "")
	l.Add(5, [][]byte{[]byte("last")}, "", "")
	entries := l.Newest(100)
	if len(entries) != 3 || l.Len() != 3 || entries[0].ID != 3 || string(entries[0].Args[0]) != "last" {
		t.Fatalf("there are %d entries, and the first is %+v", len(entries), entries[0])
	}
	if got := string(entries[1].Args[0]); !strings.HasSuffix(got, "\x00... (7 more bytes)") {
		t.Errorf("a long argument was stored as %q", got)
	}
	if e := entries[2]; len(e.Args) != slowlogArgs || string(e.Args[slowlogArgs-1]) != "... (6 more arguments)" || len(e.Name) != MaxText {
		t.Errorf("many arguments were stored as %q with the client name %q", e.Args, e.Name)
	}
	l.SetMaxLen(1)
	if l.Len() != 1 || l.Newest(1)[0].ID != 3 {
		t.Errorf("after SetMaxLen(1) there are %d entries, or not the newest", l.Len())
	}
	l.Reset()
	if l.Len() != 0 || len(l.Newest(1)) != 0 {
		t.Error("there are entries after Reset")
	}
}

func TestACLLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var l ACLLog
		d := Denial{Reason: "key", Context: "toplevel", Object: strings.Repeat("k", 2*MaxText), User: "u"}
		for range 3 {
			l.Add(d, strings.Repeat("c", 2*MaxClientInfo), 2)
			l.Add(Denial{Reason: "auth"}, "", 2)
		}
		entries := l.Newest(10)
		if len(entries) != 2 || entries[0].Reason != "auth" || entries[1].Count != 3 || len(entries[1].Object) != MaxText || len(entries[1].Client) != MaxClientInfo {
			t.Errorf("the entries are %+v", entries)
		}
		time.Sleep(aclLogWindow + time.Second)
		l.Add(d, "", 2)
		if entries := l.Newest(10); len(entries) != 2 || entries[0].Count != 1 {
			t.Errorf("the entries after a minute are %+v, want a new one", entries)
		}
		l.Reset()
		if len(l.Newest(1)) != 0 {
			t.Error("there are entries after Reset")
		}
	})
}

// TestAtMost: a bound must count the durations below it, and none above it.
func TestAtMost(t *testing.T) {
	t.Parallel()
	var h Histogram
	for _, ns := range []int64{1, 990, 1001, 990_000, 1_000_001, 5e9} {
		h.Add(ns)
	}
	for ns, want := range map[int64]uint64{1: 1, 1000: 2, 1e6: 4, 5e8: 5} {
		if got := h.Snapshot().AtMost(ns); got != want {
			t.Errorf("AtMost(%d) = %d, want %d", ns, got, want)
		}
	}
}
