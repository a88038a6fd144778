package quorum

import (
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
)

// VoterState is what a voter's answer has shown. Only VoterCurrent counts for a majority.
type VoterState int

// The states of a voter.
const (
	VoterSilent   VoterState = iota // it has not answered, or was not asked
	VoterNoCopy                     // its process answers, but does not run the group: it is loading its data, or has lost it
	VoterStopping                   // it is shutting down
	VoterBehind                     // it does not follow the leader, or has not applied the log up to the LeaderMark
	VoterCurrent                    // it is up, has its data, and has caught up
)

// String returns the state as the rest of a sentence that begins with the voter's name.
func (s VoterState) String() string {
	switch s {
	case VoterNoCopy:
		return "has not loaded its data"
	case VoterStopping:
		return "is shutting down"
	case VoterBehind:
		return "has not caught up"
	case VoterCurrent:
		return "is up"
	}
	return "does not answer"
}

// Voter is a voter of a group. Name identifies it in error messages.
type Voter struct {
	ID, Name string
	State    VoterState
}

// CheckMajority returns nil if a majority of a group's voters is current, not counting the node excludedID. That node need not be a voter,
// and excludedID may be empty. An empty list of voters means that no leader has answered, which is also an error.
//
// The error has a method Summary() string, which returns its text without the names of nodes.
func CheckMajority(group int, voters []Voter, excludedID string) error {
	subject := event.Subject(group)
	need := len(voters)/2 + 1
	var current int
	var problems []string
	for _, v := range voters {
		switch {
		case v.ID == excludedID:
		case v.State == VoterCurrent:
			current++
		default:
			problems = append(problems, v.Name+" "+v.State.String())
		}
	}
	switch {
	case current >= need:
		return nil
	case len(voters) == 0:
		return &majorityError{summary: subject + " has no leader that answers"}
	case len(voters) == 1 && len(problems) == 0:
		return &majorityError{summary: subject + " has no other voter"}
	case len(problems) == 0:
		return &majorityError{summary: subject + " has only two voters, and needs both"}
	}
	return &majorityError{fmt.Sprintf("%s needs %d of its %d voters, and would have %d", subject, need, len(voters), current), problems}
}

// majorityError is the error of CheckMajority. problems has a sentence for each voter that is not current, except the excluded node.
type majorityError struct {
	summary  string
	problems []string
}

// Error returns the summary and the problems.
func (e *majorityError) Error() string {
	if len(e.problems) == 0 {
		return e.summary
	}
	return e.summary + ": " + strings.Join(e.problems, ", ")
}

// Summary returns the text without the names of nodes.
func (e *majorityError) Summary() string { return e.summary }

// LeaderMark records a leader, its term, and the last index of its log. It is taken before the voters are asked.
type LeaderMark struct {
	ID         string
	Term, Last uint64
}

// stateOf returns the state of the voter id, given the status with which it answered.
// It compares the applied index rather than the last index, because the last entries of a follower's log may come from another leader.
// Also, a node that has lost its directory remains a voter, and answers long before it has applied the log up to the mark.
func (m LeaderMark) stateOf(id string, s *protocol.NodeStatus) VoterState {
	follows := s.Term == m.Term && s.LeaderID == m.ID
	lacksEntries := id != m.ID && s.Applied < m.Last
	switch {
	case s.IsStopping:
		return VoterStopping
	case !follows || lacksEntries:
		return VoterBehind
	}
	return VoterCurrent
}
