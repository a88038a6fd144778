package harness

import (
	"net"
	"sync"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// A renewingConn times out redistest.Timeout after its last write, until the test sets a deadline of its own. One deadline for all commands
// would fail a long test on a busy machine.
type renewingConn struct {
	net.Conn

	mu          sync.Mutex
	ownDeadline bool
}

// Write implements net.Conn.
func (c *renewingConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	if !c.ownDeadline {
		_ = c.Conn.SetDeadline(time.Now().Add(redistest.Timeout)) // if the connection is closed, Write reports it
	}
	c.mu.Unlock()
	return c.Conn.Write(b)
}

// SetDeadline implements net.Conn.
func (c *renewingConn) SetDeadline(t time.Time) error { return c.takeOver(c.Conn.SetDeadline, t) }

// SetReadDeadline implements net.Conn.
func (c *renewingConn) SetReadDeadline(t time.Time) error {
	return c.takeOver(c.Conn.SetReadDeadline, t)
}

// SetWriteDeadline implements net.Conn.
func (c *renewingConn) SetWriteDeadline(t time.Time) error {
	return c.takeOver(c.Conn.SetWriteDeadline, t)
}

// takeOver sets a deadline of the test, and ends the renewals.
func (c *renewingConn) takeOver(set func(time.Time) error, t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ownDeadline = true
	return set(t)
}
