package clientconn

import (
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/server/internal/pump"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/server/socket"
)

const writeChunk = 256 << 10 // bytes of replies after which Conn.Waiting is updated

// Conn is the connection of a session. It adds the client's addresses and the number of bytes that are waiting to be written.
type Conn struct {
	RESP          *resp.Conn // reads commands. Replies go through Write
	Remote, Bound string     // addresses as CLIENT LIST shows them
	Descriptor    int        // the socket's file descriptor; -1 if there is none
	Plain         bool       // the connection was accepted at plain-port, or comes from the console
	MaxReply      int64      // see listen.Endpoint

	Waiting atomic.Int64 // bytes of the current write that are not sent yet
	Written atomic.Int64 // bytes that the current Write has already sent
}

// New returns the Conn of an accepted connection.
func New(c *resp.Conn) *Conn {
	cc := &Conn{RESP: c, Remote: address(c.RemoteAddr(), c.LocalAddr()), Bound: address(c.LocalAddr(), nil), Descriptor: -1}
	cc.withSocket(func(fd int) { cc.Descriptor = fd })
	return cc
}

// address formats an address as Redis does. The client of a Unix socket has no address; listenAddr is used instead, unless it is nil.
func address(a, listenAddr net.Addr) string {
	if a.Network() != "unix" {
		return a.String()
	}
	if listenAddr != nil && (a.String() == "" || a.String() == "@") {
		a = listenAddr
	}
	return a.String() + ":0"
}

// Socket returns the connection below TLS.
func (c *Conn) Socket() net.Conn {
	if secure, ok := c.RESP.Conn.(*TLS); ok {
		return secure.socket.Conn
	}
	return c.RESP.Conn
}

// CloseWrite tells the client that no more replies follow, if the connection supports that. The connection can still be read. With TLS,
// CloseWrite may wait for the client.
func (c *Conn) CloseWrite() {
	conn := c.RESP.Conn
	switch wrapper := conn.(type) {
	case *socket.Conn:
		conn = wrapper.Conn
	case *pump.Conn:
		conn = wrapper.Conn
	}
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite() // the caller closes the connection soon in any case
	}
}

// withSocket calls f with the file descriptor of the connection, which is valid until f returns. It does not call f if the connection is
// closed or has no socket.
func (c *Conn) withSocket(f func(fd int)) {
	conn := c.Socket()
	if pumped, ok := conn.(*pump.Conn); ok {
		conn = pumped.Conn
	}
	if c, ok := conn.(syscall.Conn); ok {
		if raw, err := c.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { f(int(fd)) })
		}
	}
}

// peek reports whether the socket has unread bytes and, if it has none, whether the input has ended. Without a socket both are false.
func (c *Conn) peek() (unread, ended bool) {
	c.withSocket(func(fd int) {
		n, _, err := syscall.Recvfrom(fd, make([]byte, 1), syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		unread = n > 0
		ended = (n == 0 && err == nil) || err == syscall.ECONNRESET
	})
	return unread, ended
}

// Received reports whether the client has sent something that has not been read yet.
func (c *Conn) Received() bool {
	unread, _ := c.peek()
	pumped, ok := c.Socket().(*pump.Conn)
	return unread || (ok && pumped.State().Unread)
}

// HasEnded reports whether the client has closed the connection, or its sending side. It reads ahead, because the end of the input may come
// after commands that are still in the socket buffers. If there are more commands than resp.Conn.ReadAhead can buffer, the kernel may still
// report that the peer has closed.
func (c *Conn) HasEnded() bool {
	ended := c.HasLeft()
	c.withSocket(func(fd int) { ended = ended || peerHasClosed(fd) })
	return ended
}

// HasLeft reads ahead, and reports whether it has reached the end of the client's input.
func (c *Conn) HasLeft() bool {
	if pumped, ok := c.Socket().(*pump.Conn); ok {
		return c.readAheadOf(pumped)
	}
	return c.RESP.ReadAhead()
}

// readAheadOf is like resp.Conn.ReadAhead, but for a pump.Conn. It also waits for the pump to fetch the bytes that are still in the socket.
func (c *Conn) readAheadOf(pumped *pump.Conn) (ended bool) {
	for ; ; time.Sleep(time.Millisecond) {
		state := pumped.State()
		_, before := c.RESP.Offsets()
		if c.RESP.ReadAhead() || state.Ended {
			return true
		}
		if _, after := c.RESP.Offsets(); state.Full && after == before { // ReadAhead has reached its limit
			return false
		}
		if unread, ended := c.peek(); !unread && !state.Full {
			return ended
		}
	}
}

// IsUnix reports whether the client is connected to the Unix socket.
func (c *Conn) IsUnix() bool { return c.RESP.LocalAddr().Network() == "unix" }

// Source returns the address of the client as MONITOR shows it.
func (c *Conn) Source() string {
	if c.IsUnix() {
		return "unix:" + strings.TrimSuffix(c.Remote, ":0")
	}
	return c.Remote
}

// IsLocal reports whether the client is on this machine.
func (c *Conn) IsLocal() bool { return IsLocal(c.RESP.RemoteAddr()) }

// Write writes all of b or returns an error. resp.Conn closes the connection of a client that does not read.
func (c *Conn) Write(b []byte) (int, error) {
	written := 0
	if len(b) > writeChunk {
		defer c.Written.Store(0)
	}
	for written < len(b) {
		c.Waiting.Store(int64(len(b) - written))
		if written >= writeChunk {
			c.Written.Store(int64(written))
		}
		n, err := c.RESP.Write(b[written:min(len(b), written+writeChunk)])
		written += n
		if err != nil {
			return written, err
		}
	}
	c.Waiting.Store(0)
	return written, nil
}

// IsLocal reports whether a connection comes from this machine.
func IsLocal(addr net.Addr) bool {
	switch a := addr.(type) {
	case *net.TCPAddr:
		return a.IP.IsLoopback()
	case *net.UnixAddr:
		return true
	}
	return false
}

// Pollable is a connection that the event loop can serve: a socket.Conn or a pump.Conn.
type Pollable interface {
	net.Conn
	ReadNow(p []byte) (int, error)
	OnWriteWait(f func())
}
