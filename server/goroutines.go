package server

import (
	"sync"

	"github.com/redraftdb/redraft/cluster/panics"
)

// goroutines counts running goroutines. Unlike a sync.WaitGroup, it allows Go at any time, also while Wait returns. The machines need
// that: they apply entries, and call the server's hooks, until the node is closed after the server.
type goroutines struct {
	fatal func(error) // gets their panics; see panics.Catch

	mu      sync.Mutex
	running int
	idle    chan struct{} // closed when running falls to 0; nil before the first Go
}

// Go calls f in a new goroutine.
func (g *goroutines) Go(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.running++; g.running == 1 {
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
	if g.running--; g.running == 0 {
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
