package inject

import (
	"fmt"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// This file checks that a group's copy on a node behaves the same whether or not it has loaded a snapshot.

// Replay lets a node take a snapshot and apply some entries, and restarts it. The node must compute the same digests when it applies those
// entries again.
func Replay(i *Injector) { i.replay(i.Others(nil)[0], i.Between(0, 500*time.Millisecond)) }

// replay implements Replay for node n. pause is the time between the snapshot and the digests.
func (i *Injector) replay(n *testbed.Node, pause time.Duration) {
	_, err := n.Ask(time.Second, "RAFT", "SNAPSHOT")
	i.Note("a snapshot on %s: %v", n.ID, err)
	time.Sleep(pause)
	_, err = n.Ask(time.Second, "RAFT", "DIGEST")
	i.Note("digests on %s: %v", n.ID, err)
	i.Wait(100 * time.Millisecond)
	before := readDigests(n)
	stopped := i.Stop(n)
	stopped.End()
	for range 60 { // wait until the entries are applied again; give up eventually, since a newer snapshot may cover them
		i.Wait(50 * time.Millisecond)
		for group, current := range readDigests(n) {
			if earlier, ok := before[group]; ok && earlier.Index == current.Index {
				i.RecordViolation(testbed.CompareDigests(group, []testbed.Digests{earlier, current}))
				i.Tally.Replays++
				delete(before, group)
			}
		}
		if len(before) == 0 {
			return
		}
	}
}

// readDigests returns the latest digests of a node, by group. It returns no digests if the node does not answer.
func readDigests(n *testbed.Node) map[int]testbed.Digests {
	answer, _ := n.Ask(time.Second, "INFO", "raft")
	info := fmt.Sprint(answer)
	all := map[int]testbed.Digests{}
	for _, group := range testbed.DigestedGroups(info) {
		if d := testbed.ParseDigests(n.ID, info, group); d.Data != "" {
			all[group] = d
		}
	}
	return all
}

// RestoreWhilePaused holds a mover while writes to its slots are paused, until a key in those slots is due to expire. Then the other
// members of its group take turns to replay (see Replay). They do so several times, because the set of expiring keys changes while the
// slots stay paused.
func RestoreWhilePaused(i *Injector) {
	h := i.holdWithDeadline()
	if h == nil {
		i.Skip("no mover with a busy slot is held")
		return
	}
	defer i.release(pausedStep)
	groups, _ := i.Groups()
	at := slices.IndexFunc(groups, func(g testbed.Group) bool { return g.Number == h.Group })
	if at < 0 {
		i.Skip("the members of the mover's group are unknown")
		return
	}
	members := slices.DeleteFunc(i.Others(h.Node), func(n *testbed.Node) bool { return !slices.Contains(groups[at].Members, n.Announced) })
	for _, n := range slices.Repeat(members[:min(2, len(members))], 2) {
		i.Wait(i.Between(300*time.Millisecond, 700*time.Millisecond))
		i.replay(n, 0)
	}
}

// pausedStep is a step at which the slots that are being moved are already paused.
const pausedStep = "give"

// holdWithDeadline holds a mover before pausedStep, with a key in its slots that is about to expire. It may take several tries, because a
// mover's slots may include no busy slot (see testbed.BusyTags), and another mover may reach the step first. It returns nil if all tries
// fail.
func (i *Injector) holdWithDeadline() *HeldMover {
	for range 4 {
		var written *HeldMover
		h := i.hold(step{name: pausedStep, after: "freeze", provoke: func(i *Injector, first *HeldMover) {
			if i.writeMoving(first, "due", "x", 250*time.Millisecond) {
				written = first
			}
		}})
		if h == nil || (written != nil && written.Group == h.Group) {
			return h
		}
		i.release(pausedStep)
	}
	return nil
}
