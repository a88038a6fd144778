package controller

import (
	"context"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
)

// A node that is to leave a data group first takes its sessions off its copy, and says so in the map. The leader waits for that.

// leaveTimeout is how long a leader waits for a leaving node that is up to vacate its copy.
const leaveTimeout = 15 * time.Second

// vacate takes the sessions off the copy if this node is not a member of g. It reports whether that is so, and none uses the copy any more.
func (hc *hostedCopy) vacate(g *clustermap.Group) (done bool) {
	was := hc.vacating
	if hc.vacating = !slices.Contains(g.Members, hc.NodeID); hc.vacating {
		return hc.copy.Vacate()
	}
	if was {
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

// A patience is how long a leader has waited for a leaving node.
type patience struct {
	node  string
	since time.Time
}

// mayRemove reports whether the leader may remove a node from g now, as far as the clients of that node are concerned.
func (p *patience) mayRemove(g *clustermap.Group, m Member, now time.Time) bool {
	if p.node != m.ID {
		p.node, p.since = m.ID, now
	}
	return m.Down || !slices.Contains(g.Leaving, m.ID) || slices.Contains(g.Vacated, m.ID) || now.Sub(p.since) >= leaveTimeout
}
