package groups

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/server/internal/access"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/push"
)

// A read outside the log runs on one node, so the other nodes cannot derive its keymiss events from an entry. They get them through
// core.Node.Misses. A record of that tap is the channel with its length, and then the payload.
//
// These events pass an access.Holdback, because the log does not order them after a change of the users. Those of this node's linearizable
// reads need none, and so usually keep their place among the events of writes.

// ShowsMisses reports whether the reads of this node may cause events for its own subscribers.
func (s *Set) ShowsMisses() bool { return s.Root.publishesMisses.Load() && s.node.Hub.Len() > 0 }

// NoteWeakRead must be called before a read that is not linearizable, if ShowsMisses is true.
func (s *Set) NoteWeakRead() { s.ownMisses.Begin() }

// missObserver returns the observer for the events of such reads, or nil.
func (g *Copy) missObserver(f fsm.EventFilter) fsm.Observer {
	isWanted := func() bool {
		return g.node.Misses.Wanted() || g.node.Hub.Len() > 0 || (!g.set.fetchesMessages() && g.wantsEvents())
	}
	return pubsub.Observer(f, isWanted, g.publishMiss)
}

func (g *Copy) publishMiss(p fsm.Publication) {
	if !g.set.fetchesMessages() { // the leader of a data group passes the message on through the log
		g.publish(p)
		return
	}
	if to := g.set.audience(p, g); g.set.ownMisses.IsBusy() {
		g.set.holdMiss(g.set.ownMisses, to, p)
	} else {
		g.node.Hub.PublishTo(to, p, g.Budget)
	}
	if g.node.Misses.Wanted() {
		g.node.Misses.Emit(append(wire.AppendBytes(nil, p.Channel), p.Message...))
	}
}

// DeliverMiss delivers a record of another node. Clients in cluster mode do not get it, because they subscribe at each node.
func (s *Set) DeliverMiss(record []byte) {
	r := wire.NewReader(record)
	channel := r.Bytes()
	if r.Failed() {
		return
	}
	p := fsm.Publication{Event: true, Channel: channel, Message: record[len(record)-r.Len():]}
	s.holdMiss(s.otherMisses, pubsub.Plain, p)
}

// holdMiss passes a copy of an event to the subscribers, once their rights are confirmed.
func (s *Set) holdMiss(held *access.Holdback, to pubsub.Audience, p fsm.Publication) {
	hub := s.node.Hub
	p.Channel = bytes.Clone(p.Channel)
	p.Message = bytes.Clone(p.Message)
	added := held.Add(len(p.Channel)+len(p.Message), func() {
		hub.PublishTo(to, p, push.NewBudget(func() uint64 { return 0 }))
	})
	if !added && hub.Len() > 0 {
		s.node.Log.Warn("subscribers disconnected: this node has no memory for the keymiss events that wait", "subscriptions", hub.Len())
		hub.DisconnectAll()
	}
}
