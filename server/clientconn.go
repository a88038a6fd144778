package server

import (
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/server/internal/pump"
	"github.com/redraftdb/redraft/server/resp"
)

const writeChunk = 256 << 10 // bytes of replies after which clientConn.waiting is updated

// clientConn is the connection of a session. It adds the client's addresses and the number of bytes that wait to be written.
type clientConn struct {
	*resp.Conn
	remote, bound string // addresses as CLIENT LIST shows them
	descriptor    int    // of the socket; -1 if there is none
	plain         bool   // it was accepted at plain-port

	waiting atomic.Int64 // bytes of the current write that are not sent yet

	sentInfo   bool        // the client has sent INFO without arguments; see seesNewNode. Only the session uses it
	listsNodes atomic.Bool // the client has sent CLUSTER NODES; see noteRemoval
	kept       atomic.Bool // the connection goes to the next Server, and must not be closed; see Handover
	resumed    *keptConn   // what the last Server has left; nil after session.resume
}

func newClientConn(c *resp.Conn) *clientConn {
	cc := &clientConn{Conn: c, remote: address(c.RemoteAddr(), c.LocalAddr()), bound: address(c.LocalAddr(), nil), descriptor: -1}
	cc.withSocket(func(fd int) { cc.descriptor = fd })
	return cc
}

// address formats an address as Redis does. The client of a Unix socket has no address; the result is then that of socket.
func address(a, socket net.Addr) string {
	if a.Network() != "unix" {
		return a.String()
	}
	if socket != nil && (a.String() == "" || a.String() == "@") {
		a = socket
	}
	return a.String() + ":0"
}

// socket returns the connection below TLS.
func (c *clientConn) socket() net.Conn {
	if secure, ok := c.Conn.Conn.(*tlsConn); ok {
		return secure.socket.Conn
	}
	return c.Conn.Conn
}

// withSocket calls f with the file descriptor of the connection, which is valid until f returns. It does not call f if the connection is
// closed or has no socket.
func (c *clientConn) withSocket(f func(fd int)) {
	conn := c.socket()
	if pumped, ok := conn.(*pump.Conn); ok {
		conn = pumped.Conn
	}
	if c, ok := conn.(syscall.Conn); ok {
		if raw, err := c.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { f(int(fd)) })
		}
	}
}

// peek reports whether the socket has unread bytes, or else the end of the input. Without a socket both are false.
func (c *clientConn) peek() (unread, ended bool) {
	c.withSocket(func(fd int) {
		n, _, err := syscall.Recvfrom(fd, make([]byte, 1), syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		unread, ended = n > 0, n == 0 && err == nil || err == syscall.ECONNRESET
	})
	return unread, ended
}

// received reports whether the client has sent something that has not been read yet.
func (c *clientConn) received() bool {
	unread, _ := c.peek()
	pumped, ok := c.socket().(*pump.Conn)
	return unread || ok && pumped.State().Unread
}

// hasEnded reports whether the client has closed the connection, or its own side of it. It reads ahead, because the end may be behind
// commands that wait in the sockets. If there are more of these than ReadAhead takes, the kernel may still know.
func (c *clientConn) hasEnded() bool {
	ended := c.hasLeft()
	c.withSocket(func(fd int) { ended = ended || peerHasClosed(fd) })
	return ended
}

// hasLeft reads ahead, and reports whether it has reached the end of the client's input.
func (c *clientConn) hasLeft() bool {
	if pumped, ok := c.socket().(*pump.Conn); ok {
		return c.readAheadOf(pumped)
	}
	return c.ReadAhead()
}

// readAheadOf is ReadAhead for a connection with a pump. It also waits for what has arrived and the pump has not fetched yet.
func (c *clientConn) readAheadOf(pumped *pump.Conn) (ended bool) {
	for ; ; time.Sleep(time.Millisecond) {
		state := pumped.State()
		_, before := c.Offsets()
		if c.ReadAhead() || state.Ended {
			return true
		}
		if _, after := c.Offsets(); state.Full && after == before { // ReadAhead has reached its limit
			return false
		}
		if unread, ended := c.peek(); !unread && !state.Full {
			return ended
		}
	}
}

// unix reports whether the client is connected to the Unix socket.
func (c *clientConn) unix() bool { return c.LocalAddr().Network() == "unix" }

// source returns the address of the client as MONITOR shows it.
func (c *clientConn) source() string {
	if c.unix() {
		return "unix:" + strings.TrimSuffix(c.remote, ":0")
	}
	return c.remote
}

func (c *clientConn) local() bool { return isLocal(c.RemoteAddr()) }

// Write writes all of b or returns an error. resp.Conn closes the connection of a client that does not read.
func (c *clientConn) Write(b []byte) (int, error) {
	written := 0
	for written < len(b) {
		c.waiting.Store(int64(len(b) - written))
		n, err := c.Conn.Write(b[written:min(len(b), written+writeChunk)])
		written += n
		if err != nil {
			return written, err
		}
	}
	c.waiting.Store(0)
	return written, nil
}

// connOptions returns the options of client connections.
func (s *Server) connOptions() resp.Options {
	return resp.Options{Limits: &s.connLimits, Received: &s.node.Stats.NetIn, Sent: &s.node.Stats.NetOut, OnClose: s.connClosed}
}

// updateLimits applies the parameters that limit the input of clients. Some of them are replicated, so the server's tick calls
// it.
func (s *Server) updateLimits() {
	l := resp.DefaultLimits()
	l.MaxBulk, l.MaxQuery = s.node.Machine.ProtoMaxBulk(), s.node.Config.Int("client-query-buffer-limit")
	if old := s.connLimits.Load(); old == nil || *old != l {
		s.connLimits.Store(&l)
	}
}

// connClosed logs why a connection is closed, and counts the error that the client gets.
func (s *Server) connClosed(c *resp.Conn, e *resp.CloseError) {
	level := slog.LevelWarn
	if e.Reason == resp.CloseProtocolError {
		level = slog.LevelInfo - 1
		s.node.Stats.Errors.Add("ERR")
	}
	s.node.Log.Log(s.node.Ctx, level, "client disconnected: "+e.Text, "addr", c.RemoteAddr().String(), "query", strconv.Quote(string(e.Query)))
}
