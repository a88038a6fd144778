package router

import (
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/coordinator"
	"github.com/redraftdb/redraft/server/internal/core"
)

// This file has what a transaction in a sharded cluster needs because of messages. If it subscribes, it gets a part in every group that may
// publish. If it may publish in several groups, one of them does that for all.

// SetMark makes the groups mark the place of a transaction among their messages; see logitem.Arrival.Mark. forEvents says that its
// subscriptions may get keyspace events.
func (c *Call) SetMark(mark uint64, forEvents bool) {
	c.arrival.Mark = mark
	if forEvents {
		c.traits |= getsEvents
	}
}

// subscribes reports whether the call is a transaction that has commands, and needs marks.
func (c *Call) subscribes() bool { return c.arrival.Mark != 0 && len(c.Queue) > 0 }

// publishingGroups returns the groups that may have messages: group 0, and those with slots.
func publishingGroups(m *clustermap.Map) (groups []int) {
	for i := range m.Groups {
		g := &m.Groups[i]
		if g.Number == core.RootGroup || (!g.Slots.IsEmpty() && !m.IsAbandoned(g.Number)) {
			groups = append(groups, g.Number)
		}
	}
	return groups
}

// needsEveryGroup reports whether a call subscribes, and other groups than group 0 may have messages.
func (c *Client) needsEveryGroup(call *Call) bool {
	return call.subscribes() && len(publishingGroups(c.node.ClusterMap())) > 1
}

// orderOfMessages returns fsm.PartHead.Order for each group that needs it.
func (x *crossing) orderOfMessages() map[int]*fsm.PartOrder {
	set := x.client.router.groups
	if !set.OrdersGroups() || !set.HasSubscribers() {
		return nil
	}
	events := set.PublishesWrites()
	var parts []*coordinator.Part
	var groups []int
	for _, part := range x.plan.Parts {
		mayPublish := func(piece coordinator.Piece) bool {
			whole := &x.commands[piece.Command]
			return (events && whole.Info.Writes()) || (!piece.Lends && x.client.ownSignals(whole)&publishes != 0)
		}
		if slices.ContainsFunc(part.Pieces, mayPublish) {
			parts = append(parts, part)
			groups = append(groups, part.Group)
		}
	}
	if len(groups) < 2 {
		return nil
	}
	x.plan.NumberKeys()
	orders := map[int]*fsm.PartOrder{}
	for _, part := range parts {
		order := &fsm.PartOrder{Groups: groups, Events: events}
		for _, piece := range part.Pieces {
			order.Commands = append(order.Commands, piece.Command)
		}
		orders[part.Group] = order
	}
	return orders
}
