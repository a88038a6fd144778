package fsm

import (
	"bytes"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
)

// TestLevelOfDataGroups: a data group must get a new feature level with the shared state, and keep it through a snapshot and through
// an item that comes late. Slots must move in both directions while two groups have different levels.
func TestLevelOfDataGroups(t *testing.T) {
	t.Parallel()
	root, data := partsLog{newLog(t)}, newCopyLog(t)
	expectLevel := func(m *Machine, want uint64) {
		t.Helper()
		if got, _ := m.FeatureLevels(); got != want {
			t.Fatalf("the data group has level %d, want %d", got, want)
		}
	}
	root.apply(nil, SetLevel(call.LevelGroups))
	data.copyFrom(root)
	late, _ := root.m.SharedItem()
	root.apply(nil, SetLevel(NewestLevel))
	root.says("1", "HSET k field value")
	root.says("1", "HPEXPIREAT k 9999999999999 FIELDS 1 field")
	root.says("1", "PEXPIREAT k 9999999999998")

	for _, way := range [][2]partsLog{{root, data}, {data, root}} {
		moveSlots(way[0], way[1], slotsOf("k"))
		way[1].says("9999999999999", "HPEXPIRETIME k FIELDS 1 field")
		way[1].says("9999999999998", "PEXPIRETIME k")
		expectLevel(data.m, call.LevelGroups)
	}

	data.copyFrom(root)
	data.apply(nil, late)
	expectLevel(data.m, NewestLevel)
	restored := NewDataMachine(1)
	if err := restored.Restore(bytes.NewReader(data.image())); err != nil {
		t.Fatal(err)
	}
	expectLevel(restored, NewestLevel)
	newCopyLog(t).copyFrom(root) // a group that is created later
}
