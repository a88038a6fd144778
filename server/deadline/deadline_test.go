package deadline

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestContext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(func() {})
		ctx := c.Begin(time.Millisecond)
		<-ctx.Done()
		if ctx.Err() != context.DeadlineExceeded {
			t.Errorf("after the timeout: %v, want DeadlineExceeded", ctx.Err())
		}
		c.End()
		ctx = c.Begin(time.Hour)
		if ctx.Err() != nil {
			t.Error("the timeout of one request has ended the next one")
		}
		derived, cancel := context.WithCancel(ctx)
		defer cancel()
		c.End()
		c.Cancel()
		<-derived.Done()
		ctx = c.Begin(time.Hour)
		if ctx.Err() != context.Canceled {
			t.Error("a request that began after Cancel is not canceled")
		}
		c.End()
	})
}

// TestTimerOfEarlierRequest: the Context reuses the timer of an earlier request. A later request must neither end too early nor
// too late because of it.
func TestTimerOfEarlierRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(func() {})
		defer c.Cancel()
		c.Begin(20 * time.Millisecond)
		c.End()
		started := time.Now()
		ctx := c.Begin(60 * time.Millisecond)
		<-ctx.Done()
		if took := time.Since(started); took < 60*time.Millisecond {
			t.Errorf("the request ended after %v, want at least 60ms", took)
		}
		c.End()
		c.Begin(time.Hour)
		c.End()
		ctx = c.Begin(time.Millisecond)
		<-ctx.Done()
	})
}

// TestEndedContextStaysEnded: package context watches the parent of a derived context on a goroutine, which may run after the next
// request has begun. It panics if the parent is done and has no error.
func TestEndedContextStaysEnded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(func() {})
		ctx := c.Begin(time.Millisecond)
		done := ctx.Done()
		<-done
		c.End()
		for _, next := range []func(){func() { c.Begin(time.Hour) }, c.Cancel} {
			next()
			if ctx.Err() != context.DeadlineExceeded || ctx.Done() != done {
				t.Errorf("the context of an earlier request has changed: its error is %v", ctx.Err())
			}
		}
	})
}
