package controller

import (
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/placement"
)

// successorTimeout is how long slots stay in a group without a home node, waiting for a node that may be about to become a voter.
const successorTimeout = 10 * time.Second

// successorWait keeps the slots of a removed node in their group until its replacement can adopt them. With bootstrap-expect, the
// replacement becomes a voter a moment after the removal. Until then the replacement looks like a read-only replica, so without this wait
// the slots would move to other groups.
type successorWait struct {
	since time.Time // zero while there is nothing to wait for
}

// mustWait reports whether moves must wait. nodes are the members of group 0.
func (w *successorWait) mustWait(m *clustermap.Map, nodes []placement.Node, now time.Time) bool {
	homeless := slices.ContainsFunc(m.Groups, func(g clustermap.Group) bool {
		return g.Number != 0 && !g.Slots.IsEmpty() && !slices.ContainsFunc(nodes, func(n placement.Node) bool { return n.ID == g.Home })
	})
	if !homeless || !slices.ContainsFunc(nodes, func(n placement.Node) bool { return n.Up && n.ReadOnlyReplica }) {
		w.since = time.Time{}
		return false
	}
	if w.since.IsZero() {
		w.since = now
	}
	return now.Sub(w.since) < successorTimeout
}
