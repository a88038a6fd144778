package observe

import (
	"slices"
	"testing"
)

func TestGroups(t *testing.T) {
	t.Parallel()
	all := []string{"a", "b", "c"}
	led := func(leader string) map[string]string { return map[string]string{"leader": leader} }
	s := &Sample{info: map[string]string{"groups_mode": "spread"}, members: []member{{addr: "a"}, {addr: "b"}, {addr: "c", down: true}},
		groups: []group{
			{number: 0, members: all[:2], voters: all[:2], info: led("a")},
			{number: 2, slots: "0-9,20", members: all, voters: all, info: led("a")},
			{number: 5, slots: "10-19", incoming: "20", members: all, voters: all, info: led("c")},
			{number: 6, members: all, voters: all[:2], info: led("b")},
		}}
	var health []string
	for _, row := range s.Groups().Rows {
		health = append(health, row.Cells[1].Text)
	}
	if want := []string{"up", "1 of 3 down", "no leader", "members change"}; !slices.Equal(health, want) {
		t.Errorf("the health is %q, want %q", health, want)
	}
	if got := s.Status(); got.Tone != Bad {
		t.Errorf("the status is %v although slots have no leader", got)
	}
	want := []SlotRange{{0, 9, 2, 1, false}, {20, 20, 2, 1, false}, {10, 19, 5, 2, false}, {20, 20, 5, 2, true}}
	if got := s.Slots(); !slices.Equal(got, want) {
		t.Errorf("the slots are %v, want %v", got, want)
	}
	if got := new(Sample).Groups(); got.Title != "" {
		t.Errorf("a cluster that is not spread has the table %v", got)
	}
}

// TestMissingCopyIsNotHealthy: all nodes are up, but a group has only two copies.
func TestMissingCopyIsNotHealthy(t *testing.T) {
	t.Parallel()
	all := []string{"a", "b", "c"}
	s := &Sample{members: []member{{addr: "a"}, {addr: "b"}, {addr: "c"}},
		groups: []group{{number: 1, slots: "0-9", members: all, voters: all[:2], info: map[string]string{"leader": "a"}}}}
	if got := s.Status(); got.Tone != Warning {
		t.Errorf("the status is %v", got)
	}
}
