package clientconn

import (
	"crypto/tls"
	"net"
	"sync/atomic"
	"time"
)

const alertTimeout = 50 * time.Millisecond // for the alert that ends a TLS connection

// TLS is the TLS connection of a client. Close takes at most alertTimeout: tls.Conn alone would wait for seconds if the
// client does not read the last alert.
type TLS struct {
	*tls.Conn
	socket *tlsSocket
}

// NewTLS returns the server's side of a TLS connection, before the handshake.
func NewTLS(conn net.Conn, config *tls.Config) *TLS {
	below := &tlsSocket{Conn: conn}
	return &TLS{tls.Server(below, config), below}
}

// Close implements net.Conn.
func (c *TLS) Close() error {
	c.socket.closing.Store(true)
	return c.Conn.Close()
}

// tlsSocket is the socket below a TLS connection.
type tlsSocket struct {
	net.Conn
	now     bool        // reads do not block; set after the handshake
	closing atomic.Bool // write deadlines are short
}

// Read implements net.Conn. If nothing has arrived, the error must be syscall.EAGAIN itself: for tls.Conn, any other error, even if it
// wraps EAGAIN, means the end of the connection.
func (s *tlsSocket) Read(p []byte) (int, error) {
	if c, ok := s.Conn.(Pollable); ok && s.now {
		return c.ReadNow(p)
	}
	return s.Conn.Read(p)
}

// SetWriteDeadline implements net.Conn.
func (s *tlsSocket) SetWriteDeadline(t time.Time) error {
	if soon := time.Now().Add(alertTimeout); s.closing.Load() && (t.IsZero() || t.After(soon)) {
		t = soon
	}
	return s.Conn.SetWriteDeadline(t)
}

// Handshake performs the TLS handshake within the timeout. Later reads do not block. It does nothing without TLS.
func (c *Conn) Handshake(timeout time.Duration) error {
	secure, ok := c.RESP.Conn.(*TLS)
	if !ok {
		return nil
	}
	_ = secure.SetDeadline(time.Now().Add(timeout)) // fails only if the connection is closed, and then the handshake fails too
	if err := secure.Handshake(); err != nil {
		return err
	}
	secure.socket.now = true
	return secure.SetDeadline(time.Time{})
}
