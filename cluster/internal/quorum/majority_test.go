package quorum

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
)

func TestCheckMajority(t *testing.T) {
	t.Parallel()
	states := map[rune]VoterState{'+': VoterCurrent, '-': VoterSilent, '0': VoterNoCopy, '<': VoterBehind, 'x': VoterStopping}
	for _, test := range []struct{ voters, without, want string }{ // the voters are called a, b, c and so on
		{"+++", "a", ""},
		{"-++", "a", ""},
		{"++-", "z", ""},
		{"+", "z", ""},
		{"++++-", "a", ""},
		{"", "a", "group 2 has no leader that answers"},
		{"+", "a", "group 2 has no other voter"},
		{"++", "a", "group 2 has only two voters, and needs both"},
		{"++-", "a", "group 2 needs 2 of its 3 voters, and would have 1: c does not answer"},
		{"++0", "a", "group 2 needs 2 of its 3 voters, and would have 1: c has not loaded its data"},
		{"+++<", "a", "group 2 needs 3 of its 4 voters, and would have 2: d has not caught up"},
		{"+x-", "z", "group 2 needs 2 of its 3 voters, and would have 1: b is shutting down, c does not answer"},
	} {
		var voters []Voter
		for i, r := range test.voters {
			id := fmt.Sprintf("%c", 'a'+i)
			voters = append(voters, Voter{ID: id, Name: id, State: states[r]})
		}
		got := ""
		if err := CheckMajority(2, voters, test.without); err != nil {
			got = err.Error()
		}
		if got != test.want {
			t.Errorf("%q without %s: got %q, want %q", test.voters, test.without, got, test.want)
		}
	}
}

func TestStateOfVoter(t *testing.T) {
	t.Parallel()
	mark := LeaderMark{ID: "a", Term: 5, Last: 100}
	for _, test := range []struct {
		id     string
		status protocol.NodeStatus
		want   VoterState
	}{
		{"b", protocol.NodeStatus{Term: 5, LeaderID: "a", Applied: 100}, VoterCurrent},
		{"a", protocol.NodeStatus{Term: 5, LeaderID: "a", Applied: 90}, VoterCurrent},
		{"b", protocol.NodeStatus{Term: 5, LeaderID: "a", Applied: 99, LastIndex: 100}, VoterBehind},
		{"b", protocol.NodeStatus{Term: 6, LeaderID: "a", Applied: 200}, VoterBehind},
		{"b", protocol.NodeStatus{Term: 5, Applied: 100}, VoterBehind},
		{"a", protocol.NodeStatus{Term: 5, Applied: 100}, VoterBehind},
		{"b", protocol.NodeStatus{Term: 5, LeaderID: "a", Applied: 100, IsStopping: true}, VoterStopping},
	} {
		status, err := protocol.DecodeStatus(test.status.Encode())
		if got := mark.stateOf(test.id, &status); got != test.want || err != nil {
			t.Errorf("%s with %+v: %v, %v; want: %v", test.id, test.status, got, err, test.want)
		}
	}
}
