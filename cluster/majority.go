package cluster

import "github.com/redraftdb/redraft/cluster/internal/quorum"

type (
	// Voter is a voter of a group. Name identifies it in error messages.
	Voter = quorum.Voter
	// VoterState is what a voter's answer has shown. Only VoterCurrent counts toward a majority.
	VoterState = quorum.VoterState
)

// The states of a voter.
const (
	VoterSilent   = quorum.VoterSilent   // it has not answered, or was not asked
	VoterNoCopy   = quorum.VoterNoCopy   // its process answers, but does not run the group: it is loading its data, or has lost it
	VoterStopping = quorum.VoterStopping // it is shutting down
	VoterBehind   = quorum.VoterBehind   // it does not follow the leader, or lacks entries that the leader had before it was asked
	VoterCurrent  = quorum.VoterCurrent  // it is up, has its data, and has caught up
)

// CheckMajority returns nil if a majority of a group's voters is current, not counting the node excludedID. That node need not be a voter,
// and excludedID may be empty. An empty list of voters means that no leader has answered, which is also an error.
//
// The error has a method Summary() string, which returns its text without the names of nodes.
func CheckMajority(group int, voters []Voter, excludedID string) error {
	return quorum.CheckMajority(group, voters, excludedID)
}
