package inject

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/network"
)

// This file injects faults at the individual steps of a slot move. A mover (package mover) drives the moves out of one group, on that
// group's leader. An attempt is one try at moving a set of slots. A busy slot is a slot whose keys the clients change.

// step is a step of a move.
type step struct {
	name string
	// A rare step has to be provoked: a mover is held before the step that the field after names, and provoke is called with that mover.
	after   string
	provoke func(*Injector, *HeldMover)
}

// steps returns the steps at which faults are injected.
func steps() []step {
	return []step{
		{name: "leave"}, {name: "arrive"}, {name: "copy"}, {name: "freeze"},
		{name: "last", after: "freeze", provoke: (*Injector).writeLargeValue},
		{name: "give"}, {name: "take"}, {name: "moved"}, {name: "drop"},
		{name: "abort", after: "freeze", provoke: (*Injector).cancelMove},
		{name: "cancel-arrival", after: "freeze", provoke: (*Injector).cancelMove},
		{name: "retake", after: "take", provoke: (*Injector).cancelMove},
	}
}

// StepNames returns the names of the steps at which faults are injected, in their order.
func StepNames() (names []string) {
	for _, s := range steps() {
		names = append(names, s.name)
	}
	return names
}

// HeldMover is a mover that waits before a step.
type HeldMover struct {
	Node      *testbed.Node
	Group, To int
	Slots     string // the slots of its attempt
}

// Holds makes the movers of a cluster wait before steps. The rest of each node keeps running.
type Holds interface {
	// Arm holds the next mover that reaches a step.
	Arm(step string) error
	// Held returns the mover that has reached a step after Arm, or nil.
	Held(step string) *HeldMover
	// Release undoes Arm, and lets the mover continue.
	Release(step string) error
}

// holdTimeout is how long the injector waits for a mover to reach a step.
const holdTimeout = 2 * time.Second

func (i *Injector) arm(step string)     { i.Fail(i.options.Holds.Arm(step)) }
func (i *Injector) release(step string) { i.Fail(i.options.Holds.Release(step)) }

// awaitHeld returns the mover that has reached a step after arm, or nil if none does.
func (i *Injector) awaitHeld(step string) *HeldMover {
	timeout := holdTimeout * time.Duration(i.options.Stretch)
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if h := i.options.Holds.Held(step); h != nil {
			i.Note("%s is held before %s: group %d to %d, slots %.100s", h.Node.ID, step, h.Group, h.To, h.Slots)
			return h
		}
	}
	i.Note("no mover has come to %s", step)
	i.release(step)
	return nil
}

// writeLargeValue writes more to a moving slot than the mover can send together with its Take step.
func (i *Injector) writeLargeValue(h *HeldMover) {
	i.writeMoving(h, "much", strings.Repeat("x", 100<<10), 2*time.Second)
}

// writeMoving sets a key with a TTL in a busy slot that h is moving, and reports whether it did. The key's name begins with prefix.
func (i *Injector) writeMoving(h *HeldMover, prefix, value string, ttl time.Duration) bool {
	set, _ := testbed.ParseSlots(h.Slots)
	for n := range testbed.BusyTags {
		if tag := testbed.BusyTag(n); set.Has(testbed.SlotOf(tag)) {
			_, err := h.Node.Ask(time.Second, "SET", prefix+"{"+tag+"}", value, "PX", fmt.Sprint(ttl.Milliseconds()))
			i.Note("a write of %d bytes to slot %d: %v", len(value), testbed.SlotOf(tag), err)
			return err == nil
		}
	}
	return false
}

// cancelMove cancels the move of h's slots.
func (i *Injector) cancelMove(h *HeldMover) {
	_, err := h.Node.Ask(time.Second, "RAFT", "CANCELMOVE", h.Slots)
	i.Note("the move is cancelled: %v", err)
}

// hold holds a mover before a step. It returns nil if no mover gets there.
func (i *Injector) hold(s step) *HeldMover {
	if s.provoke != nil {
		i.arm(s.after)
		first := i.awaitHeld(s.after)
		if first == nil {
			return nil
		}
		i.arm(s.name)
		s.provoke(i, first)
		time.Sleep(50 * time.Millisecond) // give the target group time to learn of what provoke has done
		i.release(s.after)
	} else {
		i.arm(s.name)
	}
	h := i.awaitHeld(s.name)
	if h != nil {
		i.Tally.Steps[s.name]++
	}
	return h
}

