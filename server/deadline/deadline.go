// Package deadline provides a reusable context for a sequence of requests.
package deadline

import (
	"context"
	"sync"
	"time"
)

// Context provides the contexts for the requests of one session, one after the other. All requests share a timer, and they share a context
// until one of them times out, because a separate context for each request would cost more than some requests do.
//
// The session calls Begin and End around each request. Cancel ends the current request and all later ones; any goroutine may call it.
//
// Pass on the result of Begin, never the Context itself. The Context's own Done and Err describe the current request, so Err can go back to
// nil, which package context does not allow.
type Context struct {
	timer      *time.Timer
	beforeWait func()
	expired    func()    // see OnExpiry
	began      time.Time // see Began

	mu       sync.Mutex
	current  *shared
	deadline time.Time // deadline of the current request
	fires    time.Time // when the timer fires; zero if it is not set
	idle     bool      // there is no request
	canceled bool
}

// shared is the context of consecutive requests. Once it has ended, its error never changes. Package context relies on that: it watches the
// parent of a derived context on a goroutine, which may outlive the request.
type shared struct {
	*Context
	done chan struct{}
	err  error // guarded by Context.mu
}

// New returns a Context without a request. Every call to Done first calls beforeWait, because the caller of Done is about to wait.
// beforeWait may therefore run on any goroutine.
func New(beforeWait func()) *Context {
	c := &Context{beforeWait: beforeWait, idle: true}
	c.current = &shared{Context: c, done: make(chan struct{})}
	c.timer = time.AfterFunc(time.Hour, c.expire)
	c.timer.Stop()
	return c
}

// OnExpiry makes the Context call f when a request has timed out. f must not use the Context. Call OnExpiry before the first request.
func (c *Context) OnExpiry(f func()) { c.expired = f }

// Begin starts a request with a timeout and returns its context. Later requests may share that context.
//
// The timer may still be set for an earlier request. In that case Begin leaves it alone: when the timer fires too early, expire sets it
// again. So most requests do not touch the timer.
func (c *Context) Begin(timeout time.Duration) context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current.err == context.DeadlineExceeded {
		c.current = &shared{Context: c, done: make(chan struct{})}
	}
	if c.canceled {
		c.current.end(context.Canceled)
	}
	c.began = time.Now()
	c.idle = false
	c.deadline = c.began.Add(timeout)
	if !c.canceled && (c.fires.IsZero() || c.fires.After(c.deadline)) {
		c.fires = c.deadline
		c.timer.Reset(timeout)
	}
	return c.current
}

// Began returns the time of the last call of Begin. It must not run at the same time as Begin.
func (c *Context) Began() time.Time { return c.began }

// End ends the request.
func (c *Context) End() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle = true
}

// expire runs when the timer fires.
func (c *Context) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fires = time.Time{}
	left := time.Until(c.deadline)
	switch {
	case c.idle || c.current.err != nil:
	case left > 0:
		c.fires = c.deadline
		c.timer.Reset(left)
	default:
		c.current.end(context.DeadlineExceeded)
		if c.expired != nil {
			c.expired()
		}
	}
}

// Cancel ends the current request and all later ones with context.Canceled.
func (c *Context) Cancel() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.current.end(context.Canceled)
	c.canceled = true
	c.timer.Stop() // the timer keeps beforeWait, and therefore the session, in memory
}

// Deadline implements context.Context.
func (c *Context) Deadline() (time.Time, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.deadline, true
}

// Done implements context.Context.
func (c *Context) Done() <-chan struct{} {
	c.beforeWait()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current.done
}

// Err implements context.Context.
func (c *Context) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.canceled {
		return context.Canceled
	}
	return c.current.err
}

// Value implements context.Context. There are no values.
func (c *Context) Value(any) any { return nil }

// Done implements context.Context.
func (s *shared) Done() <-chan struct{} {
	s.beforeWait()
	return s.done
}

// Err implements context.Context.
func (s *shared) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// end ends the context with err, unless it has already ended. The caller holds Context.mu.
func (s *shared) end(err error) {
	if s.err == nil {
		s.err = err
		close(s.done)
	}
}
