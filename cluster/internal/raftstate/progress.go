package raftstate

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
)

// Progress holds the last index that the Machine has applied, and wakes the goroutines that wait for an index. Only the applier advances
// it.
type Progress struct {
	stopped <-chan struct{} // closed when the group stops
	applied atomic.Uint64
	waiting atomic.Int32 // len(waiters), read without the mutex

	mu      sync.Mutex
	waiters map[*progressWaiter]struct{}
}

// progressWaiter waits for an index. reached is closed when that index has been applied.
type progressWaiter struct {
	index   uint64
	reached chan struct{}
}

// NewProgress returns a Progress at index 0. Its waits end when stopped is closed.
func NewProgress(stopped <-chan struct{}) *Progress {
	return &Progress{stopped: stopped, waiters: map[*progressWaiter]struct{}{}}
}

// Index returns the index of the last entry that the Machine has applied or skipped.
func (p *Progress) Index() uint64 { return p.applied.Load() }

// Advance records that index has been applied. If nobody waits, it costs two atomic operations.
func (p *Progress) Advance(index uint64) {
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
func (p *Progress) remove(w *progressWaiter) {
	delete(p.waiters, w)
	p.waiting.Store(int32(len(p.waiters)))
}

// Wait returns nil when index has been applied. It returns ctx.Err() if ctx ends first, and protocol.ErrNoGroup if the group stops.
// If index has been applied already, it costs one atomic load.
func (p *Progress) Wait(ctx context.Context, index uint64) error {
	if p.applied.Load() >= index {
		return nil
	}
	w := &progressWaiter{index: index, reached: make(chan struct{})}
	p.mu.Lock()
	p.waiters[w] = struct{}{}
	p.waiting.Store(int32(len(p.waiters)))
	// Advance stores the index before it loads waiting, so either Advance sees the waiter, or this load sees the index.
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
	return cmp.Or(ctx.Err(), protocol.ErrNoGroup)
}
