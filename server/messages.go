package server

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/push"
	"github.com/redraftdb/redraft/server/tracking"
)

// This file brings the messages of each group to the subscribers of this node.
//
// PUBLISH is an entry of group 0, which all nodes apply. A data group has messages too: those of SPUBLISH, of PUBLISH in a transaction or a
// script, and keyspace events. Each member delivers them when it applies the entry. If other nodes have subscribers, the leader also passes
// the messages on through group 0. It does so at most once, so those subscribers may miss messages when the leader fails.

// groupMessages is a group's part in delivering messages.
type groupMessages struct {
	budget  *push.Budget // of messages to clients, for each entry
	tracker *tracking.Tracker
	told    atomic.Uint64 // the messages of entries after this index are delivered
	covered atomic.Uint64 // the value of Server.delivered at the start of the last successful awaitMessages
	passing passQueue
	source  *messageSource
}

// connectMessages makes the machine report messages and changed keys. It delivers no message before tellAfter.
func (g *group) connectMessages() {
	g.budget = push.NewBudget(g.machine.Applying)
	g.tracker = g.srv.tracking.Add(g.machine, g.budget)
	g.passing.wake, g.source = make(chan struct{}, 1), new(messageSource)
	g.tellAfter(math.MaxUint64)
	g.machine.Deliver(g.publish)
	g.machine.Restored(g.restored)
}

// disconnectMessages undoes connectMessages.
func (g *group) disconnectMessages() {
	g.tellAfter(math.MaxUint64)
	g.tracker.Remove()
}

// tellAfter delivers the messages of the entries after an index from now on.
func (g *group) tellAfter(index uint64) {
	g.machine.TellAfter(index)
	g.told.Store(index)
}

// restored disconnects the subscribers after the machine has installed a snapshot. The machine calls it under its lock.
func (g *group) restored() {
	hub := g.srv.hub
	if g.number != rootGroup && g.told.Load() == math.MaxUint64 {
		return
	}
	if n := hub.Len(); n > 0 {
		g.srv.log.Warn("subscribers disconnected: this node was sent a snapshot, and does not know the messages in between", "subscriptions", n)
	}
	hub.DisconnectAll()
}

// publish delivers a message of an entry. If the number of receivers is needed, it returns that of all nodes. The machine calls it under
// its lock.
func (g *group) publish(p fsm.Publication) (receivers int) {
	s := g.srv
	if to := g.audience(p); to != 0 {
		receivers = s.hub.PublishTo(to, p, g.budget)
	}
	if p.Counted {
		receivers += s.peers.Receivers(p, g.budget, nil)
	}
	if g.number != rootGroup && s.peers.Any() && g.leads() {
		g.passOn(p)
	}
	return receivers
}

// audience returns which subscribers of this node get a message of an entry. In cluster mode clients subscribe to the keyspace events of
// every master, so they get only those of the groups that this node leads.
func (g *group) audience(p fsm.Publication) (to pubsub.Audience) {
	s := g.srv
	if p.From != 0 && s.takesPassed(p) || p.From == 0 && (g.number == rootGroup || g.source.takesOwn(g.machine.Applying())) {
		to = pubsub.Everyone
	}
	if p.Event && s.clusterMode != nil && s.clusterMap().IsSpread() && (p.From != 0 || !g.leads() && s.leadsDataGroup()) {
		to &^= pubsub.Clustered
	}
	return to
}

// leadsDataGroup reports whether this node leads a group other than group 0.
func (l *groups) leadsDataGroup() bool {
	for _, g := range l.hostedGroups() {
		if g.number != rootGroup && g.leads() {
			return true
		}
	}
	return false
}

// applyEvents sets this node's value of notify-keyspace-events, which is in force until the cluster has one.
func (s *Server) applyEvents(own string) error {
	s.ownEvents.Store(&own)
	s.root.observeEvents()
	for _, g := range s.hostedGroups() {
		g.observeEvents()
	}
	return nil
}

// observeEvents makes the machine report the keyspace events that notify-keyspace-events selects.
func (g *group) observeEvents() {
	s := g.srv
	wanted := func() bool { return s.hub.Len() > 0 || g.number != rootGroup && s.peers.Any() }
	g.machine.Observe(func(value string, ok bool) fsm.Observer {
		if !ok {
			value = *s.ownEvents.Load()
		}
		f, _ := fsm.ParseEvents(value) // both values have been checked
		return pubsub.Observer(f, wanted, func(p fsm.Publication) { g.publish(p) })
	})
}

