package presence_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/presence"
)

// An answer takes this long to come back, and the leader waits for it for patience.
const (
	latency  = time.Millisecond
	patience = 300 * time.Millisecond
)

// A leader is the node "leader", with a machine and its gate. Other nodes answer according to their state when the question is sent.
type leader struct {
	t    *testing.T
	m    *fsm.Machine
	gate *presence.Gate

	mu          sync.Mutex
	index, term uint64
	requests    uint64
	dead        map[string]bool
	abandoned   []logitem.Origin
	asked       []string
	late        [][]byte // items that are applied before the next proposal of the gate
	cannotWrite bool
}

func run(t *testing.T, test func(l *leader)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &leader{t: t, m: fsm.New(), term: 1, dead: map[string]bool{}}
		l.gate = presence.NewGate(l, l.m)
		l.apply(fsm.SetLevel(fsm.NewestLevel))
		test(l)
	})
}

func process(node string) logitem.Process { return logitem.Process{Node: node, Incarnation: 1} }

func (l *leader) Self() logitem.Process         { return process("leader") }
func (l *leader) CatchUp(context.Context) error { return nil }
func (l *leader) IsDeposed() bool               { return false }
func (l *leader) Dismissing(string)             {}
func (l *leader) Go(f func())                   { go f() }

func (l *leader) Ask(p logitem.Process) ([]logitem.Origin, bool) {
	l.mu.Lock()
	dead, abandoned := l.dead[p.Node], l.abandoned
	l.asked = append(l.asked, p.Node)
	l.mu.Unlock()
	if dead {
		time.Sleep(patience)
		return nil, false
	}
	time.Sleep(latency)
	return abandoned, true
}

func (l *leader) Propose(items ...[]byte) bool {
	l.mu.Lock()
	late, cannotWrite := l.late, l.cannotWrite
	l.late = nil
	l.mu.Unlock()
	if !cannotWrite {
		l.apply(append(late, items...)...)
	}
	return !cannotWrite
}

func (l *leader) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

func (l *leader) kill(node string)   { l.change(func() { l.dead[node] = true }) }
func (l *leader) revive(node string) { l.change(func() { l.dead[node] = false }) }

// apply applies an entry, and returns the reply to its first item.
func (l *leader) apply(items ...[]byte) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.index++
	var out reply.Recorder
	l.m.Apply(l.index, l.term, 1000, 1, items, []any{&out})
	return strings.TrimSpace(out.String())
}

func words(line string) (args [][]byte) {
	for word := range strings.FieldsSeq(line) {
		args = append(args, []byte(word))
	}
	return args
}

func item(line string) []byte { return logitem.Append(nil, 0, words(line)) }

// blocking returns the item of a blocking command at a node. If issuer is not empty, that node has relayed it.
func (l *leader) blocking(node, issuer, line string) []byte {
	l.requests++
	var h logitem.Header
	if issuer != "" {
		h.Ticket = logitem.Ticket{Number: l.requests, Issuer: process(issuer)}
	}
	return fsm.BlockingItem(logitem.Origin{Node: node, Incarnation: 1, Request: l.requests}, h.Append(nil, words(line)))
}

// enter takes an item through the gate, but does not apply it.
func (l *leader) enter(item []byte) (p *presence.Pass, passed bool) {
	p = l.gate.Enter([][]byte{item})
	return p, !p.MustWait() || p.Wait(l.t.Context())
}

// try takes an item through the gate, and applies it if it has passed.
func (l *leader) try(item []byte) (passed bool) {
	p, passed := l.enter(item)
	if passed {
		l.apply(item)
	}
	if p != nil {
		p.End(true)
	}
	return passed
}

func (l *leader) must(item []byte) {
	l.t.Helper()
	if !l.try(item) {
		l.t.Errorf("%q was rejected", item)
	}
}

func (l *leader) wantLength(key, want string) {
	l.t.Helper()
	if got := l.apply(item("LLEN " + key)); got != ":"+want {
		l.t.Errorf("%s has the length %s, want %s", key, got, want)
	}
}

