package fence

import (
	"sync"
	"sync/atomic"
)

// Gate knows the current address of each member of a group. That is the address in the membership, unless Accept or
// Reserve has named another one. The zero value is an open Gate. Its methods may be called from any goroutine.
type Gate struct {
	closed atomic.Bool

	mu       sync.RWMutex
	accepted map[string]move   // by member ID
	reserved map[string]string // by member ID: the address that the leader is writing to the membership
}

// A move gives a member a new address (to). It applies only while the membership lists the member at its old address (from).
type move struct{ from, to string }

// Close keeps this node out of the group until Open is called.
func (g *Gate) Close() { g.closed.Store(true) }

// Open lets this node take part in the group.
func (g *Gate) Open() { g.closed.Store(false) }

// IsOpen reports whether this node takes part in the group.
func (g *Gate) IsOpen() bool { return !g.closed.Load() }

// Address returns the current address of a member. listedAddr is its address in the membership.
func (g *Gate) Address(id, listedAddr string) string {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if addr, ok := g.reserved[id]; ok {
		return addr
	}
	if m, ok := g.accepted[id]; ok && m.from == listedAddr {
		return m.to
	}
	return listedAddr
}

// Accept makes addr the address of a member, for as long as the membership lists the member at listedAddr.
func (g *Gate) Accept(id, listedAddr, addr string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.accepted == nil {
		g.accepted = map[string]move{}
	}
	g.accepted[id] = move{from: listedAddr, to: addr}
}

// Committed tells the Gate that a committed membership lists a member at listedAddr. If Accept has named that address, the Gate forgets the
// move, which would otherwise apply again if the member returned to its earlier address.
func (g *Gate) Committed(id, listedAddr string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.accepted[id].to == listedAddr {
		delete(g.accepted, id)
	}
}

// Reserve makes addr the address of a member until release is called, whatever the membership and Accept say. The leader calls it before
// it changes the address, because Raft sends the entry to the followers before it updates its own membership.
func (g *Gate) Reserve(id, addr string) (release func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.reserved == nil {
		g.reserved = map[string]string{}
	}
	g.reserved[id] = addr
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.reserved, id)
	}
}
