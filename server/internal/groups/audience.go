package groups

import "github.com/redraftdb/redraft/fsm"

// A machine holds the messages of a script or transaction back until it has ended. This file answers the machine's questions meanwhile.

// countReceivers returns how many clients on all nodes would get a message. The machine calls it under its lock.
func (g *Copy) countReceivers(p fsm.Publication) (receivers int) {
	return g.node.Hub.Receivers(g.set.audience(p, g), p, g.Budget) + g.node.Peers.Receivers(p, g.Budget, nil)
}

// dropSubscribers disconnects the subscribers, because the machine could not hold their messages. The machine calls it under its lock.
func (g *Copy) dropSubscribers() {
	hub := g.node.Hub
	if n := hub.Len(); n > 0 {
		g.node.Log.Warn("subscribers disconnected: one script or transaction has published too much", "subscriptions", n)
	}
	hub.DisconnectAll()
	if g.backlog != nil { // the nodes that fetch the messages then find a gap
		g.backlog.Suspend()
		g.backlog.Resume(g.Machine.Applying())
	}
}
