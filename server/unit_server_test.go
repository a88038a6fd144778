package server

import (
	"sync/atomic"
	"testing"
)

// TestBackground: only one of the goroutines with the same flag may run at a time.
func TestBackground(t *testing.T) {
	t.Parallel()
	var b background
	var running atomic.Bool
	proceed := make(chan struct{})
	if !b.startTask(&running, func() { <-proceed }) {
		t.Error("the first goroutine was not started")
	}
	if b.startTask(&running, func() {}) {
		t.Error("a second goroutine was started while the first one was running")
	}
	close(proceed)
	b.done.Wait()
	if !b.startTask(&running, func() {}) {
		t.Error("no goroutine was started after the first one had ended")
	}
	b.done.Wait()
}
