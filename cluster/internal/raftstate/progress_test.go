package raftstate

import (
	"context"
	"errors"
	"sync"
	"testing"
)

func TestProgressWait(t *testing.T) {
	p := NewProgress(nil)
	var all sync.WaitGroup
	for i := range uint64(200) {
		all.Go(func() {
			if err := p.Wait(t.Context(), i); err != nil {
				t.Error(err)
			}
			if p.Index() < i {
				t.Errorf("wait returned at index %d, want at least %d", p.Index(), i)
			}
		})
	}
	for i := range uint64(200) {
		p.Advance(i)
	}
	all.Wait()
	if n := len(p.waiters); n != 0 || p.waiting.Load() != 0 {
		t.Errorf("%d waiters remain after all calls have returned", n)
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := p.Wait(ctx, 1000); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if n := testing.AllocsPerRun(10, func() { _ = p.Wait(ctx, 10) }); n != 0 {
		t.Errorf("wait for a reached index allocates %v times, want 0", n)
	}
}
