package cluster

import (
	"bytes"
	"net"
	"sync"
)

// answerGate holds back what a node receives on the connections that it has opened. Unlike a fault of the network, it can let a single
// answer to AppendEntries pass.
type answerGate struct {
	mu      sync.Mutex
	changed sync.Cond
	shut    bool
	conns   []*gatedConn
}

// gatedConn is a connection behind an answerGate, whose mutex guards its fields.
type gatedConn struct {
	net.Conn
	gate     *answerGate
	closed   bool
	held     bool // reads wait although the gate is open
	admitted int  // how many reads may return although the gate is shut
	appends  int  // messages to append entries, without heartbeats
}

// newAnswerGate returns an open gate, and adds it to the options of a node.
func newAnswerGate(o *Options) *answerGate {
	g, own := &answerGate{}, o.Listen
	g.changed.L = &g.mu
	o.WrapConn = func(conn net.Conn) net.Conn {
		if conn.LocalAddr().String() == own {
			return conn
		}
		c := &gatedConn{Conn: conn, gate: g}
		g.change(func() { g.conns = append(g.conns, c) })
		return c
	}
	return g
}

func (g *answerGate) change(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
	g.changed.Broadcast()
}

func (g *answerGate) setShut(shut bool) { g.change(func() { g.shut = shut }) }

// admitOne lets one read return on each connection over which the node replicates its log.
func (g *answerGate) admitOne() {
	g.change(func() {
		for _, c := range g.replicating() {
			c.admitted = 1
		}
	})
}

// holdReplication holds back only the answers on the connection over which the node replicates its log to a follower.
func (g *answerGate) holdReplication(follower string) (release func()) {
	var c *gatedConn
	g.change(func() {
		c = g.replicating()[follower]
		c.held = true
	})
	return func() { g.change(func() { c.held = false }) }
}

// replicating returns the connections over which the node replicates its log, by the address of the follower. The caller holds mu.
func (g *answerGate) replicating() map[string]*gatedConn {
	busiest := map[string]*gatedConn{}
	for _, c := range g.conns {
		to := c.RemoteAddr().String()
		if b := busiest[to]; !c.closed && (b == nil || b.appends < c.appends) {
			busiest[to] = c
		}
	}
	return busiest
}

// Read waits for data, and then for the gate.
func (c *gatedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.gate.change(func() {
		for (c.gate.shut || c.held) && !c.closed && c.admitted == 0 {
			c.gate.changed.Wait()
		}
		c.admitted = 0
	})
	return n, err
}

func (c *gatedConn) Write(b []byte) (int, error) {
	_, previous, found := bytes.Cut(b, []byte("PrevLogEntry"))
	if found && len(previous) > 0 && previous[0] != 0 { // a heartbeat has no previous entry
		c.gate.change(func() { c.appends++ })
	}
	return c.Conn.Write(b)
}

func (c *gatedConn) Close() error {
	c.gate.change(func() { c.closed = true })
	return c.Conn.Close()
}
