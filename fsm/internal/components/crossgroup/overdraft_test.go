package crossgroup_test

import (
	"encoding/binary"
	"fmt"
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

// TestBundleWaitsToBeReadmitted: a bundle that has stored too much waits, even across a restart. It gets OOM if nothing could be evicted.
func TestBundleWaitsToBeReadmitted(t *testing.T) {
	t.Parallel()
	const size = 1_000_000
	l, _ := machinetest.TwoGroups(t)
	l.Config("maxmemory-policy", "allkeys-lru")
	limited := func(item []byte) []byte {
		return fsm.WithLimits(item, fsm.Limits{Data: 1 << 40, Share: 2.5 * size, Overdraft: l.M.Overdraft()}, "")
	}
	wantValues := func(when string, want int64) {
		t.Helper()
		if got := l.DataBytes() / size; got != want {
			t.Fatalf("%s: %d values are stored, want %d", when, got, want)
		}
	}
	var commands []logitem.Draft
	for i := range 10 {
		commands = append(commands, logitem.Draft{Args: componenttest.Words(fmt.Sprintf("SETRANGE {a}%d %d x", i, size))})
	}
	head := crossgroup.Head{ID: headOf(1).ID, Groups: []int{0}, Bundle: true}
	bundle := crossgroup.DraftPart(nil, head.Append(nil), binary.AppendUvarint(nil, 0), commands)
	l.Expect("+OK", limited(bundle.Encode()))
	wantValues("at first", 4)

	overdraft := l.M.Overdraft()
	l.Restart()
	if got := l.M.Overdraft(); got != overdraft || got == 0 {
		t.Errorf("the overdraft is %d after a restart, and was %d", got, overdraft)
	}
	l.Stamp += 5000 // the queue tries the bundle again
	l.Says("+OK", "SET {a}other 1")
	wantValues("after a restart", 4)

	l.Expect("+OK", limited(crossgroup.Readmit()))
	wantValues("after a readmission", 6)

	l.Expect("+OK", l.M.AdmitShort(crossgroup.Readmit(), false))
	wantValues("after a readmission without memory", 6)
	l.Says(":6", "EXISTS {a}0 {a}1 {a}2 {a}3 {a}4 {a}5 {a}6 {a}7 {a}8 {a}9") // the bundle no longer holds them
}
