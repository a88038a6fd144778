// Package presence keeps a group's leader from giving elements to the clients of a node that is gone.
//
// The machine serves a blocked command, a consumer, in the entry that feeds its key. So the leader's Gate makes sure before that entry that
// the consumer's node is running. It asks the node, and only counts the answer to a question that it has sent after the proposal arrived:
//
//  1. A proposal that brings a consumer puts it into the gate's table. Then the gate asks the consumer's nodes. If one of them does not
//     answer, the proposal is rejected.
//  2. A proposal that feeds a key looks it up in the table, and the gate asks the nodes of its consumers. If one of them does not answer, the
//     gate dismisses that node's consumers through the log, and then lets the proposal pass.
//
// So if an element goes to a consumer, its nodes were running after the element had arrived. Either the write has found the consumer in the
// table, and has asked in step 2. Or the consumer has entered the table after the write had looked, and has asked in step 1.
//
// A new leader starts with nothing in its table, because a new term dismisses all consumers. A node that announces its return brings its
// consumers back, as in step 1. The leader does not ask itself: it has received the write.
//
// docs/internals/decisions/blocking-commands.md has the schedules that break simpler versions.
package presence

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// Group is what a Gate needs of its group and its node. Any goroutine may call the methods.
type Group interface {
	// Self returns this node's process.
	Self() logitem.Process
	// Ask reports whether a process answers in time. If so, abandoned are its blocked commands whose clients have left.
	Ask(p logitem.Process) (abandoned []logitem.Origin, answered bool)
	// Propose proposes items without passing the gate, and reports whether they were applied. They follow all earlier proposals in the log.
	// It fails if this node does not lead.
	Propose(items ...[]byte) bool
	// CatchUp waits until the machine has applied the entries of earlier leaders.
	CatchUp(ctx context.Context) error
	// IsDeposed reports whether this node is certain to need a new term before it leads again, or has dropped the group.
	IsDeposed() bool
	// Dismissing is called before the consumers of a node are dismissed.
	Dismissing(node string)
	// Go runs f on a new goroutine.
	Go(f func())
}

// A Gate holds back the proposals of one group on its leader, until the nodes that they concern have answered. Any goroutine may use it.
type Gate struct {
	group    Group
	machine  *fsm.Machine
	scans    sync.Pool   // of *fsm.ItemScan
	hasPeers atomic.Bool // peers is not empty

	mu      sync.Mutex
	peers   map[logitem.Process]*peer
	table   table
	older   table              // while Refresh runs, the table that it replaces
	pending map[*Pass]struct{} // the passes whose consumers the machine may not have yet
}

// NewGate returns the Gate for a group and its machine.
func NewGate(group Group, m *fsm.Machine) *Gate {
	return &Gate{group: group, machine: m, peers: map[logitem.Process]*peer{}, pending: map[*Pass]struct{}{}}
}

