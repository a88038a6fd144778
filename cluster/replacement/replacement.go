// Package replacement decides when the leader removes a member that is gone, and when a new member may become a voter. It is for
// clusters whose nodes are started by a program, where nobody sends RAFT REMOVE. N is the minimum number of voters that the cluster should
// have.
//
// The package has no clock and no network. enrollment.Replacer runs on the leader, polls the members every second, and passes the
// result to a Policy.
//
// # The rules
//
//  1. A member is silent while no process with its id answers. A node still answers while it is loading its data or recovering. A new
//     leader measures the silence from zero. A member is gone when it has been silent for the timeout.
//  2. A candidate is a member that has caught up, and asks to become a voter. It is promoted if there are fewer than N voters, or if no
//     voter is silent. Otherwise it waits until the silent voter answers, or is removed.
//  3. A voter that is gone is removed if at least N members are left that are voters, or are candidates that answer.
//  4. A non-voter that is gone is removed if another node has taken its address.
//  5. A standby is a member that is a non-voter only because a sharded cluster limits the number of voters. It counts as a voter in rule 3,
//     both among those that are removed and among those that are left.
//
// The leader removes one member at a time, and only if a majority of the remaining voters answers. The removal is an entry of the
// log. So that majority has every acknowledged write before the removal is committed.
//
// # The schedules that break without the rules
//
// N is 3, and A, B and C are the voters.
//
//   - Without rule 2: C is replaced by D, and B by E. Two of five voters are dead, and the next failure stops the cluster.
//   - Without the timeout of rule 1: C restarts while D is added, and has to fetch all data again. Even if D has taken C's address, that
//     proves nothing, because C may come back with another address.
//   - Without the condition of rule 3: C is switched off for an hour, and removed. When it comes back, A fails before C is a voter again.
//     Had C not been removed, B and C would have been a majority.
//   - If rule 3 needed a candidate: five nodes are scaled down to three. Two of five voters are dead forever.
package replacement

import "time"

// Member is a member as the leader sees it.
type Member struct {
	ID string
	// Voter says that the member is a voter, and Candidate that it has caught up and asks to become a voter.
	Voter, Candidate bool
	// Standby says that it has no vote, but is not a read-only replica either.
	Standby bool
	// Displaced says that another node has taken its address.
	Displaced bool
	// Silence is how long it has not answered. It is 0 if it has answered the last request.
	Silence time.Duration
}

// Policy has the parameters of the rules.
type Policy struct {
	// Voters is N.
	Voters int
	// Timeout is how long a member is silent before it is gone. It must be positive.
	Timeout time.Duration
}

// MayPromote reports whether a candidate may become a voter now.
func (p Policy) MayPromote(members []Member) bool {
	voters, silent := 0, false
	for _, m := range members {
		if m.Voter {
			voters++
			silent = silent || m.Silence > 0
		}
	}
	return voters < p.Voters || !silent
}

// Remove returns the member to remove now. If several qualify, it picks the one that has been silent for longest.
func (p Policy) Remove(members []Member) (gone Member, ok bool) {
	count := 0
	for _, m := range members {
		isReady := m.Candidate && m.Silence == 0
		if m.Voter || m.Standby || isReady {
			count++
		}
	}
	for _, m := range members {
		isSurplus := (m.Voter || m.Standby) && count > p.Voters
		hasLostAddress := !m.Voter && m.Displaced
		allowed := isSurplus || hasLostAddress
		if allowed && m.Silence >= p.Timeout && m.Silence > gone.Silence {
			gone, ok = m, true
		}
	}
	return gone, ok
}
