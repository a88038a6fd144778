package backup

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/slots"
)

func TestLatestCut(t *testing.T) {
	t.Parallel()
	at := func(group int, index uint64) fsm.GroupPosition { // each entry takes a millisecond
		return fsm.GroupPosition{Group: group, Index: index, Clock: int64(index)}
	}
	lost := fsm.GroupPosition{Group: 1, Index: 500, Clock: 40}
	for _, test := range []struct {
		name     string
		receipts []receipt
		want     []uint64
	}{
		{"all messages were sent", []receipt{{at(2, 90), at(1, 100)}, {at(1, 100), at(3, 99)}}, []uint64{100, 100, 100}},
		{"one was not", []receipt{{at(2, 80), at(1, 100)}, {at(2, 90), at(1, 101)}, {at(2, 95), at(1, 102)}}, []uint64{100, 89, 100}},
		{"others follow from it", []receipt{{at(3, 90), at(1, 101)}, {at(2, 70), at(3, 90)}, {at(3, 85), at(2, 75)}}, []uint64{100, 69, 84}},
		{"the sender was recovered", []receipt{{at(2, 50), lost}}, []uint64{100, 100, 100}},
	} {
		var groups []*groupState
		for number := 1; number <= 3; number++ {
			groups = append(groups, &groupState{Group: number, Index: 100, Time: time.UnixMilli(100),
				receipts: receipts{byGroup: map[int][]receipt{}}})
		}
		for _, r := range test.receipts {
			lists := groups[r.entry.Group-1].receipts.byGroup
			lists[r.needs.Group] = append(lists[r.needs.Group], r)
		}
		var got []uint64
		for _, p := range latestCut(groups) {
			got = append(got, p.Index)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: the cut is %v, want %v", test.name, got, test.want)
		}
	}
}

// TestSupersededGroup: group 0 has gathered slots from group 1, whose files end before that.
func TestSupersededGroup(t *testing.T) {
	t.Parallel()
	gathered := receipt{entry: fsm.GroupPosition{Index: 70, Clock: 70}, needs: fsm.GroupPosition{Group: 1, Index: 60, Clock: 60}}
	root := &groupState{Index: 100, Time: time.UnixMilli(100), slots: slots.All(),
		receipts: receipts{byGroup: map[int][]receipt{1: {gathered}}}}
	dropped := &groupState{Group: 1, Index: 50, Time: time.UnixMilli(50), slots: slots.Range(0, 99)}
	all := []*groupState{root, dropped}
	if !dropped.isSuperseded(all) || root.isSuperseded(all) {
		t.Error("group 0 would go back for a group that has nothing to contribute")
	}
	root.slots = slots.Range(1, 16383)
	if dropped.isSuperseded(all) {
		t.Error("a group is left out although only its files have a slot")
	}
}

// moveKey moves the slot of a key to another group. The source must not have made an attempt with that number before.
func moveKey(t *testing.T, at int64, key string, number uint64, source, target *recordedGroup) {
	slot := int(command.Slot([]byte(key)))
	a := fsm.Attempt{From: source.Ownership().Group, To: target.Ownership().Group, Number: number, Slots: slots.Range(slot, slot)}
	source.apply(at, fsm.Leave(a))
	target.apply(at, fsm.Arrive(a))
	sender, err := source.Send(a)
	must(t, err)
	defer sender.Close()
	source.apply(at, fsm.Freeze(a))
	for item, err := sender.Next(1 << 20); item != nil || err != nil; item, err = sender.Next(1 << 20) {
		must(t, err)
		target.apply(at, item)
	}
	source.apply(at, fsm.Give(a, sender.Receipt()))
	target.apply(at, source.Dependency(), fsm.Take(a, source.Ownership().Receipt))
	source.apply(at, fsm.Drop(a))
}

// archiveEmptiedGroup writes the archives of a transaction that sets the key a in group 1, and b in the group heir. Group 1 gives the slot of
// a to the heir at the time 1200, and its files end at 1300. The heir's part is pending from 1100 to 1400. If isLate is set, the heir's part is
// proposed at 1210 instead, and group 1 never gets one.
func archiveEmptiedGroup(t *testing.T, empty *fsm.Machine, heir int, isLate bool) (dir string) {
	groups := []*recordedGroup{{Machine: empty.NewSibling(0)}, {Machine: empty.NewSibling(1)}, {Machine: empty.NewSibling(2)}}
	_, level := empty.FeatureLevels()
	groups[0].apply(1000, fsm.SetLevel(level))
	shared, _ := groups[0].SharedItem()
	groups[1].apply(1000, shared)
	groups[2].apply(1000, shared)
	moveKey(t, 1010, "a", 1, groups[0], groups[1])
	if heir != 0 {
		moveKey(t, 1020, "b", 2, groups[0], groups[heir])
	}

	head := fsm.PartHead{ID: fsm.TransactionID{Serial: 1, Coordinator: 1}, Groups: []int{min(1, heir), max(1, heir)}}
	propose := func(at int64, group int, key string) {
		set := logitem.Draft{Args: bytes.Fields([]byte("SET " + key + " new"))}
		part := fsm.DraftPart(nil, head.Append(nil), []byte{0}, []logitem.Draft{set})
		groups[group].apply(at, part.Encode())
	}
	deliver := func(at int64, from, to int) (trim []byte) {
		item, next := groups[from].Delivery(to, 0, false)
		groups[to].apply(at, item)
		trim, err := fsm.TrimBacklog(fsm.GroupPosition{Group: to, Index: uint64(len(groups[to].entries)), Clock: at}.String(), next)
		must(t, err)
		return trim
	}
	if isLate {
		moveKey(t, 1200, "a", 1, groups[1], groups[heir])
		propose(1210, heir, "b")
		groups[1].apply(1300)
	} else {
		propose(1100, 1, "a")
		propose(1100, heir, "b")
		deliver(1110, heir, 1)
		moveKey(t, 1200, "a", 1, groups[1], groups[heir])
		groups[1].apply(1300, deliver(1400, 1, heir)) // the heir's clock is ahead
	}
	groups[0].apply(2000)
	groups[2].apply(2000)
	return archiveGroups(t, groups...)
}

// TestTransactionWithEmptiedGroup: a transaction is still pending in one group when its other group has lost its slots in a drain or a
// gather. It is restored whole or not at all, without a warning, even if the other group was dropped before the target.
func TestTransactionWithEmptiedGroup(t *testing.T) {
	t.Parallel()
	empty := fsm.New()
	for _, heir := range []int{0, 2} {
		for _, isLate := range []bool{false, true} {
			dir := archiveEmptiedGroup(t, empty, heir, isLate)
			for _, ms := range []int64{1250, 1350, 1450} {
				t.Run(fmt.Sprintf("heir %d, late %t, at %d", heir, isLate, ms), func(t *testing.T) {
					state := rebuildAt(t, empty, dir, Target{Time: time.UnixMilli(ms)})
					must(t, state.Check())
					file := new(bytes.Buffer)
					must(t, state.write(file))
					for _, key := range []string{"a", "b"} {
						record := "\x00\x01" + key + "\x03new" // a string in an RDB file
						if has := bytes.Contains(file.Bytes(), []byte(record)); has == isLate {
							t.Errorf("the key %s exists: %t", key, has)
						}
					}
				})
			}
		}
	}
}
