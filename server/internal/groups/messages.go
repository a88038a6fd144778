package groups

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/causal"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/remote"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/push"
	"github.com/redraftdb/redraft/server/tracking"
)

// This file delivers the messages of each group to the subscribers of this node.
//
// PUBLISH is an entry of group 0, which all nodes apply. A data group has messages too: from SPUBLISH, from PUBLISH in a transaction or a
// script, and from keyspace events. Each member delivers them when it applies the entry. The other nodes fetch them from a member
// (fetching.go).

// groupMessages is the state with which a copy delivers messages.
type groupMessages struct {
	Budget  *push.Budget // limits the messages to clients per entry
	tracker *tracking.Tracker
	told    atomic.Uint64 // the messages of entries after this index are delivered
	covered atomic.Uint64 // the value of Set.Delivered at the start of the last successful AwaitMessages
	ledUpTo atomic.Uint64 // see watchLeadership
	contact contact
	census  census
	entry   entryMessages
	backlog *remote.Backlog // nil for group 0
	cursor  *remote.Cursor  // nil until startMessages
	// lastState is the state in which the copy has stopped reporting messages; nil until then.
	lastState atomic.Pointer[remote.State]

	causes          causal.Frontier // of the items so far; guarded by the machine's lock
	causesNow       causal.Causes   // their encoding, which reads may use too
	publishesWrites atomic.Bool     // see Set.PublishesWrites
	publishesMisses atomic.Bool     // see Set.ShowsMisses

	passing passQueue      // passon.go
	source  *messageSource // passon.go
}

// entryMessages records what happens to the messages of a data group's current entry.
type entryMessages struct {
	mu        sync.Mutex // reads cause events too, and run side by side
	index     uint64
	delivered bool // to the subscribers of this node
	kept      bool // for other nodes
}

// connectMessages makes the machine report messages and changed keys. It delivers no messages until TellAfter is called.
func (g *Copy) connectMessages() {
	g.Budget = push.NewBudget(g.Machine.Applying)
	g.tracker = g.node.Tracking.Add(g.Machine, g.Budget)
	g.passing.wake = make(chan struct{}, 1)
	g.source = new(messageSource)
	g.contact.copy = g
	g.census.tally = g.node.Peers.NewTally()
	if g.Number != core.RootGroup {
		g.backlog = remote.NewBacklog(backlogCopy{g})
		g.Machine.ObserveAccess(g.usersChanged)
	}
	g.TellAfter(math.MaxUint64)
	g.Machine.Deliver(g.publish)
	g.Machine.OnCauses(func(causes string) {
		g.causes.Merge(causes)
		g.causesNow = g.causes.Causes()
	})
	g.Machine.SetAudience(fsm.Audience{Count: g.countReceivers, Disconnect: g.dropSubscribers})
	g.Machine.Restored(g.restored)
}

// startMessages makes the copy of a data group deliver and keep the messages of its next entries.
func (g *Copy) startMessages() {
	source := g.set.fetching.sourceOf(g.Number)
	g.cursor = source.cursor
	g.observeEvents()
	g.TellAfter(0) // before the index is read, so that the copy sees every entry after it
	applied, _ := g.Machine.Applied()
	g.told.Store(applied)
	if o := g.Machine.Ownership(); o.Owned.IsEmpty() && o.LastAttempt == 0 {
		applied = 0 // a group that has never had slots has had no messages
	}
	g.backlog.Resume(applied)
	source.backlog.Store(g.backlog)
	g.cursor.AttachCopy(applied, g.node.Hub.Len() == 0 || !g.set.fetchesMessages())
	g.node.Go(g.passMessagesOn)
	if g.node.ClusterMode != nil {
		g.node.Go(g.watchLeadership)
	}
}

// disconnectMessages undoes connectMessages and startMessages.
func (g *Copy) disconnectMessages() {
	started := g.told.Load() != math.MaxUint64
	sealed := g.Machine.Ownership().Sealed
	before, _ := g.Machine.Applied()
	g.TellAfter(math.MaxUint64)
	g.tracker.Remove()
	if !started || g.Number == core.RootGroup {
		return
	}
	after, _ := g.Machine.Applied()
	g.cursor.DetachCopy(before, after)
	g.lastState.Store(&remote.State{Applied: before, Sealed: sealed, Doubtful: true})
}

// TellAfter starts delivering the messages of the entries after index.
func (g *Copy) TellAfter(index uint64) {
	g.Machine.TellAfter(index)
	g.told.Store(index)
}

