package core

import (
	"runtime"
	"sync/atomic"
	"testing"
)

// A sync.WaitGroup may panic here, because Go is called while Wait returns.
func TestGoWhileWaiting(t *testing.T) {
	t.Parallel()
	var g goroutines
	var ran atomic.Int64
	var started atomic.Bool
	const count = 2000
	go func() {
		for range count {
			ended := make(chan struct{})
			g.Go(func() { ran.Add(1); close(ended) })
			<-ended
		}
		g.Go(func() { g.Go(func() { ran.Add(1) }) })
		started.Store(true)
	}()
	for !started.Load() {
		g.Wait()
		runtime.Gosched()
	}
	g.Wait()
	if ran.Load() != count+1 {
		t.Errorf("Wait has returned after %d goroutines", ran.Load())
	}
}
