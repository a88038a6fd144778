package server

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/server/resp"
)

// loadTLS reads the files that the TLS parameters name. New connections use them; open ones keep the configuration that they
// were made with.
func (s *Server) loadTLS() error {
	next, err := s.node.Config.TLS()
	if err != nil {
		return fmt.Errorf("Unable to update TLS configuration: %w", err)
	}
	s.tls.Store(next)
	return nil
}

// ClusterTLS returns the present configurations for connections between nodes, accepted and dialled ones; nil without
// tls-cluster.
func (s *Server) ClusterTLS() (accept, dial *tls.Config) {
	if now := s.tls.Load(); now != nil && s.node.Config.Bool("tls-cluster") {
		return now.Nodes, now.Connector
	}
	return nil, nil
}

// JoinTLS returns the configuration for the connection to the client port of a member, to join its cluster; nil without
// tls-replication.
func (s *Server) JoinTLS() *tls.Config {
	if now := s.tls.Load(); now != nil && s.node.Config.Bool("tls-replication") {
		return now.Connector
	}
	return nil
}

const (
	handshakeTimeout = 10 * time.Second
	alertTimeout     = 50 * time.Millisecond // for the alert that ends a TLS connection
)

// tlsConn is the TLS connection of a client. Close takes at most alertTimeout: tls.Conn alone would wait for seconds if the
// client does not read the last alert.
type tlsConn struct {
	*tls.Conn
	socket *tlsSocket
}

func newTLSConn(conn net.Conn, config *tls.Config) *tlsConn {
	below := &tlsSocket{Conn: conn}
	return &tlsConn{tls.Server(below, config), below}
}

// Close implements net.Conn.
func (c *tlsConn) Close() error {
	c.socket.closing.Store(true)
	return c.Conn.Close()
}

// tlsSocket is the socket below a tlsConn.
type tlsSocket struct {
	net.Conn
	now     bool        // reads do not wait; set after the handshake
	closing atomic.Bool // write deadlines are short
}

// Read implements net.Conn. If nothing has arrived, the error must be syscall.EAGAIN itself: for tls.Conn, any other one, even if it wraps
// EAGAIN, is the end of the connection.
func (s *tlsSocket) Read(p []byte) (int, error) {
	if c, ok := s.Conn.(loopConn); ok && s.now {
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

// handshake does the TLS handshake within the timeout. Later reads do not wait. It does nothing without TLS.
func (c *clientConn) handshake(timeout time.Duration) error {
	secure, ok := c.Conn.Conn.(*tlsConn)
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

// accept does the TLS handshake and applies protected mode. It reports whether the session may run commands.
func (s *session) accept() bool {
	if err := s.conn.handshake(time.Duration(s.srv.handshakeTimeout.Load())); err != nil {
		s.srv.node.Log.Log(s.srv.node.Ctx, slog.LevelInfo-1, "a client's TLS handshake failed", "addr", s.conn.remote, "error", err)
		return false
	}
	s.awaitUsers()
	if text := s.srv.protectedMode(s.conn.RemoteAddr()); text != "" {
		s.srv.node.Stats.CountRejected(text)
		_, _ = s.conn.Write(resp.AppendError(nil, text)) // the connection ends either way
		return false
	}
	return s.resume()
}
