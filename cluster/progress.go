package cluster

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
)

// progress knows the last index that the Machine has applied, and wakes those who wait for an index. Only the applier moves it.
type progress struct {
	stopped <-chan struct{} // closed when the group stops
	applied atomic.Uint64
	waiting atomic.Int32 // len(waiters), read without the mutex

	mu      sync.Mutex
	waiters map[*progressWaiter]struct{}
}

// progressWaiter waits for an index. reached is closed when that has been applied.
type progressWaiter struct {
	index   uint64
	reached chan struct{}
}

func newProgress() *progress {
	return &progress{waiters: map[*progressWaiter]struct{}{}}
}

// index returns the index of the last entry that the Machine has applied or skipped.
func (p *progress) index() uint64 { return p.applied.Load() }

// advance records that index has been applied. If nobody waits, it costs two atomic operations.
func (p *progress) advance(index uint64) {
	p.applied.Store(index)
	if p.waiting.Load() == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for w := range p.waiters {
		if w.index <= index {
			close(w.reached)
			p.remove(w)
		}
	}
}

// remove removes a waiter. The caller holds mu.
func (p *progress) remove(w *progressWaiter) {
	delete(p.waiters, w)
	p.waiting.Store(int32(len(p.waiters)))
}

// wait returns when index has been applied, with the error of ctx, or with errNoGroup if the group stops. If index has been applied
// already, it costs one atomic load.
func (p *progress) wait(ctx context.Context, index uint64) error {
	if p.applied.Load() >= index {
		return nil
	}
	w := &progressWaiter{index: index, reached: make(chan struct{})}
	p.mu.Lock()
	p.waiters[w] = struct{}{}
	p.waiting.Store(int32(len(p.waiters)))
	// advance stores the index before it loads waiting, so either advance sees the waiter, or this load sees the index.
	if p.applied.Load() >= index {
		p.remove(w)
		p.mu.Unlock()
		return nil
	}
	p.mu.Unlock()
	select {
	case <-w.reached:
		return nil
	case <-ctx.Done():
	case <-p.stopped:
	}
	p.mu.Lock()
	p.remove(w)
	p.mu.Unlock()
	return cmp.Or(ctx.Err(), errNoGroup)
}
