package memnet

import (
	"net"
	"slices"
)

// backlog is how many connections may wait for Accept. Further ones are refused.
const backlog = 4096

// listener is a net.Listener on a Network.
type listener struct {
	host    *Host
	addr    *net.TCPAddr
	family  string     // see familyOf
	pending chan *conn // dialed and not accepted; whoever sends to it or closes it holds the mutex of the Network
}

// Addr returns the address that was bound.
func (l *listener) Addr() net.Addr { return l.addr }

// Accept waits for the next connection.
func (l *listener) Accept() (net.Conn, error) {
	c, ok := <-l.pending
	if !ok {
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.addr, Err: net.ErrClosed}
	}
	return c, nil
}

// Close frees the address, and closes the connections that were not accepted.
func (l *listener) Close() error {
	if !l.remove() {
		return &net.OpError{Op: "close", Net: "tcp", Addr: l.addr, Err: net.ErrClosed}
	}
	for c := range l.pending {
		_ = c.Close()
	}
	return nil
}

// remove frees the address. It returns false if the listener was already removed.
func (l *listener) remove() bool {
	n := l.host.network
	n.mu.Lock()
	defer n.mu.Unlock()
	i := slices.Index(n.listeners, l)
	if i < 0 {
		return false
	}
	n.listeners = slices.Delete(n.listeners, i, i+1)
	close(l.pending)
	return true
}
