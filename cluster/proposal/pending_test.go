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
	if p.Close(); open != 0 {
		t.Errorf("%d owners were not called", open)
	}
}
