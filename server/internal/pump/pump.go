// Package pump lets the event loop serve any net.Conn, without epoll.
//
// The loop needs three things that net.Conn lacks: a read that does not block, an event when data arrives, and a notice when a write has to
// wait. Here one goroutine per connection reads into a bounded buffer, and generates the events. A timer detects a write that blocks.
package pump

import (
	"bytes"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
)

const (
	readSize    = 16 << 10         // bytes per read from the connection
	maxBuffered = 128 << 10        // bytes at which the goroutine stops reading, so that the sender has to wait
	slowWrite   = time.Millisecond // a write that takes longer counts as waiting
)

// Conn is a connection whose input a background goroutine reads into a buffer. The first error ends reading for good, even a deadline
// error. Writes are not buffered. One goroutine at a time may write; the other methods may be called from any goroutine.
type Conn struct {
	net.Conn
	writing *time.Timer   // runs during a write
	stopped chan struct{} // closed when the reading goroutine has exited

	mu          sync.Mutex
	changed     sync.Cond // signaled when buffered or err changes
	buffered    bytes.Buffer
	err         error // returned after the buffered bytes
	onArrival   func(ended bool)
	onWriteWait func()
}

// New starts reading from conn. The caller must close the result. fatal receives the panics of the Conn's goroutines, as in panics.Catch.
func New(conn net.Conn, fatal func(error)) *Conn {
	c := &Conn{Conn: conn, stopped: make(chan struct{}), onArrival: func(bool) {}, onWriteWait: func() {}}
	c.changed.L = &c.mu
	c.writing = time.AfterFunc(time.Hour, panics.Guard(fatal, c.writeWaits))
	c.writing.Stop()
	go panics.Guard(fatal, c.run)()
	return c
}

// run fills the buffer until the connection ends.
func (c *Conn) run() {
	defer close(c.stopped)
	for p := make([]byte, readSize); c.awaitRoom(); {
		n, err := c.Conn.Read(p)
		c.arrived(p[:n], err)
	}
}

// awaitRoom waits while the buffer is full. It returns false if reading has ended.
func (c *Conn) awaitRoom() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.buffered.Len() >= maxBuffered && c.err == nil {
		c.changed.Wait()
	}
	return c.err == nil
}

// arrived stores and announces the result of a read, unless the connection has been closed.
func (c *Conn) arrived(p []byte, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return
	}
	c.buffered.Write(p)
	c.err = err
	c.changed.Broadcast()
	c.onArrival(err != nil)
}

// OnArrival makes the connection call f immediately, and then each time data or a read error arrives. ended is set if nothing more will
// arrive. f replaces the function of an earlier call, and must not block or use the connection. After Close, OnArrival returns
// net.ErrClosed.
func (c *Conn) OnArrival(f func(ended bool)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == net.ErrClosed {
		return c.err
	}
	c.onArrival = f
	f(c.err != nil)
	return nil
}

// State describes the buffer of a Conn.
type State struct {
	Unread bool // the buffer holds bytes
	Full   bool // the buffer is full, so more may be waiting in the connection
	Ended  bool // no more input will arrive after the buffered bytes
}

// State returns the current state of the buffer.
func (c *Conn) State() State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return State{Unread: c.buffered.Len() > 0, Full: c.buffered.Len() >= maxBuffered, Ended: c.err != nil}
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.buffered.Len() == 0 && c.err == nil {
		c.changed.Wait()
	}
	return c.take(p)
}

// ReadNow reads what has arrived, without waiting. If nothing has arrived, the error is syscall.EAGAIN.
func (c *Conn) ReadNow(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.take(p)
}

// take is like ReadNow, for a caller that holds the mutex.
func (c *Conn) take(p []byte) (int, error) {
	if c.buffered.Len() == 0 {
		if c.err != nil {
			return 0, c.err
		}
		return 0, syscall.EAGAIN
	}
	n := copy(p, c.buffered.Next(len(p)))
	if c.buffered.Len() == 0 && c.buffered.Cap() > readSize {
		c.buffered = bytes.Buffer{} // an idle connection keeps no large buffer
	}
	c.changed.Broadcast()
	return n, nil
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) {
	c.writing.Reset(slowWrite)
	defer c.writing.Stop()
	return c.Conn.Write(p)
}

// OnWriteWait makes the connection call f when a Write has to wait. f runs on another goroutine, perhaps just after Write has returned.
func (c *Conn) OnWriteWait(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.onWriteWait = f
}

func (c *Conn) writeWaits() {
	c.mu.Lock()
	f := c.onWriteWait
	c.mu.Unlock()
	f()
}

// Close implements net.Conn. It discards what has not been read, and waits until the reading goroutine has exited.
func (c *Conn) Close() error {
	c.mu.Lock()
	c.buffered = bytes.Buffer{}
	c.err = net.ErrClosed
	c.changed.Broadcast()
	c.mu.Unlock()
	err := c.Conn.Close()
	<-c.stopped
	return err
}
