// Package tasks runs the goroutines of one Raft group, so that the group can wait for all of them before it closes its stores.
//
// A group stops in two steps. [Set.End] cancels the context and makes Spawn refuse new goroutines. [Set.Wait] then waits for those
// that are still running. So a goroutine of the Set may use the group's stores for as long as it runs.
package tasks

import (
	"context"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
)

// A Set is the goroutines of a group. They must return when its context ends.
type Set struct {
	// OnPanic stops the node. It receives the panics of the Set's goroutines. Components also pass it to package panics for goroutines that
	// they start themselves.
	OnPanic func(error)

	ctx    context.Context
	cancel context.CancelFunc

	mu      sync.Mutex // guards stopped
	stopped bool       // Spawn starts no more goroutines
	running sync.WaitGroup
}

// New returns an empty Set. The caller must call End or Cancel.
func New(onPanic func(error)) *Set {
	s := &Set{OnPanic: onPanic}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Context returns a context that ends when the group stops.
func (s *Set) Context() context.Context { return s.ctx }

// Done returns a channel that is closed when the group stops.
func (s *Set) Done() <-chan struct{} { return s.ctx.Done() }

// Stopping reports whether the context has ended.
func (s *Set) Stopping() bool { return s.ctx.Err() != nil }

// Spawn runs f on a goroutine. If the group is stopping, it does nothing and returns false.
func (s *Set) Spawn(f func()) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return false
	}
	s.SpawnChild(f)
	return true
}

// SpawnChild runs f on a goroutine, even if the group is stopping. Only a goroutine of the Set may call it.
func (s *Set) SpawnChild(f func()) { s.running.Go(panics.Guard(s.OnPanic, f)) }

// Cancel ends the context of a group that was never started. Unlike End, it leaves Spawn working.
func (s *Set) Cancel() { s.cancel() }

// End tells the goroutines to return. It does not wait for them.
func (s *Set) End() {
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	s.cancel()
}

// Wait waits until the goroutines have returned.
func (s *Set) Wait() { s.running.Wait() }

// Pause waits for d. It returns false if ctx has ended.
func Pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
