package cluster

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"
	"time"
)

// testNet is the network between the nodes of a test. It can disconnect a node, hold back its traffic, limit its bandwidth,
// and damage messages.
type testNet struct {
	Network // without faults

	mu           sync.Mutex
	change       sync.Cond
	disconnected map[string]bool          // by cluster address
	separated    map[[2]string]bool       // by the cluster addresses of two nodes
	heldBack     map[string]hold          // by cluster address
	slow         map[string]time.Duration // by cluster address: how long 64 KiB take
	conns        map[*testConn]struct{}
	damaged      []byte // see damage

	joinWhileRunning bool // Options.Join may be called after the start; see onlyAtStart
}

// hold says which traffic of a node is held back.
type hold int

const (
	holdNothing hold = iota
	holdAnswers      // what the node receives on the connections that it has opened
	holdAll
)

type testConn struct {
	net.Conn
	net      *testNet
	from, to string

	// net.mu guards the fields below.
	closed       bool
	allowedReads int // how many reads may return although reads are held back
	appends      int // messages to append entries, without heartbeats
}

// isAppend reports whether b is such a message: its previous entry is not 0.
func isAppend(b []byte) bool {
	_, value, found := bytes.Cut(b, []byte("PrevLogEntry"))
	return found && len(value) > 0 && value[0] != 0
}

func newTestNet(network Network) *testNet {
	n := &testNet{Network: network, disconnected: map[string]bool{}, heldBack: map[string]hold{}, slow: map[string]time.Duration{},
		separated: map[[2]string]bool{}, conns: map[*testConn]struct{}{}}
	n.change.L = &n.mu
	return n
}

// nodeNet is a testNet as one node sees it.
type nodeNet struct {
	*testNet
	from func() string // returns the address of the node
}

func (n nodeNet) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if err := n.connected(addr, n.from()); err != nil {
		return nil, err
	}
	conn, err := n.Network.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	c := &testConn{Conn: conn, net: n.testNet, from: n.from(), to: addr}
	n.mu.Lock()
	n.conns[c] = struct{}{}
	n.mu.Unlock()
	if err := n.connected(c.to, c.from); err != nil { // cut did not see a connection that was just being opened
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// connected returns an error if the test has disconnected one of the two nodes.
func (n *testNet) connected(to, from string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.disconnected[to] || n.disconnected[from] || n.separated[[2]string{to, from}] {
		return fmt.Errorf("the test has disconnected %s or this node", to)
	}
	return nil
}

func (c *testConn) Close() error {
	c.net.mu.Lock()
	delete(c.net.conns, c)
	c.closed = true
	c.net.change.Broadcast()
	c.net.mu.Unlock()
	return c.Conn.Close()
}

// wait blocks while the connection's reads or writes are held back. It returns how long 64 KiB must take.
func (c *testConn) wait(read bool) time.Duration {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for !c.closed && c.isHeldBack(read) {
		if read && c.allowedReads > 0 {
			c.allowedReads--
			break
		}
		c.net.change.Wait()
	}
	return max(c.net.slow[c.from], c.net.slow[c.to])
}

// isHeldBack reports whether the connection's reads or writes are held back. The caller holds net.mu.
func (c *testConn) isHeldBack(read bool) bool {
	from, to := c.net.heldBack[c.from], c.net.heldBack[c.to]
	return from == holdAll || to == holdAll || (read && from == holdAnswers)
}

// Read waits for data, and then until reads are not held back.
func (c *testConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.wait(true)
	return n, err
}

func (c *testConn) Write(b []byte) (int, error) {
	b = c.net.withDamage(b)
	for done := 0; ; {
		pause := c.wait(false)
		piece := b[done:min(len(b), done+64<<10)]
		if isAppend(piece) {
			c.net.mu.Lock()
			c.appends++
			c.net.mu.Unlock()
		}
		n, err := c.Conn.Write(piece)
		if done += n; err != nil || done == len(b) {
			return done, err
		}
		time.Sleep(pause)
	}
}

// damage flips one bit in each write that contains text. damage("") stops that.
func (n *testNet) damage(text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.damaged = []byte(text)
}

// withDamage returns the bytes that arrive when b is sent. It does not change b, which other goroutines may be reading.
func (n *testNet) withDamage(b []byte) []byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	if at := bytes.Index(b, n.damaged); at >= 0 && len(n.damaged) > 0 {
		b = bytes.Clone(b)
		b[at] ^= 1
	}
	return b
}

// holdBack sets which traffic of the node at addr is held back from now on.
func (n *testNet) holdBack(addr string, what hold) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.heldBack[addr] = what
	n.change.Broadcast()
}

// admitOneAnswer lets one read return on each connection over which the node at addr replicates its log, although reads are held back.
func (n *testNet) admitOneAnswer(addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	busiest := map[string]*testConn{} // by the address of the follower
	for c := range n.conns {
		if b := busiest[c.to]; c.from == addr && (b == nil || b.appends < c.appends) {
			busiest[c.to] = c
		}
	}
	for _, c := range busiest {
		c.allowedReads = 1
	}
	n.change.Broadcast()
}

// slowDown makes every 64 KiB to or from the node at addr take the given time. 0 removes the limit.
func (n *testNet) slowDown(addr string, pause time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.slow[addr] = pause
}

// cut closes all connections of the node at addr, and prevents new ones.
func (n *testNet) cut(addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.disconnected[addr] = true
	for c := range n.conns {
		if c.from == addr || c.to == addr {
			_ = c.Conn.Close()
		}
	}
}

// heal allows connections of the node at addr again.
func (n *testNet) heal(addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.disconnected, addr)
}

// separate prevents new connections between two nodes.
func (n *testNet) separate(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.separated[[2]string{a, b}] = true
	n.separated[[2]string{b, a}] = true
}

// reunite undoes all calls of separate.
func (n *testNet) reunite() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.separated)
}
