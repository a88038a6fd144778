package fence

import "slices"

// Claim is what a process, the claimant, says about itself in order to count as a member. The JSON is part of the protocol.
type Claim struct {
	// Addr is its cluster address.
	Addr string `json:"addr"`
	// Last is the newest entry that it has, or that a leader has confirmed to it.
	Last Position `json:"last"`
	// Newcomer says that no leader has confirmed Addr yet.
	Newcomer bool `json:"newcomer,omitempty"`
	// Lock identifies its directory; see datadir.Dir.LockID. A newcomer sends it only as evidence for Vacated.
	Lock string `json:"lock,omitempty"`
	// Vacated lists addresses at which the newcomer's own directory has run, and no longer runs. It is empty if the directory may be a copy.
	Vacated []string `json:"vacated,omitempty"`
	// Accepted says that a node without a leader has accepted the newcomer. The newcomer has to say so, because the accepting node forgets it
	// when it restarts.
	Accepted bool `json:"accepted,omitempty"`
	// Former lists all addresses at which the newcomer's directory, or the one that it was copied from, is known to have run. It includes
	// Addr.
	Former []string `json:"former,omitempty"`
}

// MayBeCopy reports whether the claimant is a newcomer whose original may still be running.
func (c *Claim) MayBeCopy() bool { return c.Newcomer && len(c.Vacated) == 0 }

// CheckedAgainst returns the claim without any evidence that cannot be trusted. lastLock is the Lock that the member last ran with, or ""
// if unknown. If the member has since run with another directory, the claimant's directory is treated like a copy.
func (c *Claim) CheckedAgainst(lastLock string) Claim {
	checked := *c
	if c.Lock != "" && lastLock != "" && c.Lock != lastLock {
		checked.Vacated, checked.Accepted = nil, false
	}
	return checked
}

// Position names an entry of the log.
type Position struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// After reports whether a log that ends at p is more up to date than one that ends at q, as Raft defines that.
func (p Position) After(q Position) bool {
	return p.Term > q.Term || (p.Term == q.Term && p.Index > q.Index)
}

// Verdict is the answer to a Claim. The strings are part of the protocol.
type Verdict string

// The verdicts.
const (
	Undecided Verdict = "undecided" // the claimant does not count for now
	Accepted  Verdict = "accepted"  // the claimant counts as the member
	Displaced Verdict = "displaced" // another member has had its address, so the claimant has to become a newcomer
	Duplicate Verdict = "duplicate" // another process is the member, and the claimant has to stop
)

// Incumbent describes what answers at a member's current address when a claimant has a different address.
type Incumbent int

// The states of an incumbent.
const (
	Silent    Incumbent = iota // no process with the member's ID answers
	Alias                      // the address leads to the claimant itself
	Running                    // another process with the ID answers
	Following                  // like Running, and that process has a leader or is the leader
)

// Case is what a node knows when it judges a Claim.
type Case struct {
	Claim Claim

	// Listed is the member's address in the newest membership. It is empty if another member has taken that address.
	Listed string
	// Committed says that the entry with Listed is known to be committed.
	Committed bool
	// Current is the result of Gate.Address, and Incumbent is what answers there.
	Current   string
	Incumbent Incumbent

	// Last is the last entry in the log of this node, and Applied is the last index that it has applied.
	Last    Position
	Applied uint64
	// HasLeader says that this node has a leader, or lost it so recently that an ordinary election may still be under way.
	HasLeader bool
	// LeaderReported says that another node has a leader.
	LeaderReported bool
	// Voters is the number of voters, and Copies is how many of them have made a claim for which MayBeCopy is true.
	Voters, Copies int
}

// Decide returns the verdict.
func (c *Case) Decide() Verdict {
	if c.Claim.Newcomer {
		return c.decideNewcomer()
	}
	return c.decideConfirmed()
}

// decideNewcomer judges a process whose address no leader has confirmed.
func (c *Case) decideNewcomer() Verdict {
	isCurrent := c.Claim.Addr == c.Current && (c.Current != c.Listed || c.Committed)
	switch {
	case c.HasLeader || c.LeaderReported: // only the leader can fence the original
		return Undecided
	case c.incumbentRuns():
		return Duplicate
	case isCurrent || c.acceptanceHolds() || c.hasNoOriginal():
		return Accepted
	case 2*c.Copies >= c.Voters: // the other voters are not a majority, so they could never confirm the move
		return Accepted
	}
	return Undecided
}

// acceptanceHolds reports whether the newcomer was accepted before, and this node knows of no process that has replaced it. The second
// condition is needed because the node that accepted the newcomer may have missed the replacement.
func (c *Case) acceptanceHolds() bool {
	return c.Claim.Accepted && (slices.Contains(c.Claim.Former, c.Listed) || c.listedIsOutdated())
}

// hasNoOriginal reports whether the newcomer is known to be the only process that can count as the member.
func (c *Case) hasNoOriginal() bool {
	if c.Incumbent == Alias || slices.Contains(c.Claim.Vacated, c.Listed) {
		return true
	}
	return len(c.Claim.Vacated) > 0 && c.listedIsOutdated()
}

// listedIsOutdated reports whether the claimant may have had addresses that this node does not know.
func (c *Case) listedIsOutdated() bool { return c.Listed == "" || c.claimantIsAhead() }

// decideConfirmed judges a process whose address a leader has confirmed at some time. That leader may belong to a copy of the cluster.
func (c *Case) decideConfirmed() Verdict {
	if c.Claim.Addr == c.Current || c.Incumbent == Alias {
		return Accepted
	}
	listedElsewhere := c.Listed != "" && c.Listed != c.Claim.Addr
	switch {
	case listedElsewhere && c.Committed && c.Last.After(c.Claim.Last): // a fenced original
		return Duplicate
	case listedElsewhere && c.HasLeader && c.Incumbent == Following: // a member of a copied cluster
		return Duplicate
	case c.incumbentRuns():
		return Undecided
	case c.Listed == "" && !c.claimantIsAhead(): // the membership no longer says which address was the last
		return Displaced
	case !listedElsewhere:
		return Accepted
	case !c.HasLeader && c.claimantIsAhead(): // this node has missed the move
		return Accepted
	}
	return Undecided
}

func (c *Case) incumbentRuns() bool { return c.Incumbent == Running || c.Incumbent == Following }

// claimantIsAhead reports whether the claimant's log can be a continuation of what this node has applied. A copied cluster may have
// reached a later term with fewer entries.
func (c *Case) claimantIsAhead() bool {
	return c.Claim.Last.After(c.Last) && c.Claim.Last.Index > c.Applied
}
