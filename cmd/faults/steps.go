package faults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/network"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// This file injects faults at the steps of moves. It needs a program that was built with the tag seededbug. server/mover/bug_on.go says how
// a mover is held before a step.

// holdVariable is the environment variable that names the directory through which movers are held.
const holdVariable = "REDRAFT_HOLD_MOVES"

// step is a step of a move.
type step struct {
	name string
	// A step that few attempts have is brought about: a mover is held before the step after, and provoke is called.
	after   string
	provoke func(*injector, *heldMover)
}

// steps returns the steps at which faults are injected.
func steps() []step {
	return []step{
		{name: "leave"}, {name: "arrive"}, {name: "copy"}, {name: "freeze"},
		{name: "last", after: "freeze", provoke: (*injector).changeMuch},
		{name: "give"}, {name: "take"}, {name: "moved"}, {name: "drop"},
		{name: "abort", after: "freeze", provoke: (*injector).cancelMove},
		{name: "cancel-arrival", after: "freeze", provoke: (*injector).cancelMove},
		{name: "retake", after: "take", provoke: (*injector).cancelMove},
	}
}

// StepReport returns a line with the number of faults at each step of a move. counts is a sum of results of Run.Steps.
func StepReport(counts map[string]int) string {
	var parts []string
	for _, s := range steps() {
		parts = append(parts, fmt.Sprintf("%s %d", s.name, counts[s.name]))
	}
	return strings.Join(parts, ", ")
}

// heldMover is a mover that waits before a step.
type heldMover struct {
	step      string
	node      *node.Node
	group, to int
	slots     string // of its attempt
}

// holdPatience is how long the injector waits for a mover to come to a step.
const holdPatience = 2 * time.Second

func (c *cluster) holdFile(name string) string { return filepath.Join(c.root, "hold", name) }

// heldSuffix follows the name of a step in the name of the file of a mover that is held.
const heldSuffix = ".held"

// release undoes arm, and lets the mover go on that is held before a step.
func (i *injector) release(step string) {
	for _, name := range []string{step, step + heldSuffix} {
		if err := os.Remove(i.holdFile(name)); !errors.Is(err, os.ErrNotExist) {
			i.recordError(err)
		}
	}
}

// arm makes the next mover wait that comes to a step.
func (i *injector) arm(step string) { i.recordError(os.WriteFile(i.holdFile(step), nil, 0o600)) }

// awaitHeld returns the mover that has come to a step after arm, or nil if none does.
func (i *injector) awaitHeld(step string) *heldMover {
	for till := time.Now().Add(holdPatience); time.Now().Before(till); time.Sleep(500 * time.Microsecond) {
		line, _ := os.ReadFile(i.holdFile(step + heldSuffix))
		if !strings.HasSuffix(string(line), "\n") {
			continue
		}
		h, pid := &heldMover{step: step}, 0
		_, _ = fmt.Sscan(string(line), &pid, &h.group, &h.to, &h.slots) // a mover without an attempt has no slots
		if at := slices.IndexFunc(i.nodes, func(n *node.Node) bool { return n.PID() == pid }); at >= 0 {
			h.node = i.nodes[at]
			i.note("%s is held before %s: group %d to %d, slots %.100s", h.node.ID, step, h.group, h.to, h.slots)
			return h
		}
	}
	i.note("no mover has come to %s", step)
	i.release(step)
	return nil
}

// changeMuch writes more to a slot of the attempt than can be sent together with Take.
func (i *injector) changeMuch(h *heldMover) {
	set, _ := parseSlots(h.slots)
	for n := range busyTags {
		if set.has(slotOf(busyTag(n))) {
			_, err := h.node.Ask(time.Second, "SET", "much{"+busyTag(n)+"}", strings.Repeat("x", 100<<10), "PX", "2000")
			i.note("a large write to slot %d: %v", slotOf(busyTag(n)), err)
			return
		}
	}
}

// cancelMove cancels the plan of the attempt.
func (i *injector) cancelMove(h *heldMover) {
	_, err := h.node.Ask(time.Second, "RAFT", "CANCELMOVE", h.slots)
	i.note("the move is cancelled: %v", err)
}