// Enter must be called with the items of a proposal, after all of them have arrived at this node. It does not block. It returns nil if the
// items may be proposed without further ado.
func (g *Gate) Enter(items [][]byte) *Pass {
	mayBring := slices.ContainsFunc(items, fsm.MayBringConsumers)
	if !mayBring && !g.hasPeers.Load() {
		return nil
	}
	if !g.machine.HasLevel(fsm.LevelFailover) { // there is no way to dismiss a node for a while
		return nil
	}
	s := g.scan(items, mayBring)
	defer g.release(s)
	brings := len(s.Consumers) > 0 || len(s.Returning) > 0 || s.Opaque
	if !brings && !s.FeedsAny && len(s.Fed) == 0 {
		return nil
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	var needed []*peer
	if len(s.Returning) == 0 { // see Pass.addReturning
		needed = g.peersFedBy(s)
	}
	if !brings && len(needed) == 0 {
		return nil
	}
	p := &Pass{gate: g, consumers: slices.Clone(s.Consumers), returning: s.Returning, opaque: s.Opaque}
	for i := range p.consumers {
		p.consumers[i].Keys = slices.Clone(p.consumers[i].Keys)
		p.own = with(p.own, g.add(p.consumers[i])...)
	}
	if brings {
		g.pending[p] = struct{}{}
	}
	p.ask(with(needed, p.own...))
	return p
}

// scan looks at items. It leaves out the consumers that need not be in the table, and the fed keys while no other node has consumers.
func (g *Gate) scan(items [][]byte, mayBring bool) *fsm.ItemScan {
	s, ok := g.scans.Get().(*fsm.ItemScan)
	if !ok {
		s = new(fsm.ItemScan)
	}
	feedsPeers := g.hasPeers.Load()
	for _, item := range items {
		if mayBring {
			g.machine.ScanConsumers(s, item)
		}
		if feedsPeers {
			g.machine.ScanFedKeys(s, item)
		}
	}
	s.Consumers = slices.DeleteFunc(s.Consumers, g.isHarmless)
	return s
}

func (g *Gate) release(s *fsm.ItemScan) {
	s.Reset()
	g.scans.Put(s)
}

// isHarmless reports whether nothing that a consumer takes can reach another node.
func (g *Gate) isHarmless(c fsm.Consumer) bool {
	return !c.Moves && !g.isOther(c.Host) && !g.isOther(c.Issuer)
}

func (g *Gate) isOther(p logitem.Process) bool { return p.Node != "" && p != g.group.Self() }

// add puts a consumer into the table, and returns its peers. The caller holds the mutex.
func (g *Gate) add(c fsm.Consumer) (peers []*peer) {
	for _, process := range []logitem.Process{c.Host, c.Issuer} {
		if g.isOther(process) {
			peers = with(peers, g.peer(process))
		}
	}
	g.table.add(c, peers)
	return peers
}

// load puts the consumers that the machine has into the table, including those of the returning processes.
func (g *Gate) load(returning []logitem.Process) {
	consumers := slices.DeleteFunc(g.machine.Consumers(returning), g.isHarmless)
	for some := range slices.Chunk(consumers, loadBatch) {
		g.mu.Lock()
		for _, c := range some {
			for _, p := range g.add(c) {
				p.dismissed = false
				p.loads++
			}
		}
		g.mu.Unlock()
	}
}

// loadBatch is the number of consumers after which load lets proposals look at the table.
const loadBatch = 256

// peersFedBy returns the peers whose consumers may get something from the scanned items. The caller holds the mutex.
func (g *Gate) peersFedBy(s *fsm.ItemScan) (peers []*peer) {
	if s.FeedsAny {
		return g.servedPeers()
	}
	for _, key := range s.Fed {
		for _, r := range [...]row{g.table[string(key)], g.older[string(key)]} {
			if r.moves { // the element may travel on, from key to key
				return g.servedPeers()
			}
			peers = with(peers, r.peers...)
		}
	}
	return slices.DeleteFunc(peers, func(p *peer) bool { return p.dismissed })
}

// servedPeers returns the peers that are not dismissed, in no particular order. The caller holds the mutex.
func (g *Gate) servedPeers() (peers []*peer) {
	for _, p := range g.peers {
		if !p.dismissed {
			peers = append(peers, p)
		}
	}
	return peers
}

// IsInUse reports whether Refresh has anything to do.
func (g *Gate) IsInUse() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.table) > 0 || len(g.peers) > 0
}

// Refresh forgets the consumers that have stopped waiting. Until then they only cause needless questions. Calls must not overlap.
func (g *Gate) Refresh() {
	if !g.beginTable() {
		return
	}
	if !g.group.IsDeposed() {
		g.load(nil)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.older = nil
	for process, p := range g.peers {
		if !p.listed && !p.asking {
			delete(g.peers, process)
		}
	}
	g.hasPeers.Store(len(g.peers) > 0)
}

// beginTable starts a new table with the pending consumers. All others are in the machine by now, or have ended. It returns false instead
// while a node is returning, because the machine would not list that node's consumers.
func (g *Gate) beginTable() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for p := range g.pending {
		if len(p.returning) > 0 {
			return false
		}
	}
	g.older = g.table
	g.table = nil
	for _, p := range g.peers {
		p.listed = false
	}
	for p := range g.pending {
		for _, c := range p.consumers {
			g.add(c)
		}
	}
	return true
}