// wantAsked checks which nodes were asked since the last call.
func (l *leader) wantAsked(want ...string) {
	l.t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	slices.Sort(l.asked)
	if !slices.Equal(l.asked, want) {
		l.t.Errorf("the gate has asked %q, want %q", l.asked, want)
	}
	l.asked = nil
}

func TestWhoIsAsked(t *testing.T) {
	run(t, func(l *leader) {
		l.must(l.blocking("leader", "", "BLPOP own 0"))
		l.must(item("RPUSH own 1"))
		l.wantAsked()
		l.must(l.blocking("a", "", "BLPOP jobs 0"))
		l.must(l.blocking("b", "c", "BLPOP other 0"))
		l.wantAsked("a", "b", "c")
		for _, line := range []string{"SET key 1", "RPUSH own 1", "LPOP jobs"} {
			l.must(item(line))
		}
		l.wantAsked()
		l.must(item("RPUSH jobs 1"))
		l.wantAsked("a")
		l.wantLength("jobs", "0")
		l.gate.Refresh()
		l.must(item("RPUSH jobs 1"))
		l.wantAsked()
		l.must(item("SWAPDB 1 2"))
		l.wantAsked("b", "c")
		l.must(item("RPUSH other 1"))
		l.gate.Refresh()
		if l.gate.IsInUse() {
			t.Error("the gate has not forgotten the consumers")
		}
	})
}

// TestDeadNode: only the first writes wait for a node that hangs, and its clients keep their places until it returns.
func TestDeadNode(t *testing.T) {
	run(t, func(l *leader) {
		l.must(l.blocking("a", "", "BLPOP jobs 0"))
		l.kill("a")
		began := time.Now()
		var writers sync.WaitGroup
		for range 3 {
			writers.Go(func() { l.must(item("RPUSH jobs 1")) })
			time.Sleep(latency)
		}
		writers.Wait()
		l.must(item("RPUSH jobs 1"))
		if took := time.Since(began); took != patience {
			t.Errorf("the writes took %v", took)
		}
		l.wantLength("jobs", "4")
		l.revive("a")
		l.must(fsm.NodeReturned("a", 1))
		l.wantLength("jobs", "3")
	})
}

// TestEarlierAnswer: the answer to a question that was under way when a write arrived proves nothing about that write.
func TestEarlierAnswer(t *testing.T) {
	run(t, func(l *leader) {
		l.must(l.blocking("a", "", "BLPOP jobs other 0"))
		go l.must(item("ZADD other 1 a"))
		synctest.Wait()
		l.kill("a")
		l.must(item("RPUSH jobs 1"))
		l.wantLength("jobs", "1")
	})
}

// TestOvertaken: a command, or a return, arrives after its node has died and an element has been pushed.
func TestOvertaken(t *testing.T) {
	run(t, func(l *leader) {
		l.must(l.blocking("a", "", "BLPOP jobs 0"))
		l.change(func() { l.term++ })
		l.apply()
		l.gate.Refresh()
		l.kill("a")
		l.must(item("RPUSH jobs 1"))
		for _, late := range [][]byte{fsm.NodeReturned("a", 1), l.blocking("a", "", "BLPOP jobs 0"), l.blocking("b", "a", "BLPOP jobs 0")} {
			if l.try(late) {
				t.Errorf("%q has passed", late)
			}
		}
		l.wantLength("jobs", "1")
	})
}

// TestConsumerOnItsWay: a command has passed the gate, but is not in the log when its node dies and an element is pushed.
func TestConsumerOnItsWay(t *testing.T) {
	run(t, func(l *leader) {
		pop := l.blocking("a", "", "BLPOP jobs 0")
		p, _ := l.enter(pop)
		l.gate.Refresh()
		l.kill("a")
		var writer sync.WaitGroup
		writer.Go(func() { l.must(item("RPUSH jobs 1")) })
		time.Sleep(2 * patience)
		l.apply(pop)
		p.End(true)
		writer.Wait()
		l.wantLength("jobs", "1")
	})
}

