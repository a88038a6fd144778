package controller

import (
	"context"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
)

// This file decides which member leads a data group. Without cluster mode that is the home node, whenever it is up, unless the operator
// prefers another member (preferred.go).
//
// A Redis Cluster client sends SCAN, FLUSHALL and the like to the masters in its list: the nodes that lead groups with slots. These
// commands get no MOVED. If the cluster gains a master while those in the list stay masters, the client misses keys and cannot notice. So
// in cluster mode only an operator adds a master:
//
//  1. A node asks to lead a group with slots only during RAFT SPREAD, or after CLUSTER FAILOVER (requestLeadership).
//  2. A node that is not a master and wins an election passes the group on to a member that is a master, if there is one (passToMaster).
//  3. In a group that has replicas from CLUSTER REPLICATE, one of those replicas or the home node replaces a failed master, as in Redis. It
//     does so before clients learn of the election (Interim).
//
// Package server does the rest: SCAN, FLUSHALL and the like wait for step 2 (MayPass). A former master scans all slots, and refuses to
// count or flush keys.

// Ranks say which member should lead a group. While the home node is down, a node that was sent CLUSTER REPLICATE takes its place, as in
// Redis Cluster. Other members rank lowest, because they usually already lead a group of their own.
const (
	otherRank = iota
	replicaRank
	homeRank
)

func rank(m *clustermap.Map, g *clustermap.Group, id string) int {
	role := m.Role(id)
	switch {
	case id == g.Home:
		return homeRank
	case role.ReplicaOf == g.Number && !role.Draining && slices.Contains(g.Members, id):
		return replicaRank
	}
	return otherRank
}

// requestLeadership asks a lower-ranked leader to transfer the leadership to this node. The request has to come from this node, because
// only this node knows whether it is ready for clients.
func (hc *hostedCopy) requestLeadership(ctx context.Context, m *clustermap.Map, g *clustermap.Group) error {
	v := hc.View(hc.number)
	outranks := v.Leader != "" && rank(m, g, hc.NodeID) > rank(m, g, v.Leader) && !hc.yieldsTo(m, g, v)
	asked := hc.asked(m, g)
	interim := Interim(m, g, v.Leader, v.Term)
	hc.claims.hurry(asked || interim)
	if !outranks || !v.member(hc.NodeID).Voter || v.DiskFull || !hc.claims.due(time.Now()) {
		return nil
	}
	if !asked && !interim && !g.Slots.IsEmpty() && hc.inClusterMode(ctx) {
		hc.claims.made(time.Now()) // back off here too, so that inClusterMode does not query the other nodes in every round
		hc.noteDeclined()
		return nil
	}
	return hc.claim(ctx, v.Term)
}

// noteDeclined logs that cluster mode keeps this node from asking for the leadership, once until it next leads the group.
func (hc *hostedCopy) noteDeclined() {
	if !hc.election.declined {
		hc.election.declined = true
		hc.log.Info("this node leaves a group to its present leader, because of cluster mode: RAFT SPREAD balances the leaders again")
	}
}

// claim asks the leader of a term to transfer the leadership to this node.
func (hc *hostedCopy) claim(ctx context.Context, term uint64) error {
	if err := hc.catchUp(ctx, hc.number); err != nil { // catch up first, or writes would wait for that during the transfer
		return err
	}
	hc.claims.made(time.Now())
	hc.election.claimedIn = term
	return hc.requestTransfer(ctx, hc.number, term)
}

func (c *Controller) requestTransfer(ctx context.Context, group int, term uint64) error {
	return withStepTimeout(ctx, func(ctx context.Context) error { return c.Cluster.RequestTransfer(ctx, group, term, c.NodeID) })
}

func (c *Controller) inClusterMode(ctx context.Context) bool {
	return c.ClusterMode != nil && c.ClusterMode(ctx)
}

// homeClaimTime is how long a call of ClaimHome has an effect.
const homeClaimTime = 2 * longestPause

