package machine_test

import (
	"bytes"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestLevelOfDataGroups: a data group must get a new feature level with the shared state, and keep it through a snapshot and through
// an item that comes late. Slots must move in both directions while two groups have different levels.
func TestLevelOfDataGroups(t *testing.T) {
	t.Parallel()
	root, data := machinetest.NewLog(t), machinetest.NewCopyLog(t)
	expectLevel := func(m *fsm.Machine, want uint64) {
		t.Helper()
		if got, _ := m.FeatureLevels(); got != want {
			t.Fatalf("the data group has level %d, want %d", got, want)
		}
	}
	root.Apply(nil, fsm.SetLevel(call.LevelGroups))
	data.CopySharedFrom(root)
	late, _ := root.M.SharedItem()
	root.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	root.Says("1", "HSET k field value")
	root.Says("1", "HPEXPIREAT k 9999999999999 FIELDS 1 field")
	root.Says("1", "PEXPIREAT k 9999999999998")

	for _, way := range [][2]*machinetest.Log{{root, data}, {data, root}} {
		machinetest.MoveSlots(way[0], way[1], machinetest.SlotsOf("k"))
		way[1].Says("9999999999999", "HPEXPIRETIME k FIELDS 1 field")
		way[1].Says("9999999999998", "PEXPIRETIME k")
		expectLevel(data.M, call.LevelGroups)
	}

	data.CopySharedFrom(root)
	data.Apply(nil, late)
	expectLevel(data.M, fsm.NewestLevel)
	restored := fsm.NewDataMachine(1)
	if err := restored.Restore(bytes.NewReader(data.Image())); err != nil {
		t.Fatal(err)
	}
	expectLevel(restored, fsm.NewestLevel)
	machinetest.NewCopyLog(t).CopySharedFrom(root) // a group that is created later
}
