// Package deadline has a context for many requests in a row.
package deadline

import (
	"context"
	"sync"
	"time"
)

// Context is a context.Context for the requests of one session, one after the other. All requests share a timer and mostly a
// channel, because a context of its own for each would cost more than some requests do.
//
// The session calls Begin and End around each request. Nobody may use the context after End, until the
// next Begin. Cancel ends the present request and all later ones; any goroutine may call it.
type Context struct {
	timer      *time.Timer
	beforeWait func()
	began      time.Time // see Began

	mu       sync.Mutex
	done     chan struct{}
	err      error
	deadline time.Time // of the present request
	fires    time.Time // when the timer fires; zero if it is not set
	idle     bool      // there is no request
	canceled bool
}

// New returns a Context without a request. Each call of Done calls beforeWait first, because its caller is about to wait. So
// beforeWait may run on any goroutine.
func New(beforeWait func()) *Context {
	c := &Context{beforeWait: beforeWait, done: make(chan struct{}), idle: true}
	c.timer = time.AfterFunc(time.Hour, c.expire)
	c.timer.Stop()
	return c
}

// Begin starts a request with a timeout and returns c.
//
// The timer may still be set for an earlier request. Then it stays as it is: when it fires too early, expire sets it again. So
// most requests do not touch it.
func (c *Context) Begin(timeout time.Duration) context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil && !c.canceled {
		c.done, c.err = make(chan struct{}), nil
	}
	c.began = time.Now()
	c.idle, c.deadline = false, c.began.Add(timeout)
	if !c.canceled && (c.fires.IsZero() || c.fires.After(c.deadline)) {
		c.fires = c.deadline
		c.timer.Reset(timeout)
	}
	return c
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
	switch left := time.Until(c.deadline); {
	case c.idle || c.err != nil:
	case left > 0:
		c.fires = c.deadline
		c.timer.Reset(left)
	default:
		c.err = context.DeadlineExceeded
		close(c.done)
	}
}

// Cancel ends the present request and all later ones with context.Canceled.
func (c *Context) Cancel() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		close(c.done)
	}
	c.err, c.canceled = context.Canceled, true
	c.timer.Stop() // it keeps beforeWait, and with that the session, in memory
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
	return c.done
}

// Err implements context.Context.
func (c *Context) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// Value implements context.Context. There are no values.
func (c *Context) Value(any) any { return nil }
