package core

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/cluster/panics"
)

// SetFatal sets the function that gets the panics of the server's goroutines. Without one, a panic crashes the process. SetFatal must be
// called before Go.
func (n *Node) SetFatal(fatal func(error)) { n.Fatal, n.done.fatal = fatal, fatal }

// Go calls f in a new goroutine. It may be called at any time, even during Wait.
func (n *Node) Go(f func()) { n.done.Go(f) }

// StartTask runs f in a goroutine, unless a goroutine with the same flag is running. It reports whether it started one.
func (n *Node) StartTask(running *atomic.Bool, f func()) bool {
	if !running.CompareAndSwap(false, true) {
		return false
	}
	n.Go(func() {
		defer running.Store(false)
		f()
	})
	return true
}

// Wait waits until all goroutines started by Go or StartTask have returned.
func (n *Node) Wait() { n.done.Wait() }

// goroutines counts running goroutines. Unlike a sync.WaitGroup, it allows Go at any time, even while Wait is returning. The machines need
// that: they apply entries, and call the server's hooks, until the Raft node is closed, which happens after the server has closed.
type goroutines struct {
	fatal func(error) // receives their panics; see panics.Catch

	mu      sync.Mutex
	running int
	idle    chan struct{} // closed when running falls to 0; nil before the first Go
}

// Go calls f in a new goroutine.
func (g *goroutines) Go(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running++
	if g.running == 1 {
		g.idle = make(chan struct{})
	}
	go func() {
		defer g.ended()
		defer panics.Catch(g.fatal, nil)
		f()
	}()
}

func (g *goroutines) ended() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running--
	if g.running == 0 {
		close(g.idle)
	}
}

// Wait waits until no goroutine is running.
func (g *goroutines) Wait() {
	g.mu.Lock()
	idle := g.idle
	g.mu.Unlock()
	if idle != nil {
		<-idle
	}
}

// IsClosed reports whether a channel on which nothing is ever sent is closed. A nil channel counts as open.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// ErrPanicked is the result of work that a panic has cut short.
var ErrPanicked = errors.New("the server has failed with a panic")