// ClaimHome makes this node ask for the leadership of its home group, even in cluster mode. The caller repeats it until the node leads.
func (c *Controller) ClaimHome() {
	previous := c.homeClaimed.Swap(new(time.Now()))
	if !within(previous, homeClaimTime) {
		c.Wake()
	}
}

// asked reports whether an operator wants this node to lead a group.
func (hc *hostedCopy) asked(m *clustermap.Map, g *clustermap.Group) bool {
	return g.Home == hc.NodeID && (m.Balancing || within(hc.homeClaimed.Load(), homeClaimTime))
}

// within reports whether t is set and less than d ago.
func within(t *time.Time, d time.Duration) bool { return t != nil && time.Since(*t) < d }

// hasReplicas reports whether CLUSTER REPLICATE has assigned a node to a group.
func hasReplicas(m *clustermap.Map, g *clustermap.Group) bool {
	return slices.ContainsFunc(g.Members, func(id string) bool { return rank(m, g, id) == replicaRank })
}

// Interim reports whether the leader of a term may be about to pass a group on to its home node or a replica. That is the case if the
// leader has the lowest rank, and either the group has replicas or an operator is draining its previous leader. Clients should not learn of
// such a leader. This state ends when the leader reports to the map, which it does after successorTime at the latest.
func Interim(m *clustermap.Map, g *clustermap.Group, leader string, term uint64) bool {
	inherited := m.Role(g.Status.Leader).Draining && g.Home != "" && !m.Role(g.Home).Draining
	hasSuccessor := hasReplicas(m, g) || inherited
	return term > g.Status.Term && hasSuccessor && rank(m, g, leader) == otherRank
}

// An election describes the last election that this node won in a group, and what the node has done about the leadership since.
type election struct {
	term      uint64
	at        time.Time
	pass      bool   // the group should be passed on to a master
	claimedIn uint64 // the term in which this node last asked for the leadership
	declined  bool   // this node has logged that it is not asking for the leadership
}

const (
	// successorTime is how long an interim leader waits for the home node or a replica to ask for the leadership.
	successorTime = time.Second
	// passPause is how long an election winner waits before it passes the group on, multiplied by its position (from 1) among the members,
	// sorted by ID. By then the map shows the other elections that the same failure caused.
	passPause = 500 * time.Millisecond
	// newMasterTime is how long a node counts as a new master, and tries to pass its groups on.
	newMasterTime = 10 * time.Second
)

// A promotion is an election that made a node a master: the node won a group with slots, and led no such group before.
type promotion struct {
	at             time.Time
	previousLeader string // the group's previous leader
}

// isRecent reports whether the node is a new master. p may be nil.
func (p *promotion) isRecent() bool { return p != nil && time.Since(p.at) < newMasterTime }

// noteElection records an election that this node has just won, and decides whether to pass the group on. The leader calls it in each
// round, before it reports the group's status.
func (hc *hostedCopy) noteElection(g *clustermap.Group) {
	m := hc.Map()
	e := &hc.election
	term := hc.View(hc.number).Term
	if term == e.term {
		return
	}
	e.term = term
	e.at = time.Now()
	e.pass = false
	e.declined = false
	claimed := e.claimedIn != 0 && term == e.claimedIn+1
	isSuccessor := hasReplicas(m, g) && rank(m, g, hc.NodeID) > otherRank
	wanted := claimed || hc.asked(m, g) || m.Role(g.Status.Leader).Draining || isSuccessor
	p := hc.promotion.Load()
	lastLeader := g.Status.Leader
	switch {
	case g.Slots.IsEmpty():
	case wanted:
		hc.promotion.Store(nil)
	case !hc.isMaster(m, hc.NodeID):
		hc.promotion.Store(&promotion{at: e.at, previousLeader: lastLeader})
		e.pass = true
	case p.isRecent() && lastLeader != p.previousLeader && lastLeader < hc.NodeID:
		// Another new master has passed the group on. The node with the higher ID remains a master, because otherwise the two would keep
		// swapping groups.
		hc.promotion.Store(nil)
	default:
		e.pass = p.isRecent()
	}
}

