package link

import (
	"context"
	"net"
	"time"
)

// Network is a replacement for TCP. Its methods match those of net.ListenConfig and net.Dialer.
type Network interface {
	Listen(ctx context.Context, network, addr string) (net.Listener, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// tcpNetwork is the Network of the operating system.
type tcpNetwork struct {
	net.ListenConfig
	net.Dialer
}

// tcpKeepAlive returns settings with which the kernel detects a dead peer within about 15 s. Streams for Raft have no pings of their own.
func tcpKeepAlive() net.KeepAliveConfig {
	return net.KeepAliveConfig{Enable: true, Idle: 6 * time.Second, Interval: 3 * time.Second, Count: 3}
}