// DisturbStep injects a fault at a step of a move. It disturbs one or two of the leaders of the source group, the target group and group 0,
// or it kills all nodes. The fault begins before the step, or while the step is under way.
func DisturbStep(i *Injector) {
	disturbed := i.disturbStep()
	if !disturbed {
		i.Skip("no mover is held")
	}
}

// disturbStep implements DisturbStep. It reports whether a mover reached the step.
func (i *Injector) disturbStep() bool {
	groups, _ := i.Groups() // ask before holding the mover, so that it is not held for long
	all := steps()
	s := all[i.Rand.IntN(len(all))]
	h := i.hold(s)
	if h == nil {
		return false
	}
	victims := i.drawVictims(h, groups)
	if i.Chance(35) {
		i.release(s.name)
		time.Sleep(i.Between(0, 4*time.Millisecond))
	}
	if i.Chance(7) {
		KillAll(i)
		i.release(s.name)
		return true
	}
	var faults []Active
	for _, n := range victims {
		faults = append(faults, i.disturbBriefly(n))
	}
	i.release(s.name)
	i.Wait(i.Between(200*time.Millisecond, 2500*time.Millisecond))
	for _, f := range faults {
		f.End()
		i.Wait(i.Between(0, 500*time.Millisecond))
	}
	return true
}

// drawVictims returns one or two of the nodes that take part in the attempt of a mover.
func (i *Injector) drawVictims(h *HeldMover, groups []testbed.Group) []*testbed.Node {
	parties := []*testbed.Node{h.Node, h.Node, h.Node} // repeated nodes are more likely to be drawn
	for _, g := range groups {
		if n := i.Named(g.Leader); n != nil && g.Number == h.To {
			parties = append(parties, n, n)
		} else if n != nil && g.Number == 0 {
			parties = append(parties, n)
		}
	}
	victims := []*testbed.Node{parties[i.Rand.IntN(len(parties))]}
	if second := parties[i.Rand.IntN(len(parties))]; i.Chance(25) && second != victims[0] {
		victims = append(victims, second)
	}
	return victims
}

// disturbBriefly kills a node, suspends it, or cuts it off in one direction or in both.
func (i *Injector) disturbBriefly(n *testbed.Node) Active {
	switch i.Rand.IntN(3) {
	case 0:
		return i.Stop(n)
	case 1:
		return i.Pause(n)
	}
	return i.lose(n, network.Cut())
}

// preferredVictim returns the node that a fault usually affects: the leader. In a sharded cluster, that is the leader of group 0, or of a
// group that slots are moving from or to. It returns nil if there is no such node.
func (i *Injector) preferredVictim() *testbed.Node {
	if !i.Spread || i.Chance(30) {
		return i.Leader()
	}
	groups, _ := i.Groups()
	var leaders []*testbed.Node
	for _, to := range groups {
		for _, from := range groups {
			if slices.ContainsFunc(to.Incoming, func(r [2]int) bool { return from.Slots.Has(r[0]) }) {
				leaders = append(leaders, i.Named(from.Leader), i.Named(to.Leader))
			}
		}
	}
	if len(leaders) == 0 {
		return i.Leader()
	}
	return leaders[i.Rand.IntN(len(leaders))]
}

// ReplaceDead kills a node, removes it, and starts it with an empty directory. It waits until every group has all its members again.
func ReplaceDead(i *Injector) {
	n := i.Minority()[0]
	i.Stop(n)
	i.Change("REMOVE", n) // if this fails, the node is a member that has lost its directory
	i.Wait(i.Between(0, 3*time.Second))
	i.Note("start %s with an empty directory", n.ID)
	i.Fail(n.Replace())
	if i.Chance(50) {
		i.Wait(i.Between(0, time.Second))
		i.disturbStep()
	}
	i.RecordViolation(i.AwaitComplete())
}
