package groups

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/pubsub/peers"
)

// This file tells a machine about the subscribers, for the messages of scripts and transactions.

// census keeps a group's replicated numbers of subscribers up to date while this node leads the group.
type census struct {
	// needed is set once this node has admitted an item that may use the numbers. Until then, subscriptions cost the log nothing.
	needed atomic.Bool
	tally  *peers.Tally
}

// Preface implements cluster.Options.Preface. It returns the changes of the numbers of subscribers. This node knows of a subscription
// before it is confirmed, and an entry is sent after its commands. So a script counts every subscription that was confirmed before the script
// was sent.
func (s *Set) Preface(number int, continues bool) (item []byte) {
	g := s.Hosted(number)
	if g == nil {
		return nil
	}
	if !continues {
		g.census.tally.StartOver()
	}
	if !g.census.needed.Load() || !g.Machine.HasLevel(fsm.LevelDefaults) {
		return nil
	}
	if changes := g.census.tally.Next(); changes != nil {
		return changes.Item()
	}
	return nil
}

// noteAdmitted must be called before this node proposes an item for which fsm.Machine.NeedsLimit is true.
func (g *Copy) noteAdmitted(item []byte) {
	if !g.census.needed.Load() && g.Machine.MayCountSubscribers(item) {
		g.census.needed.Store(true)
	}
}

// countReceivers returns how many clients on all nodes would get a message. The machine calls it under its lock.
func (g *Copy) countReceivers(p fsm.Publication) (receivers int) {
	return g.node.Hub.Receivers(g.set.audience(p, g), p, g.Budget) + g.node.Peers.Receivers(p, g.Budget, nil)
}

// dropSubscribers disconnects the subscribers, because the machine could not hold their messages, or they were in a group that is lost. The
// machine calls it under its lock.
func (g *Copy) dropSubscribers() {
	hub := g.node.Hub
	if n := hub.Len(); n > 0 {
		g.node.Log.Warn("subscribers disconnected: the messages of a script or transaction are lost", "subscriptions", n)
	}
	hub.DisconnectAll()
	if g.backlog != nil { // the nodes that fetch the messages then find a gap
		g.backlog.Suspend()
		g.backlog.Resume(g.Machine.Applying())
	}
}
