package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/fence"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/link"
)

const (
	// leaderlessTimeouts is for how many election timeouts a node must have had no leader before it accepts a new address by itself.
	// An ordinary election is over by then.
	leaderlessTimeouts = 4
	// claimMemory is how long the claim of a possible copy counts.
	claimMemory = 2 * searchTimeout
)

// claims judges the processes that claim to be members of a group. It gathers the facts, and package fence decides.
type claims struct {
	group *group

	mu             sync.Mutex
	leaderSeen     time.Time            // when this node last had a leader; at first, when it started
	leaderReported bool                 // in the last search, another node had a leader
	copies         map[string]time.Time // by ID: when a possible copy of a member last made a claim
}

func newClaims(g *group) *claims {
	return &claims{group: g, copies: map[string]time.Time{}}
}

// noteLeader records whether this node has a leader now. Housekeeping calls it regularly.
func (c *claims) noteLeader() {
	_, leader := c.group.state.Leader()
	c.mu.Lock()
	defer c.mu.Unlock()
	if leader != "" || c.leaderSeen.IsZero() {
		c.leaderSeen, c.leaderReported = time.Now(), false
	}
}

// hadLeaderRecently reports whether this node has a leader, or may just be electing the next one.
func (c *claims) hadLeaderRecently() bool {
	c.noteLeader()
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.leaderSeen) < leaderlessTimeouts*c.group.options.ElectionTimeout
}

// setLeaderReported records whether another node has a leader.
func (c *claims) setLeaderReported(reported bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leaderReported = reported
}

// judge decides whether a process counts as the member with an ID, and updates the gate. It may wait for other nodes.
func (c *claims) judge(ctx context.Context, id string, claim fence.Claim) fence.Verdict {
	g := c.group
	member, ok := g.members.find(id)
	if !ok || id == g.node.id {
		return fence.Undecided
	}
	if claim.Newcomer && g.checkRootAddress(id, claim.Addr) != nil {
		return fence.Undecided
	}
	claim = claim.CheckedAgainst(g.locks.last(id))
	c.noteClaim(id, claim)
	if claim.Newcomer && c.hadLeaderRecently() { // saves the wait for the incumbent
		return fence.Undecided
	}
	current, incumbent := g.address(member), fence.Silent
	if current != claim.Addr {
		if there, _ := g.node.peerAt(ctx, claim.Addr); there.ID != id { // the claim has arrived late
			return fence.Undecided
		}
		incumbent = g.probeIncumbent(ctx, member, claim.Addr)
	}
	facts := c.facts(member)
	facts.Claim, facts.Incumbent = claim, incumbent
	if now, _ := g.members.find(id); now != member || facts.Current != current || ctx.Err() != nil {
		return fence.Undecided
	}
	verdict := facts.Decide()
	if verdict == fence.Accepted && current != claim.Addr {
		g.log.Info("a member was found at a new address", "node", g.names.of(member), "cluster_address", claim.Addr)
		g.gate.Accept(id, string(member.Address), claim.Addr)
	}
	if verdict == fence.Accepted && !claim.Newcomer {
		g.locks.record(id, claim.Lock)
	}
	return verdict
}

// judgeEarlierVersion is judge for a node whose version makes no claims. Such a node cannot be fenced. It is accepted at a new address if
// this node has no leader, and the old address is silent.
func (c *claims) judgeEarlierVersion(ctx context.Context, id, addr string) {
	g := c.group
	member, ok := g.members.find(id)
	if !ok || g.address(member) == addr {
		return
	}
	c.judge(ctx, id, fence.Claim{Addr: addr, Newcomer: true, Vacated: []string{string(member.Address)}})
}

// noteClaim records whether the process that claims to be a member may be a copy.
func (c *claims) noteClaim(id string, claim fence.Claim) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if claim.MayBeCopy() {
		c.copies[id] = time.Now()
	} else {
		delete(c.copies, id)
	}
}

// facts returns what this node knows about a member and about itself.
func (c *claims) facts(member raft.Server) fence.Case {
	g := c.group
	facts := fence.Case{Current: g.address(member), Applied: g.progress.Index(), HasLeader: c.hadLeaderRecently()}
	facts.Last.Index, facts.Last.Term = g.stores.LastEntry(g.state.Raft())
	if !isPlaceholder(member) {
		facts.Listed = string(member.Address)
		facts.Committed = g.members.isCommitted(member)
	}
	c.noteClaim(g.node.id, g.claimant.claim())
	c.mu.Lock()
	defer c.mu.Unlock()
	facts.LeaderReported = c.leaderReported
	for _, voter := range g.members.voters() {
		facts.Voters++
		if at, ok := c.copies[string(voter.ID)]; ok && time.Since(at) < claimMemory {
			facts.Copies++
		}
	}
	return facts
}

// probeIncumbent finds out what answers at the address of a member, whose place a process wants. claimed is that process's address.
func (g *group) probeIncumbent(ctx context.Context, member raft.Server, claimed string) fence.Incumbent {
	addr := g.address(member)
	if addr == placeholderAddr(member) || seeded.Bug == seeded.CopiedMember {
		return fence.Silent
	}
	there, _ := g.node.peerAt(ctx, addr)
	if there.ID != string(member.ID) {
		return fence.Silent
	}
	if there.Addr == claimed {
		return fence.Alias
	}
	ctx, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
	defer cancel()
	if status, err := g.peers.request(ctx, member); err == nil && status.LeaderID != "" {
		return fence.Following
	}
	return fence.Running
}

// peerAt returns the process that listens at a cluster address. After an error the Peer is zero.
func (n *Node) peerAt(ctx context.Context, addr string) (link.Peer, error) {
	ctx, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
	defer cancel()
	return n.link.PeerAt(ctx, addr)
}
