package core

import (
	"sync/atomic"
	"testing"
)

// TestStartTask: only one of the goroutines with the same flag may run at a time.
func TestStartTask(t *testing.T) {
	t.Parallel()
	var n Node
	var running atomic.Bool
	proceed := make(chan struct{})
	if !n.StartTask(&running, func() { <-proceed }) {
		t.Error("the first goroutine was not started")
	}
	if n.StartTask(&running, func() {}) {
		t.Error("a second goroutine was started while the first one was running")
	}
	close(proceed)
	n.Wait()
	if !n.StartTask(&running, func() {}) {
		t.Error("no goroutine was started after the first one had ended")
	}
	n.Wait()
}
