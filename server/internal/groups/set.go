// Package groups manages this node's copies of Raft groups. A Copy proposes items to its group, refuses items that need a resource the
// group is short of, delivers the group's messages, and looks after its blocked commands. The Set holds all copies, and opens and drops
// them as the controller directs. The package knows nothing about sessions.
package groups

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/controller"
	"github.com/redraftdb/redraft/server/internal/access"
	"github.com/redraftdb/redraft/server/internal/causal"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/push"
)

// Set holds the groups in which sessions may run commands.
type Set struct {
	node *core.Node
	Root *Copy                   // the copy of group 0
	list atomic.Pointer[[]*Copy] // ordered by number; replaced, never modified
	// copies holds the data groups in list, plus those that are still catching up. It is replaced under mu, and never modified.
	copies atomic.Pointer[[]*Copy]
	// formerSources holds the *messageSource of each group that was removed, by number. Its messages may still be in flight.
	formerSources sync.Map

	mu          sync.Mutex     // held while list or copies is replaced; guards changed and relayedUpTo
	changed     chan struct{}  // see MapChanged; nil while nobody waits
	relayedUpTo map[int]uint64 // the highest index passed to NoteRelayed, by group

	// OnCopy is called with each new copy of a data group, before it applies anything. The function that it returns is called when the copy
	// is withdrawn.
	OnCopy func(*Copy) (withdrawn func())
	// OnUsers is called under the lock of a data group's machine when that group has newer users than this node's copy of group 0.
	OnUsers func(earlier, current *fsm.Access)
	// EndDoubted disconnects the clients that wait or listen, if this node doubts their user; see Doubts.
	EndDoubted func()

	Controller    atomic.Pointer[controller.Controller] // set before core.Node.Attach
	forwards      sync.Pool                             // of *Proposal, for HandleForward
	reserveUsed   atomic.Int64                          // bytes; see Copy.useReserve
	moment        atomic.Uint64                         // see Moment
	sharedVersion atomic.Uint64                         // the last version that Share proposed to all data groups, successfully or not
	tally         tally
	pause         writePause

	ownEvents atomic.Pointer[string] // this node's value of notify-keyspace-events
	// Delivered counts the messages that subscribers have received while the cluster is sharded; see AwaitMessages.
	Delivered atomic.Uint64
	lastMap   atomic.Pointer[clustermap.Map] // see endMovedShardChannels
	fetching  fetching

	ownMisses, otherMisses *access.Holdback // see misses.go

	Past       causal.Past // of this node's clients
	sequencer  *causal.Sequencer
	heldBudget *push.Budget // for the messages that sequencer delivers
	heldEntry  uint64       // the index of the last one; guarded by sequencer
}

// NewSet returns a set whose Root has the node's machine. The node must have its context and its tracking table. Sessions use Root only
// after AddGroup.
func NewSet(node *core.Node) *Set {
	s := &Set{node: node, relayedUpTo: map[int]uint64{}}
	s.fetching.init(s)
	s.ownMisses = s.NewHoldback()
	s.otherMisses = s.NewHoldback()
	s.sequencer = s.newSequencer()
	s.Root = s.NewGroup(core.RootGroup, node.Machine)
	return s
}

// NewGroup connects a machine to the server. It must be called before the machine applies anything. Sessions use the group only after
// AddGroup.
func (s *Set) NewGroup(number int, m *fsm.Machine) *Copy {
	g := &Copy{node: s.node, set: s, Number: number, Machine: m}
	g.Uploads = Uploads{g, make(chan struct{}, maxUploaders)}
	g.Reads.copy = g
	g.Capacity.copy = g
	g.Indexes.copy = g
	g.Temporary.copy = g
	g.Ctx, g.cancel = context.WithCancel(s.node.Ctx)
	g.Eviction = g.newEvictor()
	g.Courier = g.newCourier()
	g.waiters.gate = g.newGate()
	g.connectMessages()
	m.SetCommandTable(s.node.Commands.Specs)
	s.serveScripts(g)
	m.Time(func() int64 { return int64(time.Since(s.node.Stats.Started)) },
		func(event string, ns int64) { s.node.Stats.Latencies.Add(event, time.Duration(ns)) })
	m.SetClockLag(g.clockLag)
	m.SetReadTimeout(func(fraction float64) <-chan time.Time {
		return time.After(time.Duration(fraction * float64(s.node.Settings.RequestTimeout())))
	})
	m.LimitReadMemory(s.node.Memory)
	m.OnAway(g.announceReturn)
	m.OnUnawaited(g.endIfOwn)
	m.OnOwnership(g.ownershipChanged)
	m.OnLeftOut(warnLeftOut(s.node.Log))
	if number != core.RootGroup {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.copies.Store(new(append(slices.Clone(s.dataCopies()), g)))
	}
	return g
}

