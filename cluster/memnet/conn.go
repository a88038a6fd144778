package memnet

import (
	"errors"
	"io"
	"net"
	"time"
)

// conn is one end of a connection. It is the reader of one pipe, and the writer of another.
type conn struct {
	host          *Host
	peer          string // the name of the other end's host
	dialed        bool   // this end dialed
	in, out       *pipe
	local, remote *net.TCPAddr
}

// Read waits until data has arrived.
func (c *conn) Read(b []byte) (int, error) {
	n, err := c.in.read(b)
	return n, c.wrap("read", err)
}

// Write waits only while the buffer is full.
func (c *conn) Write(b []byte) (int, error) {
	n, err := c.out.write(b)
	c.resetIfAbandoned()
	return n, c.wrap("write", err)
}

// CloseWrite closes the sending direction. This end can still read.
func (c *conn) CloseWrite() error { return c.wrap("close", c.out.change(&c.out.writer, c.out.finish)) }

// Close closes both directions. The other end can still read what was written.
func (c *conn) Close() error {
	c.forget()
	_ = c.out.change(&c.out.writer, c.out.closeWriter) // ignore the error: closing the other direction returns the same one
	return c.wrap("close", c.in.change(&c.in.reader, c.in.closeReader))
}

// forget removes this end from the open connections of the network.
func (c *conn) forget() {
	n := c.host.network
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.conns, c)
}

// reset makes all reads and writes of both ends fail.
func (c *conn) reset() {
	c.in.reset()
	c.out.reset()
}

// abandon closes this end, and does not tell the other.
func (c *conn) abandon() {
	c.forget()
	_ = c.out.change(&c.out.writer, c.out.abandonWriter) // it may be closed already
	_ = c.in.change(&c.in.reader, c.in.abandonReader)
}

// resetIfAbandoned resets the connection if data from this end has reached a host that no longer knows it.
func (c *conn) resetIfAbandoned() {
	if c.out.isRejected() {
		c.reset()
	}
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return c.local }

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return c.remote }

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error {
	if err := c.SetReadDeadline(t); err != nil {
		return err
	}
	return c.SetWriteDeadline(t)
}

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error {
	return c.wrap("set", c.in.change(&c.in.reader, func() { c.in.reader.deadline = t }))
}

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(t time.Time) error {
	return c.wrap("set", c.out.change(&c.out.writer, func() { c.out.writer.deadline = t }))
}

// wrap wraps err in a *net.OpError, as package net does.
func (c *conn) wrap(op string, err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.local, Addr: c.remote, Err: err}
}
