package cluster

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/fence"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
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
	claimsConfig

	mu             sync.Mutex
	leaderSeen     time.Time            // when this node last had a leader; at first, when it started
	leaderReported bool                 // in the last search, another node had a leader
	copies         map[string]time.Time // by ID: when a possible copy of a member last made a claim
}

// claimsConfig has what a claims needs. All fields are required.
type claimsConfig struct {
	self            protocol.Self
	state           *raftstate.State
	stores          *raftstate.Stores
	progress        *raftstate.Progress
	members         *roster.Members
	peers           *roster.Peers
	names           *roster.Names
	gate            *fence.Gate
	claimant        *claimant
	locks           *memberLocks
	link            *link.Link
	log             *slog.Logger
	electionTimeout time.Duration
}

// newClaims returns the claims of a group.
func newClaims(c claimsConfig) *claims {
	return &claims{claimsConfig: c, copies: map[string]time.Time{}}
}

// noteLeader records whether this node has a leader now. Housekeeping calls it regularly.
func (c *claims) noteLeader() {
	_, leader := c.state.Leader()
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
	return time.Since(c.leaderSeen) < leaderlessTimeouts*c.electionTimeout
}

// setLeaderReported records whether another node has a leader.
func (c *claims) setLeaderReported(reported bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leaderReported = reported
}

// judge decides whether a process counts as the member with an ID, and updates the gate. It may wait for other nodes.
func (c *claims) judge(ctx context.Context, id string, claim fence.Claim) fence.Verdict {
	member, ok := c.members.Find(id)
	if !ok || id == c.self.ID {
		return fence.Undecided
	}
	if claim.Newcomer && c.members.CheckRootAddress(id, claim.Addr) != nil {
		return fence.Undecided
	}
	claim = claim.CheckedAgainst(c.locks.last(id))
	c.noteClaim(id, claim)
	if claim.Newcomer && c.hadLeaderRecently() { // saves the wait for the incumbent
		return fence.Undecided
	}
	current, incumbent := c.members.Address(member), fence.Silent
	if current != claim.Addr {
		if there, _ := peerAt(ctx, c.link, claim.Addr); there.ID != id { // the claim has arrived late
			return fence.Undecided
		}
		incumbent = c.probeIncumbent(ctx, member, claim.Addr)
	}
	facts := c.facts(member)
	facts.Claim, facts.Incumbent = claim, incumbent
	if now, _ := c.members.Find(id); now != member || facts.Current != current || ctx.Err() != nil {
		return fence.Undecided
	}
	verdict := facts.Decide()
	if verdict == fence.Accepted && current != claim.Addr {
		c.log.Info("a member was found at a new address", "node", c.names.Of(member), "cluster_address", claim.Addr)
		c.gate.Accept(id, string(member.Address), claim.Addr)
	}
	if verdict == fence.Accepted && !claim.Newcomer {
		c.locks.record(id, claim.Lock)
	}
	return verdict
}

// judgeEarlierVersion is judge for a node whose version makes no claims. Such a node cannot be fenced. It is accepted at a new address if
// this node has no leader, and the old address is silent.
func (c *claims) judgeEarlierVersion(ctx context.Context, id, addr string) {
	member, ok := c.members.Find(id)
	if !ok || c.members.Address(member) == addr {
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
	facts := fence.Case{Current: c.members.Address(member), Applied: c.progress.Index(), HasLeader: c.hadLeaderRecently()}
	facts.Last.Index, facts.Last.Term = c.stores.LastEntry(c.state.Raft())
	if !roster.IsPlaceholder(member) {
		facts.Listed = string(member.Address)
		facts.Committed = c.members.IsCommitted(member)
	}
	c.noteClaim(c.self.ID, c.claimant.claim())
	c.mu.Lock()
	defer c.mu.Unlock()
	facts.LeaderReported = c.leaderReported
	for _, voter := range c.members.Voters() {
		facts.Voters++
		if at, ok := c.copies[string(voter.ID)]; ok && time.Since(at) < claimMemory {
			facts.Copies++
		}
	}
	return facts
}

// probeIncumbent finds out what answers at the address of a member, whose place a process wants. claimed is that process's address.
func (c *claims) probeIncumbent(ctx context.Context, member raft.Server, claimed string) fence.Incumbent {
	addr := c.members.Address(member)
	if addr == roster.PlaceholderAddr(member) || seeded.Bug == seeded.CopiedMember {
		return fence.Silent
	}
	there, _ := peerAt(ctx, c.link, addr)
	if there.ID != string(member.ID) {
		return fence.Silent
	}
	if there.Addr == claimed {
		return fence.Alias
	}
	ctx, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
	defer cancel()
	if status, err := c.peers.Request(ctx, member); err == nil && status.LeaderID != "" {
		return fence.Following
	}
	return fence.Running
}
