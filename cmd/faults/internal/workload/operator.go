package workload

import (
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// operator is the client that keeps slots moving in a sharded run. It sends each command once, to a random node. Whether a command succeeds
// does not matter.
type operator struct {
	*worker
	reshape bool // see Moves.Reshape

	// The following fields may be read after run has returned.
	moves  int // how often it has seen a busy slot in a new group
	epoch  int64
	owners map[int]int // the group that owns each busy slot, in the cluster map with that epoch
}

const operatorTimeout = 700 * time.Millisecond

// run sends commands until the faults are over.
func (o *operator) run() {
	for reshapeAt := time.Now(); o.load.faulty.Err() == nil; o.pause() {
		n := o.anyNode()
		plan, err := n.Ask(operatorTimeout, "RAFT", "MOVES")
		if err != nil {
			continue
		}
		groups, err := testbed.ParseGroups(n.Ask(operatorTimeout, "RAFT", "GROUPS"))
		if err != nil {
			continue
		}
		if o.load.faulty.Err() != nil {
			return
		}
		o.countMoves(plan, groups)
		switch {
		case o.reshape && time.Now().After(reshapeAt):
			o.send(n, o.drawShape(plan, groups)...)
			reshapeAt = time.Now().Add(time.Duration(1000+o.rnd.IntN(4000)) * time.Millisecond)
		case testbed.TextField(plan, "mode") != "spread" || len(groups) < 2: // nothing can move yet
		case o.rnd.IntN(100) < 4:
			o.send(n, "RAFT", "CANCELMOVE", o.drawSlots())
		case len(testbed.TextsField(plan, "moves")) < 4 || o.rnd.IntN(100) < 15:
			o.send(n, "RAFT", "MOVE", o.drawSlots(), "TO", strconv.Itoa(groups[1+o.rnd.IntN(len(groups)-1)].Number))
		}
	}
}

func (o *operator) pause() {
	o.sleep(time.Duration(20+o.rnd.IntN(200*min(o.load.Pace, 4))) * time.Millisecond)
}

// send sends a command, and records it in the cluster's journal.
func (o *operator) send(n *testbed.Node, words ...string) {
	_, err := n.Ask(operatorTimeout, words...)
	o.load.cluster.Journal.Note("%v at %s: %v", words, n.ID, err)
}

// countMoves counts the busy slots that have moved, unless the node's map is older than a map seen earlier.
func (o *operator) countMoves(plan any, groups []testbed.Group) {
	epoch, _ := node.Field(plan, "epoch").(int64)
	if epoch <= o.epoch {
		return
	}
	o.epoch = epoch
	for n := range testbed.BusyTags {
		slot := testbed.SlotOf(testbed.BusyTag(n))
		at := slices.IndexFunc(groups, func(g testbed.Group) bool { return g.Slots.Has(slot) })
		if at < 0 {
			continue
		}
		if before, known := o.owners[slot]; known && before != groups[at].Number {
			o.moves++
		}
		o.owners[slot] = groups[at].Number
	}
}

// drawSlots returns a random set of slots: a few busy slots, up to seven slots with static keys, and sometimes a long range.
func (o *operator) drawSlots() string {
	var set testbed.SlotRanges
	add := func(first, last int) { set = append(set, [2]int{first, last}) }
	for range 1 + o.rnd.IntN(3) {
		slot := testbed.SlotOf(testbed.BusyTag(o.rnd.IntN(testbed.BusyTags)))
		add(slot, slot)
	}
	for range o.rnd.IntN(8) {
		slot := testbed.SlotOf(testbed.StaticTag(o.rnd.IntN(testbed.StaticTags)))
		add(slot, slot)
	}
	if o.rnd.IntN(100) < 15 {
		first := o.rnd.IntN(testbed.SlotCount)
		add(first, first+o.rnd.IntN(4000))
	}
	return set.String()
}

// drawShape returns a random command that changes the set of groups. The previous such command may not have been carried out yet.
func (o *operator) drawShape(plan any, groups []testbed.Group) []string {
	draining := testbed.TextsField(plan, "draining")
	nodes := groups[0].Members
	chance := o.rnd.IntN(100)
	switch {
	case testbed.TextField(plan, "mode") != "spread" || chance < 10 || len(nodes) == 0:
		return []string{"RAFT", "SPREAD"}
	case chance < 40:
		return []string{"RAFT", "GATHER"}
	case len(draining) > 0 && chance < 85:
		return []string{"RAFT", "UNDRAIN", draining[o.rnd.IntN(len(draining))]}
	}
	return []string{"RAFT", "DRAIN", nodes[o.rnd.IntN(len(nodes))]}
}
