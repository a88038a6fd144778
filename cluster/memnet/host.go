package memnet

import (
	"context"
	"net"
	"slices"
)

// Host is a process on a named machine. A Fault selects the host's connections by that name. A Host may listen at any address. Its methods
// may be called from any goroutine.
type Host struct {
	network *Network
	name    string
	closed  bool // guarded by network.mu
}

// Host returns a new process on the machine with the given name.
func (n *Network) Host(name string) *Host { return &Host{network: n, name: name} }

// Listen is like Network.Listen.
func (h *Host) Listen(_ context.Context, network, addr string) (net.Listener, error) {
	return h.network.listen(h, network, addr)
}

// DialContext is like Network.DialContext.
func (h *Host) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return h.network.dial(ctx, h, network, addr)
}

// Close closes the listeners and connections of the process, as the system does when a process is killed. What it has written still
// arrives. Later calls of Listen and DialContext fail.
func (h *Host) Close() {
	n := h.network
	n.mu.Lock()
	h.closed = true
	listeners := slices.DeleteFunc(slices.Clone(n.listeners), func(l *listener) bool { return l.host != h })
	var conns []*conn
	for c := range n.conns {
		if c.host == h {
			conns = append(conns, c)
		}
	}
	n.mu.Unlock()

	for _, l := range listeners {
		_ = l.Close() // its owner may have closed it meanwhile
	}
	for _, c := range conns {
		_ = c.Close()
	}
}
