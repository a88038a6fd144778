package groups

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/push"
	"github.com/redraftdb/redraft/server/tracking"
)

// This file delivers the messages of each group to the subscribers of this node.
//
// PUBLISH is an entry of group 0, which all nodes apply. A data group has messages too: from SPUBLISH, from PUBLISH in a transaction or a
// script, and from keyspace events. Each member delivers them when it applies the entry. If other nodes have subscribers, the leader also
// passes the messages on through group 0. It does so at most once, so those subscribers may miss messages when the leader fails.

// groupMessages is the state with which a copy delivers messages.
type groupMessages struct {
	Budget  *push.Budget // limits the messages to clients per entry
	tracker *tracking.Tracker
	told    atomic.Uint64 // the messages of entries after this index are delivered
	covered atomic.Uint64 // the value of Set.Delivered at the start of the last successful AwaitMessages
	passing passQueue
	source  *messageSource
}

// connectMessages makes the machine report messages and changed keys. It delivers no messages until TellAfter is called.
func (g *Copy) connectMessages() {
	g.Budget = push.NewBudget(g.Machine.Applying)
	g.tracker = g.node.Tracking.Add(g.Machine, g.Budget)
	g.passing.wake = make(chan struct{}, 1)
	g.source = new(messageSource)
	g.TellAfter(math.MaxUint64)
	g.Machine.Deliver(g.publish)
	g.Machine.Restored(g.restored)
}

// disconnectMessages undoes connectMessages.
func (g *Copy) disconnectMessages() {
	g.TellAfter(math.MaxUint64)
	g.tracker.Remove()
}

// TellAfter starts delivering the messages of the entries after index.
func (g *Copy) TellAfter(index uint64) {
	g.Machine.TellAfter(index)
	g.told.Store(index)
}

// restored disconnects the subscribers after the machine has installed a snapshot, because they have missed the messages of the entries
// that it replaces. The machine calls restored under its lock.
func (g *Copy) restored() {
	hub := g.node.Hub
	if g.Number != core.RootGroup && g.told.Load() == math.MaxUint64 {
		return
	}
	if n := hub.Len(); n > 0 {
		g.node.Log.Warn("subscribers disconnected: this node was sent a snapshot, and does not know the messages in between",
			"subscriptions", n)
	}
	hub.DisconnectAll()
}

// publish delivers a message of an entry. It returns the number of receivers, which includes those on other nodes if p.Counted is set. The
// machine calls publish under its lock.
func (g *Copy) publish(p fsm.Publication) (receivers int) {
	if to := g.audience(p); to != 0 {
		receivers = g.node.Hub.PublishTo(to, p, g.Budget)
	}
	if p.Counted {
		receivers += g.node.Peers.Receivers(p, g.Budget, nil)
	}
	if g.Number != core.RootGroup && g.node.Peers.Any() && g.Leads() {
		g.passOn(p)
	}
	return receivers
}

// audience returns which subscribers of this node get a message of an entry. In cluster mode clients subscribe to the keyspace events of
// every master, so they get only those of the groups that this node leads.
func (g *Copy) audience(p fsm.Publication) (to pubsub.Audience) {
	var delivers bool
	if p.From != 0 {
		delivers = g.set.takesPassed(p)
	} else {
		delivers = g.Number == core.RootGroup || g.source.takesOwn(g.Machine.Applying())
	}
	if delivers {
		to = pubsub.Everyone
	}
	if p.Event && g.node.ClusterMode != nil && g.node.ClusterMap().IsSpread() {
		belongsToOtherMaster := p.From != 0 || (!g.Leads() && g.set.leadsDataGroup())
		if belongsToOtherMaster {
			to &^= pubsub.Clustered
		}
	}
	return to
}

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
	wanted := func() bool { return g.node.Hub.Len() > 0 || (g.Number != core.RootGroup && g.node.Peers.Any()) }
	g.Machine.Observe(func(value string, ok bool) fsm.Observer {
		if !ok {
			value = *g.set.ownEvents.Load()
		}
		f, _ := fsm.ParseEvents(value) // both values have been validated
		return pubsub.Observer(f, wanted, func(p fsm.Publication) { g.publish(p) })
	})
}

// passBytes is how many bytes of messages of a group may wait to be passed on. Further messages are dropped.
const passBytes = 32 << 20

// A passQueue holds the messages that are waiting to be passed on through group 0, each encoded as a log item.
type passQueue struct {
	wake chan struct{} // has a capacity of 1

	mu      sync.Mutex
	items   [][]byte
	bytes   int
	dropped int
}

// passOn queues a message for group 0, if a node that is not among stayingVoters has a subscriber for it. Subscribers in cluster mode do
// not need keyspace events from other nodes. The leader does not know the mode of a subscriber, so it assumes that all nodes have the same
// cluster-enabled and plain-port as it does.
func (g *Copy) passOn(p fsm.Publication) {
	mapped := g.node.ClusterMap().Group(g.Number)
	mode := g.node.ClusterMode
	isLocalEvent := p.Event && mode != nil && !mode.PlainPort
	if mapped == nil || isLocalEvent || g.node.Peers.Receivers(p, g.Budget, stayingVoters(mapped)) == 0 {
		return
	}
	p.From = g.Number
	p.Index = g.Machine.Applying()
	if p.Index == 0 {
		return // an event caused by a read, which concerns only this node
	}
	g.passing.add(fsm.PassOn(p))
}

// add appends an item, or drops it if the queue is full.
func (q *passQueue) add(item []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes >= passBytes {
		q.dropped++
	} else {
		q.items = append(q.items, item)
		q.bytes += len(item)
	}
	select {
	case q.wake <- struct{}{}:
	default:
	}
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

// take removes and returns as many queued items as fit into one proposal. dropped is how many messages were dropped since the last call.
func (q *passQueue) take() (items [][]byte, dropped int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	n, size := 0, 0
	for n < len(q.items) && (n == 0 || size+len(q.items[n]) <= core.BatchBytes) {
		size += len(q.items[n])
		n++
	}
	items, dropped = q.items[:n:n], q.dropped
	q.items = q.items[n:]
	q.bytes -= size
	q.dropped = 0
	if len(q.items) == 0 {
		q.items = nil
	}
	return items, dropped
}

// proposeMessages proposes the items that passQueue.take returned to group 0.
func (g *Copy) proposeMessages(items [][]byte) (err error) {
	ctx, cancel := context.WithTimeout(g.Ctx, g.node.Settings.RequestTimeout()+core.TimeFor(len(items[0])))
	defer cancel()
	if g.node.NeedsParts(len(items[0])) { // such an item is always alone
		_, err = g.set.proposeInParts(ctx, core.RootGroup, items[0])
	} else {
		_, _, err = g.set.ProposeTo(ctx, core.RootGroup, items...)
	}
	return err
}

// passMessagesOn proposes the queued messages to group 0, in order, until the node drops the group.
func (g *Copy) passMessagesOn() {
	for failing := false; ; {
		items, lost := g.passing.take()
		if len(items) > 0 && g.proposeMessages(items) != nil {
			lost += len(items)
		}
		if lost > 0 && !failing {
			g.node.Log.Warn("subscribers at nodes that are not members of a group miss messages: group 0 does not take them in time",
				"group", g.Number, "messages", lost)
		}
		if len(items) > 0 || lost > 0 {
			failing = lost > 0
			continue
		}
		select {
		case <-g.passing.wake:
		case <-g.Ctx.Done():
			return
		}
	}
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
