package controller

import (
	"context"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
)

// A node that is about to leave a data group first moves its sessions off its copy, and records that in the map. The leader waits for that
// record before it removes the node.

// leaveTimeout is how long a leader waits for a leaving node to vacate its copy, unless the node is down.
const leaveTimeout = 15 * time.Second

// vacate moves the sessions off the copy while this node is not a member of g, and lets them return if the node becomes a member again. It
// reports whether all sessions are off the copy.
func (hc *hostedCopy) vacate(g *clustermap.Group) (done bool) {
	if !slices.Contains(g.Members, hc.NodeID) {
		hc.vacating = true
		return hc.copy.Vacate()
	}
	if hc.vacating {
		hc.vacating = false
		hc.copy.Resume()
	}
	return false
}

// reportVacated tells the map that no session uses the copy.
func (hc *hostedCopy) reportVacated(ctx context.Context, g *clustermap.Group) error {
	if !slices.Contains(g.Leaving, hc.NodeID) || slices.Contains(g.Vacated, hc.NodeID) {
		return nil
	}
	return hc.change(ctx, clustermap.Do(clustermap.Step{Vacated: &clustermap.Left{Group: hc.number, Node: hc.NodeID}}))
}

// A leaveWait tracks how long a leader has waited for a leaving node.
type leaveWait struct {
	node  string
	since time.Time
}

// mayRemove reports whether the leader may remove a node from g now, as far as the clients of that node are concerned.
func (p *leaveWait) mayRemove(g *clustermap.Group, m Member, now time.Time) bool {
	if p.node != m.ID {
		p.node = m.ID
		p.since = now
	}
	return m.Down || !slices.Contains(g.Leaving, m.ID) || slices.Contains(g.Vacated, m.ID) || now.Sub(p.since) >= leaveTimeout
}
