package link

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
)

// tlsConn is a TLS connection. Close closes the socket at once, without the alert that ends a TLS stream: messages have their own
// length, so nobody needs the alert, and a peer that does not read could delay it.
type tlsConn struct {
	*tls.Conn
	socket net.Conn
}

// Close implements net.Conn.
func (c *tlsConn) Close() error { return c.socket.Close() }

// isSilentIncoming reports whether c is an incoming connection from which nothing has been read, such as a TCP health check.
func (c *tlsConn) isSilentIncoming() bool {
	incoming, ok := c.socket.(*limitedConn)
	return ok && incoming.left == maxUnauthenticated
}

// maxUnauthenticated is the number of bytes that are read from an incoming TLS connection before its peer has authenticated
// itself. Most of them are certificates, a few KiB. Without this limit, anyone could make the node buffer a TLS message of up to
// 256 KiB for each connection.
const maxUnauthenticated = 32 << 10

var errUnauthenticated = fmt.Errorf("the peer has sent %d bytes and not authenticated itself", maxUnauthenticated)

// limitedConn is the socket of an incoming TLS connection. It enforces maxUnauthenticated. Only the goroutine that reads from the
// connection uses the field left.
type limitedConn struct {
	net.Conn
	left int // number of bytes that may still be read; negative for no limit
}

func (c *limitedConn) Read(p []byte) (int, error) {
	switch {
	case c.left < 0:
		return c.Conn.Read(p)
	case c.left == 0 && len(p) > 0:
		return 0, errUnauthenticated
	}
	n, err := c.Conn.Read(p[:min(len(p), c.left)])
	c.left -= n
	return n, err
}

// removeReadLimit removes the limit of an incoming connection, once its peer has authenticated itself.
func removeReadLimit(conn net.Conn) {
	if secure, ok := conn.(*tlsConn); ok {
		secure.socket.(*limitedConn).left = -1
	}
}

// tlsServer wraps an incoming connection in TLS, if the Link uses it. It does not start the TLS handshake.
func (l *Link) tlsServer(conn net.Conn) net.Conn {
	if config, _ := l.options.TLS(); config != nil {
		limited := &limitedConn{conn, maxUnauthenticated}
		return &tlsConn{tls.Server(limited, config), limited}
	}
	return conn
}

// tlsClient is like tlsServer, for an outgoing connection.
func (l *Link) tlsClient(conn net.Conn) net.Conn {
	if _, config := l.options.TLS(); config != nil {
		return &tlsConn{tls.Client(conn, config), conn}
	}
	return conn
}

// tlsHandshake runs the TLS handshake, if conn uses TLS.
func tlsHandshake(conn net.Conn) error {
	secure, ok := conn.(*tlsConn)
	if !ok {
		return nil
	}
	err := secure.Handshake()
	var notTLS tls.RecordHeaderError
	var netErr net.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &notTLS) && string(notTLS.RecordHeader[:len(magic)]) == magic:
		return &refusalError{reason: errNoTLS}
	case secure.isSilentIncoming(), errors.As(err, &notTLS), errors.As(err, &netErr) && netErr.Timeout():
		return err // the peer is not a node, so return a plain error, which logRefusal ignores
	}
	return &refusalError{reason: errTLS, detail: err.Error()}
}