// isMaster reports whether a node leads a group with slots, as far as the map knows.
func (c *Controller) isMaster(m *clustermap.Map, id string) bool {
	return slices.ContainsFunc(m.Groups, func(g clustermap.Group) bool {
		if g.Slots.IsEmpty() {
			return false
		}
		return g.Status.Leader == id || (g.Number == 0 && c.View(0).Leader == id)
	})
}

// awaitsSuccessor reports whether this node is an interim leader, and a member of a higher rank may still ask for the leadership.
func (hc *hostedCopy) awaitsSuccessor(g *clustermap.Group) bool {
	m := hc.Map()
	if !Interim(m, g, hc.NodeID, hc.election.term) || time.Since(hc.election.at) >= successorTime {
		return false
	}
	v := hc.View(hc.number)
	return slices.ContainsFunc(g.Members, func(id string) bool { return rank(m, g, id) > otherRank && !v.member(id).Down })
}

// passToMaster transfers the leadership to a member that is a master, if an election has made this node a new master in cluster mode.
func (hc *hostedCopy) passToMaster(ctx context.Context, g *clustermap.Group) error {
	m, e := hc.Map(), &hc.election
	e.pass = e.pass && hc.promotion.Load().isRecent() && !m.Balancing
	turn := slices.Index(slices.Sorted(slices.Values(g.Members)), hc.NodeID)
	if !e.pass {
		hc.keptIn.Store(e.term)
		return nil
	}
	wait := time.Until(e.at.Add(time.Duration(1+turn) * passPause))
	if wait > 0 {
		time.AfterFunc(wait, hc.wake.raise)
		return nil
	}
	v := hc.View(hc.number)
	i := slices.IndexFunc(g.Members, func(id string) bool {
		n := v.member(id)
		return !n.DiskFull && hc.isMaster(m, id) && !m.Role(id).Draining && hc.canLead(ctx, n)
	})
	if i >= 0 {
		e.pass = hc.inClusterMode(ctx)
	}
	if i < 0 || !e.pass {
		hc.keptIn.Store(e.term)
		return nil
	}
	hc.log.Info("this node passes a group on to a master, so that the lists of masters that clients have stay complete", "to", hc.Name(g.Members[i]))
	return hc.transferTo(ctx, g.Members[i])
}

// MayPass reports whether this node, which has won an election in a group, may still pass the group on to a master. It also returns true if
// the group is already in a later term.
func (c *Controller) MayPass(group int) bool {
	hc := c.copies.of(group)
	return hc != nil && hc.keptIn.Load() < c.View(group).Term
}

// The pauses between a node's requests for the leadership.
const (
	shortestClaimPause = time.Second
	longestClaimPause  = time.Minute
)

// A claimBackoff spaces out a node's requests for the leadership. The pause doubles with each request, so a node that keeps losing the
// leadership disturbs its group less and less. It is reset when the node still leads longestClaimPause after its last request.
type claimBackoff struct {
	at      time.Time
	pause   time.Duration
	hurried bool
}

// hurry ends the current pause when urgent changes from false to true.
func (c *claimBackoff) hurry(urgent bool) {
	if urgent && !c.hurried {
		c.pause = 0
	}
	c.hurried = urgent
}

func (c *claimBackoff) due(now time.Time) bool { return now.Sub(c.at) >= c.pause }

func (c *claimBackoff) made(now time.Time) {
	c.at = now
	c.pause = min(max(2*c.pause, shortestClaimPause), longestClaimPause)
}

func (c *claimBackoff) leads(now time.Time) {
	if now.Sub(c.at) >= longestClaimPause {
		c.pause = 0
	}
}