// TestUncertainConsumer: the proposal of a command times out, and is applied later.
func TestUncertainConsumer(t *testing.T) {
	run(t, func(l *leader) {
		pop := l.blocking("a", "", "BLPOP jobs 0")
		p, _ := l.enter(pop)
		l.change(func() { l.cannotWrite = true })
		p.End(false)
		synctest.Wait()
		l.gate.Refresh()
		l.change(func() {
			l.cannotWrite = false
			l.late = [][]byte{pop}
		})
		l.kill("a")
		l.must(item("RPUSH jobs 1"))
		l.wantLength("jobs", "1")
	})
}

// TestWriteDuringReadmission: a dismissed node answers and dies. A write does not wait for that answer, so the answer must not count.
func TestWriteDuringReadmission(t *testing.T) {
	run(t, func(l *leader) {
		l.must(l.blocking("a", "", "BLPOP jobs 0"))
		l.kill("a")
		l.must(item("SWAPDB 1 2"))
		l.revive("a")
		pop := l.blocking("a", "", "BLPOP jobs 0")
		var client sync.WaitGroup
		client.Go(func() { l.try(pop) })
		synctest.Wait()
		l.kill("a")
		l.must(item("RPUSH jobs 1"))
		client.Wait()
		l.wantLength("jobs", "1")
	})
}

// TestChain: a client of the leader moves the element to the key for which a dead node's client waits.
func TestChain(t *testing.T) {
	run(t, func(l *leader) {
		l.must(l.blocking("leader", "", "BLMOVE first second LEFT LEFT 0"))
		l.must(l.blocking("a", "", "BLPOP second 0"))
		l.gate.Refresh()
		l.kill("a")
		l.must(item("RPUSH first 1"))
		l.wantLength("second", "1")
	})
}

// TestIssuerDiesDuringElection: a member returns to a new leader with a command that a dead node has relayed to it.
func TestIssuerDiesDuringElection(t *testing.T) {
	run(t, func(l *leader) {
		l.apply(l.blocking("member", "issuer", "BLPOP jobs 0"), l.blocking("member", "", "BLPOP jobs 0"))
		l.change(func() { l.term++ })
		l.kill("issuer")
		l.must(item("RPUSH jobs 1 2"))
		l.must(fsm.NodeReturned("member", 1))
		l.wantLength("jobs", "1")
	})
}

func TestClientHasLeft(t *testing.T) {
	run(t, func(l *leader) {
		l.must(l.blocking("a", "", "BLPOP jobs 0"))
		l.change(func() { l.abandoned = []logitem.Origin{{Node: "a", Incarnation: 1, Request: l.requests}} })
		l.must(item("RPUSH jobs 1"))
		l.wantLength("jobs", "1")
	})
}

func TestDismissalFails(t *testing.T) {
	run(t, func(l *leader) {
		l.must(l.blocking("a", "", "BLPOP jobs 0"))
		l.kill("a")
		l.change(func() { l.cannotWrite = true })
		if l.try(item("RPUSH jobs 1")) {
			t.Error("the write has passed")
		}
		l.change(func() { l.cannotWrite = false })
		l.must(item("RPUSH jobs 1"))
		l.wantLength("jobs", "1")
	})
}

// BenchmarkEnter measures what the gate costs a queue whose clients are all on the leader.
func BenchmarkEnter(b *testing.B) {
	l := &leader{m: fsm.New(), term: 1}
	l.apply(fsm.SetLevel(fsm.NewestLevel))
	gate := presence.NewGate(l, l.m)
	for name, proposed := range map[string][]byte{"push": item("LPUSH jobs 1"), "pop": l.blocking("leader", "", "BRPOP jobs 5")} {
		b.Run(name, func(b *testing.B) {
			items := [][]byte{proposed}
			b.ReportAllocs()
			for b.Loop() {
				gate.Enter(items)
			}
		})
	}
}
