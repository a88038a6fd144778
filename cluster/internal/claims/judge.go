package claims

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
	// leaderlessTimeouts is the number of election timeouts that a node must be without a leader before it accepts a member's new address
	// without a leader's confirmation. An ordinary election is over by then.
	leaderlessTimeouts = 4
	// claimMemory is how long a member counts as a possible copy after it has made such a claim.
	claimMemory = 2 * SearchTimeout
)

// Judge evaluates the claims of processes that say they are members of a group. It gathers the facts, and package fence gives the verdict.
type Judge struct {
	JudgeConfig

	mu             sync.Mutex
	leaderSeen     time.Time            // when this node last had a leader; at first, when it started
	leaderReported bool                 // in the last search, another node had a leader
	copies         map[string]time.Time // by ID: when a possible copy of a member last made a claim
}

// JudgeConfig has what a Judge needs. All fields are required.
type JudgeConfig struct {
	Self            protocol.Self
	State           *raftstate.State
	Stores          *raftstate.Stores
	Progress        *raftstate.Progress
	Members         *roster.Members
	Peers           *roster.Peers
	Names           *roster.Names
	Gate            *fence.Gate
	Claimant        *Claimant
	Locks           *Locks
	Link            *link.Link
	Log             *slog.Logger
	ElectionTimeout time.Duration
}

// NewJudge returns the Judge of a group.
func NewJudge(c JudgeConfig) *Judge {
	return &Judge{JudgeConfig: c, copies: map[string]time.Time{}}
}

// NoteLeader records whether this node has a leader now. Housekeeping calls it regularly.
func (c *Judge) NoteLeader() {
	_, leader := c.State.Leader()
	c.mu.Lock()
	defer c.mu.Unlock()
	if leader != "" || c.leaderSeen.IsZero() {
		c.leaderSeen = time.Now()
		c.leaderReported = false
	}
}

// hadLeaderRecently reports whether this node has a leader, or may just be electing the next one.
func (c *Judge) hadLeaderRecently() bool {
	c.NoteLeader()
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.leaderSeen) < leaderlessTimeouts*c.ElectionTimeout
}

// setLeaderReported records whether another node has a leader.
func (c *Judge) setLeaderReported(reported bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leaderReported = reported
}

// decide decides whether a process counts as the member with the given ID, and updates the gate. It may wait for other nodes.
func (c *Judge) decide(ctx context.Context, id string, claim fence.Claim) fence.Verdict {
	member, ok := c.Members.Find(id)
	if !ok || id == c.Self.ID {
		return fence.Undecided
	}
	if claim.Newcomer && c.Members.CheckRootAddress(id, claim.Addr) != nil {
		return fence.Undecided
	}
	claim = claim.CheckedAgainst(c.Locks.last(id))
	c.noteClaim(id, claim)
	if claim.Newcomer && c.hadLeaderRecently() { // the verdict would be Undecided anyway, so do not wait for ProbeIncumbent
		return fence.Undecided
	}
	current := c.Members.Address(member)
	incumbent := fence.Silent
	if current != claim.Addr {
		peer, _ := peerAt(ctx, c.Link, claim.Addr)
		if peer.ID != id { // the claim has arrived late: its sender is no longer at that address
			return fence.Undecided
		}
		incumbent = c.ProbeIncumbent(ctx, member, claim.Addr)
	}
	facts := c.facts(member)
	facts.Claim, facts.Incumbent = claim, incumbent
	latest, _ := c.Members.Find(id)
	changed := latest != member || facts.Current != current // while this node waited for other nodes
	if changed || ctx.Err() != nil {
		return fence.Undecided
	}
	verdict := facts.Decide()
	if verdict == fence.Accepted && current != claim.Addr {
		c.Log.Info("a member was found at a new address", "node", c.Names.Of(member), "cluster_address", claim.Addr)
		c.Gate.Accept(id, string(member.Address), claim.Addr)
	}
	if verdict == fence.Accepted && !claim.Newcomer {
		c.Locks.record(id, claim.Lock)
	}
	return verdict
}

// judgeEarlierVersion is like decide, for a node whose version makes no claims. Such a node cannot be fenced. It is accepted at a new
// address if this node has no leader, and the old address is silent.
func (c *Judge) judgeEarlierVersion(ctx context.Context, id, addr string) {
	member, ok := c.Members.Find(id)
	if !ok || c.Members.Address(member) == addr {
		return
	}
	c.decide(ctx, id, fence.Claim{Addr: addr, Newcomer: true, Vacated: []string{string(member.Address)}})
}

// noteClaim records whether the process that claims to be a member may be a copy.
func (c *Judge) noteClaim(id string, claim fence.Claim) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if claim.MayBeCopy() {
		c.copies[id] = time.Now()
	} else {
		delete(c.copies, id)
	}
}

// facts returns what this node knows about a member and about itself.
func (c *Judge) facts(member raft.Server) fence.Case {
	facts := fence.Case{Current: c.Members.Address(member), Applied: c.Progress.Index(), HasLeader: c.hadLeaderRecently()}
	facts.Last.Index, facts.Last.Term = c.Stores.LastEntry(c.State.Raft())
	if !roster.IsPlaceholder(member) {
		facts.Listed = string(member.Address)
		facts.Committed = c.Members.IsCommitted(member)
	}
	c.noteClaim(c.Self.ID, c.Claimant.claim())
	c.mu.Lock()
	defer c.mu.Unlock()
	facts.LeaderReported = c.leaderReported
	for _, voter := range c.Members.Voters() {
		facts.Voters++
		if at, ok := c.copies[string(voter.ID)]; ok && time.Since(at) < claimMemory {
			facts.Copies++
		}
	}
	return facts
}

// ProbeIncumbent finds out what answers at a member's current address, when another process claims to be that member. claimed is the
// address of that other process.
func (c *Judge) ProbeIncumbent(ctx context.Context, member raft.Server, claimed string) fence.Incumbent {
	addr := c.Members.Address(member)
	if addr == roster.PlaceholderAddr(member) || seeded.Bug == seeded.CopiedMember {
		return fence.Silent
	}
	peer, _ := peerAt(ctx, c.Link, addr)
	if peer.ID != string(member.ID) {
		return fence.Silent
	}
	if peer.Addr == claimed {
		return fence.Alias
	}
	ctx, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
	defer cancel()
	if status, err := c.Peers.Request(ctx, member); err == nil && status.LeaderID != "" {
		return fence.Following
	}
	return fence.Running
}
