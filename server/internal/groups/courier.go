package groups

import (
	"context"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/coordinator"
	"github.com/redraftdb/redraft/server/internal/core"
)

// This file connects a copy to the other groups of its transactions.

func (g *Copy) newCourier() *coordinator.Courier {
	courier := coordinator.NewCourier(coordinator.CourierConfig{
		Group:         g.Number,
		Machine:       g.Machine,
		Log:           g.node.Log,
		Map:           g.node.ClusterMap,
		Leads:         g.Leads,
		LeaderChanged: func() <-chan struct{} { return g.node.Cluster().LeaderChanged(g.Number) },
		Propose:       g.set.ProposeTo,
		Go:            g.node.Go,
		AnnounceCommits: func() {
			if c, ok := g.node.Cluster().(core.CommitAnnouncer); ok {
				c.AnnounceCommits(g.Number)
			}
		},
	})
	g.Machine.OnPartNews(courier.Tell)
	return courier
}

// DeliverMessages runs the copy's courier until the copy is dropped. The node must have its cluster.
func (g *Copy) DeliverMessages() { g.Courier.Run(g.Ctx) }

// ClosePart tells the other participants of a transaction, in the background, that its part for the group absent was not accepted and never
// will be. They would otherwise hold their keys until that group has given up waiting for the part.
func (s *Set) ClosePart(id fsm.TransactionID, absent int, participants []int) {
	s.tellGroups(slices.DeleteFunc(slices.Clone(participants), func(group int) bool { return group == absent }), fsm.ClosePart(id, absent))
}

// CancelPop tells the participants of a transaction, in the background, that nobody would receive the element that it pops.
func (s *Set) CancelPop(id fsm.TransactionID, participants []int) {
	s.tellGroups(participants, fsm.CancelPop(id))
}

// tellGroups tries for a while to propose an item that may be applied twice.
func (s *Set) tellGroups(numbers []int, item []byte) {
	const attempts = 3
	for _, group := range numbers {
		s.node.Go(func() {
			ctx, cancel := context.WithTimeout(s.node.Ctx, s.node.Settings.RequestTimeout())
			defer cancel()
			for range attempts {
				if _, _, err := s.ProposeTo(ctx, group, item); err == nil || ctx.Err() != nil {
					return
				}
			}
		})
	}
}

// RunsLocally reports whether this node runs the commands for a group in its own copy at the moment.
func (s *Set) RunsLocally(number int) bool {
	g := s.Hosted(number)
	return g != nil && !g.Use.Closed.Load()
}

// Committed returns an index that a group has committed, as far as this node knows without asking.
func (s *Set) Committed(number int) uint64 {
	if g := s.Hosted(number); g != nil && !g.Use.Closed.Load() {
		index, _ := g.Machine.Applied()
		return index
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.relayedUpTo[number]
}
