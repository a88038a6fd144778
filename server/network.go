package server

import (
	"context"
	"net"

	"github.com/redraftdb/redraft/server/eventloop"
	"github.com/redraftdb/redraft/server/internal/clientconn"
	"github.com/redraftdb/redraft/server/internal/pump"
	"github.com/redraftdb/redraft/server/socket"
)

// Network is a replacement for TCP, such as an in-memory network.
type Network interface {
	// Listen opens a listener, as net.ListenConfig does.
	Listen(ctx context.Context, network, addr string) (net.Listener, error)
	// DialContext opens a connection, as net.Dialer does.
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// newLoop returns the event loop for the connections of a network. A nil network means TCP.
func newLoop(network Network) (*eventloop.Loop, error) {
	if network != nil {
		return eventloop.NewPortable(), nil
	}
	return eventloop.New()
}

// forLoop prepares an accepted connection for the event loop.
func (s *Server) forLoop(conn net.Conn) clientconn.Pollable {
	if c, ok := socket.Of(conn).(*socket.Conn); ok && s.loop.PollsSockets() {
		return c
	}
	return pump.New(conn, s.node.Fatal)
}
