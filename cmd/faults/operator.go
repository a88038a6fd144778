package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

// operator is the client that keeps slots moving in a spread run. It sends each command once, to a random node. Whether a command succeeds
// does not matter.
type operator struct {
	rnd     *rand.Rand
	nodes   []string // addresses
	dial    node.Dialer
	end     *atomic.Bool
	reshape bool // it also spreads, drains and gathers

	// The others may be read when run has returned.
	notes  []timelineEvent
	moves  int // how often it has seen a busy slot in another group than before
	epoch  int64
	owners map[int]int // the group of each busy slot in the map with that epoch
}

// run sends commands until the end.
func (o *operator) run() {
	o.owners = map[int]int{}
	for reshapeAt := time.Now(); !o.end.Load(); time.Sleep(time.Duration(20+o.rnd.IntN(200)) * time.Millisecond) {
		addr := o.nodes[o.rnd.IntN(len(o.nodes))]
		plan, err := o.ask(addr, "RAFT", "MOVES")
		if err != nil {
			continue
		}
		groups, err := parseGroups(o.ask(addr, "RAFT", "GROUPS"))
		if err != nil {
			continue
		}
		o.countMoves(plan, groups)
		switch {
		case o.reshape && time.Now().After(reshapeAt):
			o.send(addr, o.drawShape(plan, groups)...)
			reshapeAt = time.Now().Add(time.Duration(1000+o.rnd.IntN(4000)) * time.Millisecond)
		case textField(plan, "mode") != "spread" || len(groups) < 2:
		case o.rnd.IntN(100) < 4:
			o.send(addr, "RAFT", "CANCELMOVE", o.drawSlots())
		case len(textsField(plan, "moves")) < 4 || o.rnd.IntN(100) < 15:
			o.send(addr, "RAFT", "MOVE", o.drawSlots(), "TO", strconv.Itoa(groups[1+o.rnd.IntN(len(groups)-1)].number))
		}
	}
}

func (o *operator) ask(addr string, words ...string) (any, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 700*time.Millisecond)
	defer cancel()
	conn, err := o.dial.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.Do(words...)
}

// send sends a command, and records it.
func (o *operator) send(addr string, words ...string) {
	at := time.Now()
	_, err := o.ask(addr, words...)
	o.notes = append(o.notes, timelineEvent{at: at, what: fmt.Sprintf("%v at %s: %v", words, addr, err)})
}

// countMoves counts the busy slots that have moved, unless the node's map is older than one that it has seen.
func (o *operator) countMoves(plan any, groups []group) {
	epoch, _ := node.Field(plan, "epoch").(int64)
	if epoch <= o.epoch {
		return
	}
	o.epoch = epoch
	for n := range busyTags {
		slot := slotOf(busyTag(n))
		at := slices.IndexFunc(groups, func(g group) bool { return g.slots.has(slot) })
		if at < 0 {
			continue
		}
		if before, known := o.owners[slot]; known && before != groups[at].number {
			o.moves++
		}
		o.owners[slot] = groups[at].number
	}
}

// drawSlots returns some busy slots, some with static keys, and sometimes a long range.
func (o *operator) drawSlots() string {
	var set slotRanges
	add := func(first, last int) { set = append(set, [2]int{first, last}) }
	for range 1 + o.rnd.IntN(3) {
		slot := slotOf(busyTag(o.rnd.IntN(busyTags)))
		add(slot, slot)
	}
	for range o.rnd.IntN(8) {
		slot := slotOf(staticTag(o.rnd.IntN(staticTags)))
		add(slot, slot)
	}
	if o.rnd.IntN(100) < 15 {
		first := o.rnd.IntN(slotCount)
		add(first, first+o.rnd.IntN(4000))
	}
	return set.String()
}

// drawShape returns a command that changes which groups there are. The previous one may not have been carried out yet.
func (o *operator) drawShape(plan any, groups []group) []string {
	draining, nodes := textsField(plan, "draining"), groups[0].members
	switch chance := o.rnd.IntN(100); {
	case textField(plan, "mode") != "spread" || chance < 10 || len(nodes) == 0:
		return []string{"RAFT", "SPREAD"}
	case chance < 40:
		return []string{"RAFT", "GATHER"}
	case len(draining) > 0 && chance < 85:
		return []string{"RAFT", "UNDRAIN", draining[o.rnd.IntN(len(draining))]}
	}
	return []string{"RAFT", "DRAIN", nodes[o.rnd.IntN(len(nodes))]}
}