// restored disconnects the subscribers after the machine has installed a snapshot, because they have missed the messages of the entries
// that it replaces. The access times are gone too. The machine calls restored under its lock.
func (g *Copy) restored() {
	g.renewSoon(slots.All())
	hub := g.node.Hub
	if g.Number != core.RootGroup && g.told.Load() == math.MaxUint64 {
		return
	}
	if n := hub.Len(); n > 0 {
		g.node.Log.Warn("subscribers disconnected: this node was sent a snapshot, and does not know the messages in between",
			"subscriptions", n)
	}
	hub.DisconnectAll()
	if g.Number == core.RootGroup {
		return
	}
	g.cursor.CopyRestored()
	g.backlog.Suspend()
	g.node.Go(func() {
		applied, _ := g.Machine.Applied() // waits until the machine is unlocked
		g.backlog.Resume(applied)
	})
}

// publish delivers a message of an entry. It returns the number of receivers, which includes those on other nodes if p.Counted is set. The
// machine calls publish under its lock.
func (g *Copy) publish(p fsm.Publication) (receivers int) {
	p.Causes = g.causesNow
	var delivers bool
	switch {
	case p.From != 0:
		delivers = !g.set.fetchesMessages() && g.set.takesPassed(p)
	case g.Number == core.RootGroup:
		delivers = true
	default:
		delivers = g.offer(p)
	}
	if delivers {
		receivers = g.set.deliver(g.Number, g.Machine.Applying(), g.set.audience(p, g), p, g.Budget)
	}
	if p.Counted {
		receivers += g.node.Peers.Receivers(p, g.Budget, nil)
	}
	return receivers
}

// offer makes a message of a data group available to the nodes outside the group. It reports whether this node's own subscribers are to get
// the message from this copy.
func (g *Copy) offer(p fsm.Publication) (delivers bool) {
	index := g.Machine.Applying()
	delivers, kept := g.beginMessages(index)
	if !g.set.fetchesMessages() {
		if g.node.Peers.Any() && g.Leads() {
			g.passOn(p)
		}
		delivers = g.source.takesOwn(index)
	}
	if kept {
		p.Index = index
		g.backlog.Add(p)
	}
	return delivers
}

// beginMessages reports whether the messages of a data group's entry are delivered by this copy, and whether they are kept for other nodes.
// It decides that once per entry. It must be called for each entry that has messages, even if nobody wants them. An index of 0 stands for
// a read, whose events concern only this node.
func (g *Copy) beginMessages(index uint64) (delivered, kept bool) {
	if index == 0 {
		return true, false
	}
	e := &g.entry
	e.mu.Lock()
	defer e.mu.Unlock()
	if index != e.index {
		e.index = index
		e.delivered = g.cursor.TakesOwn(index)
		e.kept = g.backlog.Keeps(index, g.set.fetchesMessages() && g.hasOutsideSubscribers())
	}
	return e.delivered, e.kept
}

// hasOutsideSubscribers reports whether a node that is not among the stayingVoters of the group is known to have subscribers.
func (g *Copy) hasOutsideSubscribers() bool {
	if !g.node.Peers.Any() {
		return false
	}
	mapped := g.node.ClusterMap().Group(g.Number)
	return mapped == nil || g.node.Peers.Any(stayingVoters(mapped)...)
}

// stayingVoters returns the voters of a group that are not leaving it: the cluster map still lists them as members. The caller must not
// change the slice.
func stayingVoters(g *clustermap.Group) []string {
	isLeaving := func(id string) bool { return !slices.Contains(g.Members, id) }
	if !slices.ContainsFunc(g.Status.Voters, isLeaving) {
		return g.Status.Voters
	}
	return slices.DeleteFunc(slices.Clone(g.Status.Voters), isLeaving)
}

// audience returns which subscribers of this node get a message. g is this node's copy of the message's group, or nil. In cluster mode
// clients subscribe to the keyspace events of every master, so they get only those of the groups that this node leads.
func (s *Set) audience(p fsm.Publication, g *Copy) pubsub.Audience {
	switch p.Readers {
	case fsm.PlainReaders:
		return pubsub.Plain
	case fsm.ClusteredReaders:
		p.Readers = fsm.AllReaders
		return s.audience(p, g) & pubsub.Clustered
	}
	if !p.Event || s.node.ClusterMode == nil || !s.node.ClusterMap().IsSpread() {
		return pubsub.Everyone
	}
	if g == nil || (p.From != 0 && p.From != g.Number) {
		return pubsub.Plain
	}
	isMaster := g.Leads() || g.mayHaveProposed(cmp.Or(p.Index, g.Machine.Applying()))
	if !isMaster && s.leadsDataGroup() {
		return pubsub.Plain
	}
	return pubsub.Everyone
}