// passBytes is how many bytes of messages of a group may wait to be passed on. Further ones are dropped.
const passBytes = 32 << 20

// A passQueue has the items of messages that wait to be passed on.
type passQueue struct {
	wake chan struct{} // has a capacity of 1

	mu      sync.Mutex
	items   [][]byte
	bytes   int
	dropped int
}

// passOn queues a message for group 0, if a node that is not among stayingVoters has a subscriber for it. Subscribers in cluster mode
// need no keyspace events of other nodes. The leader does not know the mode of a subscriber, so it assumes that all nodes have the same
// cluster-enabled and plain-port as itself.
func (g *group) passOn(p fsm.Publication) {
	mapped, mode := g.srv.clusterMap().Group(g.number), g.srv.clusterMode
	if mapped == nil || p.Event && mode != nil && !mode.plainPort || g.srv.peers.Receivers(p, g.budget, stayingVoters(mapped)) == 0 {
		return
	}
	if p.From, p.Index = g.number, g.machine.Applying(); p.Index == 0 {
		return // the event of a read, which belongs to this node
	}
	item, q := fsm.PassOn(p), &g.passing
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes+len(item) > passBytes || len(item) > g.srv.settings.maxItem {
		q.dropped++
	} else {
		q.items, q.bytes = append(q.items, item), q.bytes+len(item)
	}
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// stayingVoters returns the voters of a group that are members in the map. The caller must not change the slice.
func stayingVoters(g *clustermap.Group) []string {
	leaves := func(id string) bool { return !slices.Contains(g.Members, id) }
	if !slices.ContainsFunc(g.Status.Voters, leaves) {
		return g.Status.Voters
	}
	return slices.DeleteFunc(slices.Clone(g.Status.Voters), leaves)
}

// take removes the items of a proposal from the queue. dropped is how many messages were dropped since the last call.
func (q *passQueue) take() (items [][]byte, dropped int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	n, size := 0, 0
	for n < len(q.items) && (n == 0 || size+len(q.items[n]) <= batchBytes) {
		n, size = n+1, size+len(q.items[n])
	}
	items, dropped = q.items[:n:n], q.dropped
	if q.items, q.bytes, q.dropped = q.items[n:], q.bytes-size, 0; len(q.items) == 0 {
		q.items = nil
	}
	return items, dropped
}

// passMessagesOn proposes the queued messages to group 0, in their order, until the node gives up the group.
func (g *group) passMessagesOn() {
	for failing := false; ; {
		items, lost := g.passing.take()
		if len(items) > 0 {
			ctx, cancel := context.WithTimeout(g.ctx, g.srv.settings.requestTimeout())
			if _, _, err := g.srv.proposeTo(ctx, rootGroup, items...); err != nil {
				lost += len(items)
			}
			cancel()
		}
		if lost > 0 && !failing {
			g.srv.log.Warn("subscribers at nodes that are not members of a group miss messages: group 0 does not take them in time",
				"group", g.number, "messages", lost)
		}
		if len(items) > 0 || lost > 0 {
			failing = lost > 0
			continue
		}
		select {
		case <-g.passing.wake:
		case <-g.ctx.Done():
			return
		}
	}
}

// coversMessages reports whether awaitMessages has nothing to wait for.
func (g *group) coversMessages() bool { return g.covered.Load() >= g.srv.delivered.Load() }

// awaitMessages waits until this node's copy has everything that was written before the messages that subscribers of this node have got.
// A subscriber that is told of a write then finds it, although the message and the write are in different logs.
func (g *group) awaitMessages(ctx context.Context) error {
	delivered := g.srv.delivered.Load()
	if g.covered.Load() >= delivered {
		return nil
	}
	if err := g.srv.cluster().WaitLinearizable(ctx, g.number, false); err != nil {
		return err
	}
	g.covered.Store(delivered) // if this replaces a higher value, the next read only waits once more
	return nil
}

// endMovedShardChannels ends the subscriptions to the shard channels whose slots have moved to another group. It does so only for
// clients in cluster mode, which then subscribe at the new master. The machine of group 0 calls it under its lock.
func (s *Server) endMovedShardChannels(now *clustermap.Map) {
	before := s.lastMap.Swap(now)
	if s.clusterMode == nil || before == nil || s.hub.Count(pubsub.ShardChannel) == 0 {
		return
	}
	s.done.Go(func() {
		s.hub.EndShardChannels(func(name string) bool {
			slot := int(command.Slot([]byte(name)))
			return before.Owner(slot).Number != now.Owner(slot).Number
		})
	})
}
