package observe

import (
	"slices"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

func TestGroups(t *testing.T) {
	t.Parallel()
	s := &Sample{info: map[string]string{"raft_node_id": "a"}, cluster: overview.Cluster{Mode: overview.Spread,
		Nodes: []overview.Node{{ID: "a", Addr: "h:1"}},
		Groups: []overview.Group{
			{Number: 0, Health: "up", Leader: "b", Members: []overview.Member{{ID: "a"}}},
			{Number: 2, Health: "up", Leader: "a", Slots: "0-9,20", SlotCount: 11, Members: []overview.Member{{ID: "a", Voter: true}, {ID: "b"}}},
			{Number: 5, Health: "no leader", Slots: "10-19", SlotCount: 10, Incoming: "20", IncomingCount: 1, Keys: overview.Unknown},
		}}}
	expectRows(t, s.Groups().Rows, "0|up|0|0|0|0 B|b|follower|all nodes", "2|up|11|0|0|0 B|h:1|leader|h:1, b (non-voter)",
		"5|no leader|10|1|–|0 B||no copy|")
	want := []SlotRange{{0, 9, 2, 1, false}, {20, 20, 2, 1, false}, {10, 19, 5, 2, false}, {20, 20, 5, 2, true}}
	if got := s.Slots(); !slices.Equal(got, want) {
		t.Errorf("the slots are %v, want %v", got, want)
	}
	s.cluster.Mode = overview.Single
	if s.Groups().Title != "" {
		t.Errorf("a cluster that is not spread has the table %v", s.Groups())
	}
}
