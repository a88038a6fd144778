package proposal

import (
	"testing"
	"time"
)

// TestStartDoesNotAllocate: only a batch costs allocations, not each proposal in it. Each owner is called once.
func TestStartDoesNotAllocate(t *testing.T) {
	g := &laggingGroup{}
	g.leadership = BeginLeadership(g)
	p := New(g, g, Options{NodeID: "n1", ElectionTimeout: time.Second, MaxItemBytes: 1 << 20, QueueBytes: 1 << 20})
	items, sinks, open := [][]byte{[]byte("k=v")}, []any{t}, 0
	ready := func() { open-- }
	if n := testing.AllocsPerRun(1000, func() { open++; p.Start(items, sinks, ready) }); n > 0 {
		t.Errorf("Start makes %v allocations", n)
	}
	p.Close()
	if open != 0 {
		t.Errorf("%d owners were not called", open)
	}
}

// TestFastWriterIsNotDelayed: a single writer makes its next proposal before Raft has answered the entry with its last one.
func TestFastWriterIsNotDelayed(t *testing.T) {
	p, began := newTestProposer(), time.Now()
	b := p.sent(t, nil)
	p.window.sent(b.size, began)
	p.Finish(p.Take(p.head(b), 1), 1, 1, 1)
	if _, _, err := p.enqueue(&Pending{}); err != nil {
		t.Fatal(err)
	}
	p.entryDone(b, began.Add(-time.Second))
	if _, wait := p.dequeueLocked(began); wait > 0 {
		t.Errorf("the next entry waits for %v", wait)
	}
}