// AddGroup lets sessions run commands in a group. A data group must have caught up with its leader.
func (s *Set) AddGroup(g *Copy) {
	if g.Number != core.RootGroup {
		g.startMessages()
		g.beginTally()
		s.node.Go(g.DeliverMessages)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	g.Acknowledged.Add(s.relayedUpTo[g.Number])
	list := append(slices.Clone(s.HostedGroups()), g)
	slices.SortFunc(list, func(a, b *Copy) int { return a.Number - b.Number })
	s.list.Store(&list)
	s.signalMapChanged()
	s.node.Go(func() {
		g.Eviction.Run(g.Ctx)
		if s.node.Ctx.Err() == nil {
			g.stats() // the tally keeps what the copy has counted
		}
	})
}

// RemoveGroup ends the use of a group, whether it was added or not. Commands that are running in it fail, or are retried elsewhere.
func (s *Set) RemoveGroup(g *Copy) {
	g.Use.Closed.Store(true)
	if s.Hosted(g.Number) == g {
		s.formerSources.Store(g.Number, g.source)
	}
	s.mu.Lock()
	list := slices.DeleteFunc(slices.Clone(s.HostedGroups()), func(other *Copy) bool { return other == g })
	s.list.Store(&list)
	s.copies.Store(new(slices.DeleteFunc(slices.Clone(s.dataCopies()), func(other *Copy) bool { return other == g })))
	s.signalMapChanged()
	s.mu.Unlock()
	g.cancel()
	g.disconnectMessages()
	g.endWaiting(EndLost)
	g.Machine.RefuseTails()
}

// HostedGroups returns the groups that were added, ordered by number. The caller must not change the slice.
func (s *Set) HostedGroups() []*Copy {
	if p := s.list.Load(); p != nil {
		return *p
	}
	return nil
}

// Hosted returns the copy of the group with the given number, or nil if AddGroup has not added it.
func (s *Set) Hosted(number int) *Copy {
	for _, g := range s.HostedGroups() {
		if g.Number == number {
			return g
		}
	}
	return nil
}

// dataCopies returns this node's copies of data groups, including those that have not been added yet. The caller must not change the slice.
func (s *Set) dataCopies() []*Copy {
	if p := s.copies.Load(); p != nil {
		return *p
	}
	return nil
}

// CopyOf is like Hosted, but also finds a copy that has not been added yet.
func (s *Set) CopyOf(number int) *Copy {
	if number == core.RootGroup {
		return s.Root
	}
	for _, g := range s.dataCopies() {
		if g.Number == number {
			return g
		}
	}
	return nil
}

// GroupOf returns the number of the group that owns a slot, or 0 for command.NoSlot. It makes reads of this node's copy wait until the copy
// has the slot's keys, because the copy may still hold keys from before the slot moved away and back.
func (s *Set) GroupOf(m *clustermap.Map, slot int) int {
	if slot < 0 {
		return core.RootGroup
	}
	owner := m.Owner(slot)
	if g := s.Hosted(owner.Number); g != nil && g.Acknowledged.takenAt.Load() < owner.TakenAt {
		g.Acknowledged.Add(owner.TakenAt)
		g.Acknowledged.takenAt.Store(owner.TakenAt)
	}
	return owner.Number
}

// MapChanged returns a channel that is closed when the cluster map changes, or a group is added or removed. To avoid missing a change, call
// it before ClusterMap.
func (s *Set) MapChanged() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}

// MapApplied is called by the machine of group 0 with each new cluster map.
func (s *Set) MapApplied(m *clustermap.Map) {
	s.WakeController()
	s.endMovedShardChannels(m)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.signalMapChanged()
}

// signalMapChanged wakes the goroutines that are waiting on MapChanged. The caller holds mu.
func (s *Set) signalMapChanged() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}
