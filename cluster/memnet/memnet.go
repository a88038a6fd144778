// Package memnet is a TCP network in memory, for tests that run several nodes in one process.
//
// A Network is like one host that has every IP address. The only name that it knows is "localhost". Addresses are *net.TCPAddr, errors have
// the types of package net, and connections have deadlines, bounded buffers, and a CloseWrite method.
//
// A test that injects faults gives each node a [Host], and calls [Network.Inject] with the names of hosts.
//
// The package blocks only in ways that testing/synctest sees, so simulated time in a synctest bubble advances while a goroutine waits for
// the network. A Network that is used in a bubble must not be used outside of it.
package memnet

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"
)

const (
	defaultLatency = 500 * time.Microsecond
	// The ports that a Network chooses by itself.
	firstPort = 32768
	portCount = 32768
)

// Network connects its listeners with those who dial them. Its methods may be called from any goroutine. The zero value is a
// network without latency.
type Network struct {
	// Latency is how long a dial takes, and how long data takes to arrive. Without it, simulated time would stand still while a client
	// sends one request after another. It must not be changed once the Network is in use.
	Latency time.Duration

	mu        sync.Mutex
	listeners []*listener
	chosen    int               // how many ports freePort has tried
	owners    map[string]string // the name of the host that has last listened at each address
	conns     map[*conn]bool    // the open ends that belong to hosts with names
	faults    []*Fault
}

// New returns a network without listeners, with a Latency of half a millisecond.
func New() *Network { return &Network{Latency: defaultLatency} }

// Listen is like net.ListenConfig.Listen, but for TCP. With port 0 it chooses a free port. Without a host, or with an unspecified address,
// it listens on all addresses; the networks "tcp4" and "tcp6" restrict that to one family.
func (n *Network) Listen(_ context.Context, network, addr string) (net.Listener, error) {
	return n.listen(n.Host(""), network, addr)
}

// DialContext is like net.Dialer.DialContext, but for TCP. The connection comes from the loopback address.
func (n *Network) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return n.dial(ctx, n.Host(""), network, addr)
}

func (n *Network) listen(h *Host, network, addr string) (net.Listener, error) {
	at, err := resolve(network, addr)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: err}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.closed {
		return nil, &net.OpError{Op: "listen", Net: network, Addr: at, Err: net.ErrClosed}
	}
	if at.Port == 0 {
		at.Port = n.freePort()
	}
	if at.Port == 0 || n.listenerAt(at, familyOf(network, at.IP)) != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Addr: at, Err: os.NewSyscallError("bind", syscall.EADDRINUSE)}
	}
	l := &listener{host: h, addr: at, family: familyOf(network, at.IP), pending: make(chan *conn, backlog)}
	n.listeners = append(n.listeners, l)
	if n.owners == nil {
		n.owners, n.conns = map[string]string{}, map[*conn]bool{}
	}
	n.owners[at.String()] = h.name
	return l, nil
}

func (n *Network) dial(ctx context.Context, h *Host, network, addr string) (net.Conn, error) {
	to, err := resolve(network, addr)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	if to.IP.IsUnspecified() {
		to.IP = loopback(to.IP)
	}
	family := familyOf(network, to.IP)
	pause, redial := n.Latency, firstRedial
	for {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
		if err := ctx.Err(); err != nil {
			return nil, &net.OpError{Op: "dial", Net: network, Addr: to, Err: err}
		}
		c, err := n.connect(h, to, family)
		switch {
		case err == nil:
			return c, nil
		case !errors.Is(err, errLost):
			return nil, &net.OpError{Op: "dial", Net: network, Addr: to, Err: err}
		}
		pause = redial
		redial = min(2*redial, maxRetransmission)
	}
}

// errLost says that a fault has dropped a dial or its answer.
var errLost = errors.New("the packet was lost")

// connect makes one attempt to connect a host with an address.
func (n *Network) connect(h *Host, to *net.TCPAddr, family string) (*conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listenerAt(to, family)
	peer := n.owners[to.String()]
	if l != nil {
		peer = l.host.name
	}
	outbound := n.between(h.name, peer, false)
	inbound := n.between(peer, h.name, true)
	switch {
	case h.closed:
		return nil, net.ErrClosed
	case outbound.Cut || inbound.Cut:
		return nil, errLost
	case outbound.Refuse || inbound.Refuse || l == nil || len(l.pending) == backlog:
		return nil, os.NewSyscallError("connect", syscall.ECONNREFUSED)
	}
	from := &net.TCPAddr{IP: loopback(to.IP), Port: n.freePort()}
	up := newPipe(n.Latency, outbound)
	down := newPipe(n.Latency, inbound)
	dialed := &conn{host: h, peer: peer, dialed: true, in: down, out: up, local: from, remote: to}
	accepted := &conn{host: l.host, peer: h.name, in: up, out: down, local: to, remote: from}
	for _, c := range []*conn{dialed, accepted} {
		if c.host.name != "" {
			n.conns[c] = true
		}
	}
	l.pending <- accepted
	return dialed, nil
}

// listenerAt returns a listener whose address overlaps with addr, or nil. The caller holds mu.
func (n *Network) listenerAt(addr *net.TCPAddr, family string) *listener {
	for _, l := range n.listeners {
		if l.family != family && l.family != "tcp" && family != "tcp" {
			continue
		}
		hostMatches := l.addr.IP.Equal(addr.IP) || l.addr.IP.IsUnspecified() || addr.IP.IsUnspecified()
		if l.addr.Port == addr.Port && hostMatches {
			return l
		}
	}
	return nil
}

// familyOf returns "tcp4" or "tcp6" for an address of one family, and "tcp" for a wildcard that covers both.
func familyOf(network string, ip net.IP) string {
	switch {
	case ip.IsUnspecified():
		return network
	case ip.To4() != nil:
		return "tcp4"
	}
	return "tcp6"
}

// freePort returns a port without a listener, or 0 if there is none. Ports are chosen round-robin, so a server that restarts finds its port
// free. The caller holds mu.
func (n *Network) freePort() int {
	for range portCount {
		port := firstPort + n.chosen%portCount
		n.chosen++
		if n.listenerAt(&net.TCPAddr{IP: net.IPv4zero, Port: port}, "tcp") == nil {
			return port
		}
	}
	return 0
}

// resolve parses host:port. It asks no name server.
func resolve(network, addr string) (*net.TCPAddr, error) {
	if network != "tcp" && network != "tcp4" && network != "tcp6" {
		return nil, net.UnknownNetworkError(network)
	}
	host, service, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(service, 10, 16)
	if err != nil {
		return nil, &net.AddrError{Err: "invalid port", Addr: service}
	}
	switch host {
	case "":
		host = "0.0.0.0"
	case "localhost":
		host = "127.0.0.1"
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(ip, uint16(port))), nil
}

// loopback returns the loopback address in the family of ip.
func loopback(ip net.IP) net.IP {
	if ip.To4() == nil {
		return net.IPv6loopback
	}
	return net.IP{127, 0, 0, 1}
}
