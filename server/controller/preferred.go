package controller

import (
	"context"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
)

// This file brings the leadership of each group to a member that preferred-leaders names. Such a member asks the leader for an ordinary
// transfer, so a preference never affects an election. The leadership does not flap, because:
//
//  1. All nodes have the same preference, and no node asks a preferred leader to step down. The only exception is a home node that is
//     preferred too, or was sent CLUSTER FAILOVER.
//  2. A node first has to pass a probation, which gets longer if it keeps losing the leadership.
//
// The rules for cluster mode in leadership.go apply here too. In cluster mode, a preferred node therefore waits for RAFT SPREAD before it
// asks to lead a group with slots, and a preferred node that wins an election may still be only an interim leader.

// isPreferred reports whether the operator prefers a node as a leader, and the node is meant to stay in the group.
func (c *Controller) isPreferred(m *clustermap.Map, g *clustermap.Group, id string) bool {
	stays := g.Number == 0 || slices.Contains(g.Members, id)
	return stays && !m.Role(id).Draining && c.Root.IsPreferredLeader(id)
}

// yieldsTo reports whether this node leaves a group to a preferred leader, whatever their ranks are. It yields to an interim leader only
// during RAFT SPREAD, when the preferred node would take the group back at once.
func (hc *hostedCopy) yieldsTo(m *clustermap.Map, g *clustermap.Group, v View) bool {
	if Interim(m, g, v.Leader, v.Term) && !m.Balancing {
		return false
	}
	failsOver := g.Home == hc.NodeID && within(hc.homeClaimed.Load(), homeClaimTime)
	return hc.isPreferred(m, g, v.Leader) && !hc.isPreferred(m, g, hc.NodeID) && !failsOver
}

// mayReplaceLeader reports whether this node is preferred and able to lead a group, and the present leader is not preferred.
func (c *Controller) mayReplaceLeader(m *clustermap.Map, g *clustermap.Group, v View) bool {
	able := c.Ready() && v.member(c.NodeID).Voter && !v.DiskFull
	return able && v.Leader != "" && c.isPreferred(m, g, c.NodeID) && !c.isPreferred(m, g, v.Leader)
}

// claimAsPreferred asks for the leadership of a data group of which this node is a preferred member, but not the home node.
func (hc *hostedCopy) claimAsPreferred(ctx context.Context, m *clustermap.Map, g *clustermap.Group) error {
	v := hc.View(hc.number)
	if !hc.mayReplaceLeader(m, g, v) {
		hc.probation.interrupt()
		return nil
	}
	// An operator is waiting for a rebalance, and a replica has to replace an interim leader before clients learn of the election.
	urgent := m.Balancing || (rank(m, g, hc.NodeID) == replicaRank && Interim(m, g, v.Leader, v.Term))
	hc.claims.hurry(urgent)
	if urgent {
		if !hc.claims.due(time.Now()) {
			return nil
		}
		return hc.claim(ctx, v.Term)
	}
	if !hc.passesProbation(ctx, &hc.probation, hc.number, v.Term) {
		return nil
	}
	if !g.Slots.IsEmpty() && hc.inClusterMode(ctx) {
		hc.noteDeclined()
		return nil
	}
	hc.probation.claimed(time.Now())
	hc.log.Info(asksAsPreferred, "leader", hc.Name(v.Leader))
	return hc.claim(ctx, v.Term)
}

const asksAsPreferred = "this node asks for the leadership, because preferred-leaders names it"

// claimRoot asks for the leadership of group 0, if this node should have it.
func (h *host) claimRoot(ctx context.Context) error {
	m, v := h.Map(), h.View(0)
	root := m.Group(0)
	if !h.mayReplaceLeader(m, root, v) {
		h.rootProbation.interrupt()
		return nil
	}
	if !h.passesProbation(ctx, &h.rootProbation, 0, v.Term) {
		return nil
	}
	if !root.Slots.IsEmpty() && h.inClusterMode(ctx) {
		return nil
	}
	h.rootProbation.claimed(time.Now())
	h.Log.Info(asksAsPreferred, "leader", h.Name(v.Leader))
	return h.requestTransfer(ctx, 0, v.Term)
}

// passesProbation checks that this node keeps up with the leader of a group, and reports whether it has now done so for long enough.
func (c *Controller) passesProbation(ctx context.Context, p *probation, group int, term uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, keepUpTime)
	defer cancel()
	if c.catchUp(ctx, group) != nil {
		p.interrupt()
		return false
	}
	return p.keptUp(term, time.Now())
}

const (
	// keepUpTime is how long a node on probation may take to apply what the leader has committed.
	keepUpTime = time.Second
	// longestCheckGap is the longest time between two checks of one probation. After a longer gap, the node may have been stalled.
	longestCheckGap = 2*longestPause + keepUpTime

	shortestProbation = 10 * time.Second
	longestProbation  = 5 * time.Minute
)

// A probation measures how long a node has kept up with one leader without a break. The required time doubles with each request for the
// leadership. It is back to shortestProbation when the node has made no request for twice longestProbation.
type probation struct {
	term           uint64
	since, checked time.Time     // the first and the last check; zero if no probation is running
	extension      time.Duration // what earlier requests add to shortestProbation
	claimedAt      time.Time
}

// interrupt ends the running probation without success.
func (p *probation) interrupt() { p.checked = time.Time{} }

// keptUp records a successful check, and reports whether it completes the probation. The next check then begins a new probation.
func (p *probation) keptUp(term uint64, now time.Time) (passed bool) {
	if term != p.term || now.Sub(p.checked) > longestCheckGap {
		p.term = term
		p.since = now
	}
	p.checked = now
	if now.Sub(p.claimedAt) >= 2*longestProbation {
		p.extension = 0
	}
	if now.Sub(p.since) < shortestProbation+p.extension {
		return false
	}
	p.interrupt()
	return true
}

// claimed records a request for the leadership.
func (p *probation) claimed(now time.Time) {
	p.claimedAt = now
	p.extension = min(2*(shortestProbation+p.extension), longestProbation) - shortestProbation
}
