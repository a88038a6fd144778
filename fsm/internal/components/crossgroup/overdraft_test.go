package crossgroup_test

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/components/crossgroup"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// TestVictimsCanBeEvicted: the leader must not choose keys that its item would skip. It would choose them again and again, while the
// messages that release them wait for the eviction.
func TestVictimsCanBeEvicted(t *testing.T) {
	t.Parallel()
	l, _ := machinetest.TwoGroups(t)
	l.Config("maxmemory-policy", "allkeys-lru")
	l.Says("+OK", "MSET {a}free 1 {a}held 1 {a}read 1 {a}written 1")
	propose := func(head crossgroup.Head, lines ...string) {
		var commands []logitem.Draft
		for _, line := range lines {
			commands = append(commands, logitem.Draft{Args: componenttest.Words(line)})
		}
		draft := crossgroup.DraftPart(nil, head.Append(nil), binary.AppendUvarint(nil, 0), commands)
		l.Expect("+OK", draft.Encode())
	}
	propose(headOf(1), "DEL {a}held")
	propose(crossgroup.Head{ID: headOf(2).ID, Groups: []int{0, 1}, Bundle: true}, "GET {a}read", "GET {a}written", "DEL {a}written")
	var keys []string
	for _, v := range l.M.Choose(new(fsm.Eviction), 0, 1, 1<<20) {
		keys = append(keys, string(v.Key))
	}
	slices.Sort(keys)
	if want := []string{"{a}free", "{a}written"}; !slices.Equal(keys, want) {
		t.Errorf("the victims are %q, want %q", keys, want)
	}
}
