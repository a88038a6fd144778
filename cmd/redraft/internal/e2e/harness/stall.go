package harness

import (
	"context"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/memnet"
)

// Stall delays all data that other nodes send to this one, until resume is called. The node keeps sending, and its port for clients is not
// affected. The test must use [AlwaysSimulated].
func (p *Node) Stall() (resume func()) {
	p.T.Helper()
	n, end := p.network, make(chan struct{})
	if n == nil || !n.stall.CompareAndSwap(nil, &end) {
		p.T.Fatalf("%s is not simulated, or is stalled already", p.Name)
	}
	return sync.OnceFunc(func() {
		n.stall.Store(nil)
		close(end)
	})
}

// nodeNetwork is the network in memory as one node uses it.
type nodeNetwork struct {
	*memnet.Network
	clientPort string
	stall      atomic.Pointer[chan struct{}] // is closed at the end of the stall; nil without one
}

// Listen implements node.Network.
func (n *nodeNetwork) Listen(ctx context.Context, network, addr string) (net.Listener, error) {
	l, err := n.Network.Listen(ctx, network, addr)
	if err != nil || strings.HasSuffix(addr, ":"+n.clientPort) {
		return l, err
	}
	return peerListener{l, n}, nil
}

// DialContext implements node.Network.
func (n *nodeNetwork) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return n.wrap(n.Network.DialContext(ctx, network, addr))
}

func (n *nodeNetwork) wrap(conn net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	return &peerConn{halfCloser: conn.(halfCloser), network: n, changed: make(chan struct{}, 1)}, nil
}

// peerListener accepts connections that can be stalled.
type peerListener struct {
	net.Listener
	network *nodeNetwork
}

// Accept implements net.Listener.
func (l peerListener) Accept() (net.Conn, error) { return l.network.wrap(l.Listener.Accept()) }

type halfCloser interface {
	net.Conn
	CloseWrite() error
}

// peerConn is a connection that can be stalled. One goroutine at a time may read.
type peerConn struct {
	halfCloser
	network  *nodeNetwork
	delayed  []byte // has arrived during a stall
	deadline atomic.Pointer[time.Time]
	closed   atomic.Bool
	changed  chan struct{} // tells the reader that deadline or closed has changed
}

// Read implements net.Conn.
func (c *peerConn) Read(b []byte) (int, error) {
	if len(c.delayed) == 0 {
		n, err := c.halfCloser.Read(b)
		if n == 0 || c.network.stall.Load() == nil {
			return n, err
		}
		c.delayed = slices.Clone(b[:n])
	}
	if err := c.awaitResume(); err != nil {
		return 0, &net.OpError{Op: "read", Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
	}
	n := copy(b, c.delayed)
	c.delayed = c.delayed[n:]
	return n, nil
}

func (c *peerConn) awaitResume() error {
	for !c.closed.Load() {
		end := c.network.stall.Load()
		if end == nil {
			return nil
		}
		var expired <-chan time.Time
		if deadline := c.deadline.Load(); deadline != nil && !deadline.IsZero() {
			expired = time.After(time.Until(*deadline))
		}
		select {
		case <-*end:
		case <-c.changed:
		case <-expired:
			return os.ErrDeadlineExceeded
		}
	}
	return net.ErrClosed
}

func (c *peerConn) wakeReader() {
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// SetDeadline implements net.Conn.
func (c *peerConn) SetDeadline(t time.Time) error {
	if err := c.SetReadDeadline(t); err != nil {
		return err
	}
	return c.SetWriteDeadline(t)
}

// SetReadDeadline implements net.Conn.
func (c *peerConn) SetReadDeadline(t time.Time) error {
	c.deadline.Store(&t)
	c.wakeReader()
	return c.halfCloser.SetReadDeadline(t)
}

// Close implements net.Conn.
func (c *peerConn) Close() error {
	c.closed.Store(true)
	c.wakeReader()
	return c.halfCloser.Close()
}
