package groups

import (
	"bytes"
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/causal"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/push"
)

// This file connects package causal to the cluster.

// OrdersGroups reports whether the cluster is sharded, and its nodes order messages and times across groups.
func (s *Set) OrdersGroups() bool {
	return s.node.ClusterMap().IsSpread() && s.node.Machine.HasLevel(fsm.LevelDefaults)
}

// NoteTime records that a script of this node's clients may have got a time, in µs since the epoch. It ignores a time that no group would
// follow, because that would hide all correct ones.
func (s *Set) NoteTime(micros int64) {
	if micros <= s.Past.Time() || !s.OrdersGroups() {
		return
	}
	if now, known := s.node.LogTime(); !known || micros <= now.Add(time.Second).UnixMicro() {
		s.Past.NoteTime(micros)
	}
}

// HasSubscribers reports whether a client of any node has a subscription.
func (s *Set) HasSubscribers() bool { return s.node.Hub.Len() > 0 || s.node.Peers.Any() }

// PublishesWrites reports whether notify-keyspace-events selects events that a client's write causes.
func (s *Set) PublishesWrites() bool { return s.Root.publishesWrites.Load() }

func selectsWrites(f fsm.EventFilter) bool {
	const withoutWrite = string(fsm.EventExpired) + string(fsm.EventEvicted) + string(fsm.EventMiss)
	return (f.ByKey || f.ByEvent) && strings.Trim(f.Classes, withoutWrite) != ""
}

func (s *Set) newSequencer() *causal.Sequencer {
	s.heldBudget = push.NewBudget(func() uint64 { return s.heldEntry })
	return causal.NewSequencer(causal.Config{Await: s.awaitCause, Go: s.node.Go, Overflow: func() {
		s.node.Log.Warn("subscribers disconnected: this node may have missed messages of a group", "subscriptions", s.node.Hub.Len(),
			"reason", "too many messages of other groups are waiting for them")
		s.node.Hub.DisconnectAll()
	}})
}

// deliver passes a message of a group's entry to this node's subscribers, now or after its causes. index is 0 for the event of a read. It
// returns the number of receivers, if p.Counted is set.
func (s *Set) deliver(group int, index uint64, to pubsub.Audience, p fsm.Publication, budget *push.Budget) (receivers int) {
	hub := s.node.Hub
	p.From = group
	p.Index = index
	emptied := hub.TimesEmptied()
	if hub.Len() == 0 || index == 0 {
		return hub.PublishTo(to, p, budget)
	}
	if s.OrdersGroups() {
		s.Past.NoteEntry(group, index) // a subscriber may react to it
	}
	m := causal.Message{Group: group, Index: index, Causes: p.Causes, Size: len(p.Channel) + len(p.Message)}
	held := s.sequencer.Hold(m, func() (deliver func()) {
		kept := p
		kept.Channel = bytes.Clone(p.Channel)
		kept.Message = bytes.Clone(p.Message)
		return func() {
			if hub.TimesEmptied() != emptied { // later messages may have been dropped since, so a new subscriber would see a gap
				return
			}
			s.heldEntry = index
			hub.PublishTo(to, kept, s.heldBudget)
		}
	})
	switch {
	case !held:
		return hub.PublishTo(to, p, budget)
	case p.Counted:
		return hub.Receivers(to, p, budget)
	}
	return 0
}

// AwaitHeldMessages waits until this node has delivered the messages that are waiting for those of other groups, or until ctx ends.
func (s *Set) AwaitHeldMessages(ctx context.Context) { s.sequencer.Drain(ctx) }

// awaitCause is causal.Config.Await.
func (s *Set) awaitCause(number int, index uint64) (reached uint64) {
	for began := time.Now(); s.node.Ctx.Err() == nil && s.node.Hub.Len() > 0; {
		if delivered := s.deliveredUpTo(number); delivered >= index {
			return delivered
		}
		ctx, cancel := context.WithTimeout(s.node.Ctx, core.StateTimeout)
		err := s.catchUpMessages(ctx, number)
		if err != nil {
			<-ctx.Done()
		}
		cancel()
		m := s.node.ClusterMap()
		isGone := m.IsAbandoned(number) || (m.Group(number) == nil && number <= m.LastGroup)
		switch {
		case err == nil || isGone: // the Fetcher of a group that is gone disconnects the subscribers if they have missed anything
			return s.deliveredUpTo(number)
		case time.Since(began) >= s.patience():
			s.disconnectSubscribers(number, err)
			return index
		}
	}
	return index
}

// deliveredUpTo returns an index up to which this node has passed all messages of a group to deliver.
func (s *Set) deliveredUpTo(number int) (index uint64) {
	if own := s.Hosted(number); own != nil {
		index, _ = own.Machine.Applied()
	}
	if number == core.RootGroup {
		return index
	}
	return s.fetching.sourceOf(number).cursor.Delivered(index)
}

// catchUpMessages waits until this node has passed all messages to deliver that a group had committed before the call.
func (s *Set) catchUpMessages(ctx context.Context, number int) (err error) {
	if own := s.Hosted(number); own != nil {
		err = backlogCopy{own}.WaitCurrent(ctx)
	}
	if number != core.RootGroup {
		s.fetching.sourceOf(number).cursor.CatchUp(ctx)
	}
	return cmp.Or(err, ctx.Err())
}
