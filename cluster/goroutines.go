package cluster

import (
	"context"
	"sync"

	"github.com/redraftdb/redraft/cluster/panics"
)

// goroutines are the goroutines of a group. They end with ctx.
type goroutines struct {
	ctx     context.Context
	cancel  context.CancelFunc
	onPanic func(error)

	mu      sync.Mutex // guards stopped
	stopped bool       // spawn starts nothing any more
	running sync.WaitGroup
}

func (r *goroutines) init(onPanic func(error)) {
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.onPanic = onPanic
}

// spawn runs f on a goroutine. It returns false, and does nothing, if the group is stopping.
func (r *goroutines) spawn(f func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		return false
	}
	r.spawnChild(f)
	return true
}

// spawnChild runs f on a goroutine, even if the group is stopping. Only a goroutine of the group may call it.
func (r *goroutines) spawnChild(f func()) { r.running.Go(panics.Guard(r.onPanic, f)) }

// end makes the goroutines end. It does not wait for them.
func (r *goroutines) end() {
	r.mu.Lock()
	r.stopped = true
	r.mu.Unlock()
	r.cancel()
}

// wait waits until the goroutines have ended.
func (r *goroutines) wait() { r.running.Wait() }