// watchLeadership keeps ledUpTo at the highest index that this node may have proposed as the group's leader, until it drops the copy. A
// leader may apply its last entries after it has stepped down, while its successor has applied them as a follower. Without ledUpTo, neither
// would count as the master of their keyspace events.
func (g *Copy) watchLeadership() {
	for c := g.node.Cluster(); c != nil; {
		changed := c.LeaderChanged(g.Number)
		switch {
		case g.Leads():
			g.ledUpTo.Store(math.MaxUint64)
		case g.ledUpTo.Load() == math.MaxUint64:
			g.ledUpTo.Store(c.Status(g.Number).LastIndex)
		}
		select {
		case <-changed:
		case <-g.Ctx.Done():
			return
		}
	}
}

// mayHaveProposed reports whether this node may have led the group when the entry at index was proposed.
func (g *Copy) mayHaveProposed(index uint64) bool { return index != 0 && index <= g.ledUpTo.Load() }

// leadsDataGroup reports whether this node leads a group other than group 0.
func (s *Set) leadsDataGroup() bool {
	for _, g := range s.HostedGroups() {
		if g.Number != core.RootGroup && g.Leads() {
			return true
		}
	}
	return false
}

// ApplyEvents sets this node's value of notify-keyspace-events, which applies until the cluster has a value.
func (s *Set) ApplyEvents(value string) error {
	s.ownEvents.Store(&value)
	s.Root.observeEvents()
	for _, g := range s.HostedGroups() {
		g.observeEvents()
	}
	return nil
}

// observeEvents makes the machine report the keyspace events that notify-keyspace-events selects.
func (g *Copy) observeEvents() {
	g.Machine.Observe(func(value string, ok bool) fsm.Observer {
		if !ok {
			value = *g.set.ownEvents.Load()
		}
		f, _ := fsm.ParseEvents(value) // both values have been validated
		g.publishesWrites.Store(selectsWrites(f))
		g.publishesMisses.Store(strings.Contains(f.Classes, string(fsm.EventMiss)))
		g.Machine.ObserveReads(g.missObserver(f))
		return pubsub.Observer(f, g.wantsEvents, func(p fsm.Publication) {
			p.Readers = g.Machine.EventReaders()
			g.publish(p)
		})
	})
}

// wantsEvents reports whether a subscriber on any node may need the keyspace event that the machine is reporting.
func (g *Copy) wantsEvents() bool {
	hasSubscribers := g.node.Hub.Len() > 0
	if g.Number == core.RootGroup {
		return hasSubscribers
	}
	_, kept := g.beginMessages(g.Machine.Applying())
	return hasSubscribers || kept || (!g.set.fetchesMessages() && g.node.Peers.Any())
}

// CoversMessages reports whether AwaitMessages has nothing to wait for.
func (g *Copy) CoversMessages() bool { return g.covered.Load() >= g.set.Delivered.Load() }

// AwaitMessages waits until this node's copy has every write that preceded any message delivered to this node's subscribers so far. A
// subscriber that is notified of a write can then read it, even though the message and the write are in different logs.
func (g *Copy) AwaitMessages(ctx context.Context) error {
	delivered := g.set.Delivered.Load()
	if g.covered.Load() >= delivered {
		return nil
	}
	if err := g.node.Cluster().WaitLinearizable(ctx, g.Number, false); err != nil {
		return err
	}
	g.covered.Store(delivered) // if this overwrites a higher value, the next read merely waits again
	return nil
}

// endMovedShardChannels ends the subscriptions to the shard channels whose slots have moved to another group. It does so only for
// clients in cluster mode, which then subscribe at the new master. The machine of group 0 calls it under its lock.
func (s *Set) endMovedShardChannels(newMap *clustermap.Map) {
	oldMap := s.lastMap.Swap(newMap)
	if s.node.ClusterMode == nil || oldMap == nil || s.node.Hub.Count(pubsub.ShardChannel) == 0 {
		return
	}
	s.node.Go(func() {
		s.node.Hub.EndShardChannels(func(name string) bool {
			slot := int(command.Slot([]byte(name)))
			return oldMap.Owner(slot).Number != newMap.Owner(slot).Number
		})
	})
}
