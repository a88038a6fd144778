package console

import (
	"context"
	"net"
	"sync"
)

// PairListener is a net.Listener for connections within the process. Each connection is a net.Pipe, so it needs no port, no file and no
// certificate. The accepted end reports the addresses that were given to Dial. The server therefore treats it like a connection from the
// viewer's machine.
type PairListener struct {
	accepted chan net.Conn
	closed   chan struct{}
	closing  sync.Once
}

// NewPairListener returns a listener.
func NewPairListener() *PairListener {
	return &PairListener{accepted: make(chan net.Conn), closed: make(chan struct{})}
}

// Accept implements net.Listener.
func (p *PairListener) Accept() (net.Conn, error) {
	select {
	case conn := <-p.accepted:
		return conn, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (p *PairListener) Close() error {
	p.closing.Do(func() { close(p.closed) })
	return nil
}

// Addr implements net.Listener.
func (p *PairListener) Addr() net.Addr { return &net.UnixAddr{Net: "unix", Name: "console"} }

// Dial returns a connection whose other end has been accepted. That end reports client as its remote address, and server as its local
// address. After Close, the error is net.ErrClosed.
func (p *PairListener) Dial(ctx context.Context, client, server net.Addr) (net.Conn, error) {
	near, far := net.Pipe()
	var err error
	select {
	case p.accepted <- addressedConn{far, client, server}:
		return near, nil
	case <-p.closed:
		err = net.ErrClosed
	case <-ctx.Done():
		err = ctx.Err()
	}
	_ = near.Close()
	_ = far.Close()
	return nil, err
}

// An addressedConn is a connection that reports the addresses of another connection.
type addressedConn struct {
	net.Conn
	remote, local net.Addr
}

func (c addressedConn) RemoteAddr() net.Addr { return c.remote }
func (c addressedConn) LocalAddr() net.Addr  { return c.local }
