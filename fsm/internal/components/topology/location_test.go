package topology_test

import (
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

func TestLocation(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.LevelProduction))
	l.Apply(nil, fsm.SetNode("a", "host:1"), fsm.LocateNode("a", "north", "m1"), fsm.SetNode("a", "host:2"))
	l.Apply(nil, fsm.SetNode("b", "host:3"), fsm.ForgetNode("b"), fsm.LocateNode("b", "south", "m2"))
	want := []fsm.NodeAddr{{ID: "a", Addr: "host:2", Zone: "north", Machine: "m1"}}
	if got := l.M.Nodes(); !slices.Equal(got, want) {
		t.Errorf("the node table is %v, want %v", got, want)
	}
	for names, want := range map[string]bool{"": false, "south m2 b": false, "north": true, "x m1": true, "host:2": true, "a": true} {
		l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "preferred-leaders", Value: names}))
		if got := l.M.IsPreferredLeader("a"); got != want {
			t.Errorf("with preferred-leaders %q, IsPreferredLeader returns %t", names, got)
		}
	}
}