// holdNext holds a mover before the next step. The steps take turns.
func (i *injector) holdNext() *heldMover {
	all := steps()
	if i.stepped == nil {
		i.stepped, i.nextStep = map[string]int{}, i.rnd.IntN(len(all))
	}
	s := all[i.nextStep%len(all)]
	i.nextStep++
	if s.provoke != nil {
		i.arm(s.after)
		first := i.awaitHeld(s.after)
		if first == nil {
			return nil
		}
		i.arm(s.name)
		s.provoke(i, first)
		time.Sleep(50 * time.Millisecond) // for the target to learn of it
		i.release(s.after)
	} else {
		i.arm(s.name)
	}
	h := i.awaitHeld(s.name)
	if h != nil {
		i.stepped[s.name]++
	}
	return h
}

// disturbStep disturbs the leader of the source, of the target or of group 0 at a step of a move, or two of them, or kills all nodes. The
// fault begins before the step, or while the step is under way.
func (i *injector) disturbStep() {
	groups, _ := i.groups() // now, so that the mover is not held for long
	h := i.holdNext()
	if h == nil {
		return
	}
	victims := i.drawVictims(h, groups)
	if i.chance(35) {
		i.release(h.step)
		time.Sleep(i.between(0, 4*time.Millisecond))
	}
	if i.chance(7) {
		i.killAll()
		i.release(h.step)
		return
	}
	var faults []activeFault
	for _, n := range victims {
		faults = append(faults, i.disturbBriefly(n))
	}
	i.release(h.step)
	i.wait(i.between(200*time.Millisecond, 2500*time.Millisecond))
	for _, f := range faults {
		f.end()
		i.wait(i.between(0, 500*time.Millisecond))
	}
}

// drawVictims returns one or two of the nodes that take part in the attempt of a mover.
func (i *injector) drawVictims(h *heldMover, groups []group) []*node.Node {
	parties := []*node.Node{h.node, h.node, h.node}
	for _, g := range groups {
		if n := i.named(g.leader); n != nil && g.number == h.to {
			parties = append(parties, n, n)
		} else if n != nil && g.number == 0 {
			parties = append(parties, n)
		}
	}
	victims := []*node.Node{parties[i.rnd.IntN(len(parties))]}
	if second := parties[i.rnd.IntN(len(parties))]; i.chance(25) && second != victims[0] {
		victims = append(victims, second)
	}
	return victims
}

// disturbBriefly kills a node, suspends it, or cuts it off in one direction or in both.
func (i *injector) disturbBriefly(n *node.Node) activeFault {
	switch i.rnd.IntN(3) {
	case 0:
		return i.stop(n)
	case 1:
		return i.pause(n)
	}
	return i.lose(n, network.Cut())
}

// aim returns the node that a fault mostly affects: the leader. In a spread cluster that is the leader of group 0, or of a group that slots
// are to leave or to reach. It returns nil if there is none.
func (i *injector) aim() *node.Node {
	if !i.spread || i.chance(30) {
		return i.leader()
	}
	groups, _ := i.groups()
	var leaders []*node.Node
	for _, to := range groups {
		for _, from := range groups {
			if slices.ContainsFunc(to.incoming, func(r [2]int) bool { return from.slots.has(r[0]) }) {
				leaders = append(leaders, i.named(from.leader), i.named(to.leader))
			}
		}
	}
	if len(leaders) == 0 {
		return i.leader()
	}
	return leaders[i.rnd.IntN(len(leaders))]
}

// replaceDead kills a node, removes it, and starts it with an empty directory. It waits until the groups are complete again.
func (i *injector) replaceDead() {
	n := i.minority()[0]
	i.stop(n)
	i.change("REMOVE", n) // if this fails, the node is a member that has lost its directory
	i.wait(i.between(0, 3*time.Second))
	i.note("start %s with an empty directory", n.ID)
	i.recordError(i.renew(n))
	if i.chance(50) {
		i.wait(i.between(0, time.Second))
		i.disturbStep()
	}
	i.violations = errors.Join(i.violations, i.awaitComplete())
}
