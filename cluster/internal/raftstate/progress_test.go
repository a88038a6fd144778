package raftstate

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"
)

func TestProgressWait(t *testing.T) {
	p := NewProgress(nil)
	limited, stop := context.WithTimeout(t.Context(), 20*time.Second) // a lost wake-up must fail the test, not hang it
	defer stop()
	var all sync.WaitGroup
	for i := range uint64(200) {
		all.Go(func() {
			if err := p.Wait(limited, i); err != nil {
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
