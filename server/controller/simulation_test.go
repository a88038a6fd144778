package controller

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/placement"
)

// spreadWorld returns a cluster that is sharded, and stable.
func spreadWorld(t *testing.T, seed uint64, nodes int) *world {
	w := newWorld(t, seed, nodes)
	w.spread()
	w.awaitStable()
	return w
}

// await waits for a condition, for five simulated minutes. check returns what is missing, or "".
func (w *world) await(check func() string) {
	w.t.Helper()
	for began := time.Now(); check() != ""; time.Sleep(worldTick) {
		if time.Since(began) > 5*time.Minute {
			w.fail("%s", check())
		}
	}
}

// awaitRest waits until the map has not changed for longer than any pause of the controllers.
func (w *world) awaitRest() {
	w.t.Helper()
	epoch, since := w.root.ClusterMap().Epoch, time.Now()
	w.await(func() string {
		if now := w.root.ClusterMap().Epoch; now != epoch {
			epoch, since = now, time.Now()
		}
		if time.Since(since) <= leaveTimeout+5*time.Second {
			return "the map keeps changing"
		}
		return ""
	})
}

// awaitStable waits until nothing is left to do, and that stays so.
func (w *world) awaitStable() {
	w.t.Helper()
	w.await(w.unstable)
	w.awaitRest()
	w.await(w.unstable)
	if waits := w.waits(); waits != "" {
		w.fail("a stable cluster says: %s", waits)
	}
}

// waits returns what the leader of group 0 says that the plans wait for.
func (w *world) waits() (text string) {
	w.await(func() string { return missing(w.planner() != nil, "group 0 has no leader") })
	for _, wait := range w.planner().controller.Waits() {
		text += wait.Text + "\n"
	}
	return text
}

// warnings counts the warnings that contain a text.
func (w *world) warnings(text string) int {
	return locked(w, func() int { return strings.Count(w.lines.String(), text) })
}

// checkExplained checks that a cluster at rest has no work left, or says what it waits for.
func (w *world) checkExplained() {
	w.t.Helper()
	if left := w.unfinished(); left != "" && w.planner() != nil && w.waits() == "" {
		w.fail("%s, and nothing says why", left)
	}
}

// unfinished returns the work that is left in the map, or "".
func (w *world) unfinished() string {
	m := w.root.ClusterMap()
	if m.Balancing || m.Mode == clustermap.Gathering || !m.Moving().IsEmpty() {
		return "slots are still to move"
	}
	usable := w.usable()
	for _, g := range m.Groups[1:] {
		switch {
		case len(g.Leaving) > 0 || !slices.Equal(slices.Sorted(slices.Values(g.Members)), g.Status.Voters):
			return fmt.Sprintf("the members of group %d are changing", g.Number)
		case len(g.Members) != min(placement.GroupSize, len(usable)) || !slices.Contains(usable, g.Home),
			slices.ContainsFunc(g.Members, func(id string) bool { return !slices.Contains(usable, id) }):
			return fmt.Sprintf("group %d has the wrong members, or no home", g.Number)
		}
	}
	return ""
}

// usable returns the nodes that are not draining.
func (w *world) usable() (ids []string) {
	for _, n := range w.nodes {
		if !w.root.ClusterMap().Role(n.id).Draining {
			ids = append(ids, n.id)
		}
	}
	return ids
}

// unstable is unfinished for a cluster whose nodes all run. It also compares the map with the groups and the nodes.
func (w *world) unstable() string {
	return cmp.Or(w.unfinished(), locked(w, func() string {
		m := w.root.ClusterMap()
		for _, g := range m.Groups[1:] {
			model := w.groups[g.Number]
			if len(model.members) != len(g.Members) || model.leader != g.Status.Leader || model.machine.Ownership().Owned != g.Slots {
				return fmt.Sprintf("group %d differs from the map", g.Number)
			} else if model.leader != g.Home && !w.clusterMode.Load() {
				return fmt.Sprintf("group %d is not led by its home", g.Number)
			}
		}
		for _, n := range w.nodes {
			if len(n.stored) != len(hostedBy(m, n.id)) || placement.WantsHome(m, placement.Node{ID: n.id}) {
				return n.id + " has the wrong copies"
			}
		}
		return ""
	}))
}

// event does something that an operator or a failure may do.
func (w *world) event() {
	n, m := w.nodes[w.rand.IntN(len(w.nodes))], w.root.ClusterMap()
	down := slices.DeleteFunc(slices.Clone(w.nodes), w.up)
	if len(down) > 0 && w.rand.IntN(3) == 0 {
		n = down[w.rand.IntN(len(down))]
	} else if w.rand.IntN(4) == 0 {
		n = w.nodes[len(w.nodes)-1] // it may still be copying
	}
	isOtherHome := func(id string) bool { return id != n.id && m.HomeGroup(id) != nil }
	kind := w.rand.IntN(20)
	switch {
	case kind < 3 && !w.up(n):
		w.revive(n)
	case kind < 6 && w.up(n) && len(down) < 2:
		w.kill(n)
	case w.planner() == nil:
	case kind < 9 && len(w.nodes) < 7:
		w.join()
	case kind < 14 && slices.ContainsFunc(w.usable(), isOtherHome):
		w.remove(n)
	case kind < 16 && m.Mode == clustermap.Spread && slices.ContainsFunc(w.usable(), isOtherHome):
		w.setDraining(n.id, true)
	case kind < 18 && m.Mode == clustermap.Spread:
		w.setDraining(n.id, false)
	case kind == 19 && m.IsSpread() && w.rand.IntN(4) == 0:
		w.gather()
	default:
		w.spread()
	}
}

// seeds returns the first n seeds, or many more in the nightly run.
func seeds(n uint64) (list []uint64) {
	if os.Getenv("REDRAFT_NIGHTLY") != "" {
		n *= 30
	}
	for seed := range n {
		list = append(list, seed)
	}
	return list
}

// TestRandomOperations: after any sequence of joins, deaths, returns, drains and removals, the cluster comes to rest. Once each node
// that is down has returned or was removed, nothing is left to do.
func TestRandomOperations(t *testing.T) {
	t.Parallel()
	// The first seeds lead to rare states: a leaving voter that the majority needs, and a voter that is removed before it is reported.
	for _, seed := range append([]uint64{101, 103, 143, 269}, seeds(20)...) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := spreadWorld(t, seed, 2+int(seed%4))
				w.clusterMode.Store(seed%3 == 0)
				for range 25 {
					w.event()
					time.Sleep(time.Duration(w.rand.IntN(1<<w.rand.IntN(7))) * worldTick)
				}
				w.awaitRest()
				w.checkExplained()
				for _, n := range w.nodes {
					if !w.up(n) && (w.rand.IntN(2) == 0 || len(w.usable()) < 2 || !w.remove(n)) {
						w.revive(n)
					}
				}
				w.awaitStable()
			})
		})
	}
}

// TestDeadAdopter: a replacement dies while it copies the group that it has adopted, another member is drained, and the replacement is
// replaced.
func TestDeadAdopter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := spreadWorld(t, 1, 4)
		lost := w.nodes[3]
		number := w.root.ClusterMap().HomeGroup(lost.id).Number
		group := func() *clustermap.Group { return w.root.ClusterMap().Group(number) }
		replace := func(old *worldNode, slow bool) *worldNode {
			n := w.join()
			w.mu.Lock()
			n.slow = slow
			w.mu.Unlock()
			w.await(func() string { return missing(w.remove(old), "the node cannot be removed") })
			return n
		}
		w.kill(lost)
		adopter := replace(lost, true)
		w.await(func() string { return missing(group().Home == adopter.id, "the group is not adopted") })
		w.kill(adopter)
		w.awaitRest()
		drained := group().Status.Voters[0]
		w.setDraining(drained, true)
		w.awaitRest()
		if !slices.Contains(group().Leaving, drained) {
			w.fail("%s is not leaving", drained)
		}
		if want := adopter.id + " to copy it and get a vote. " + adopter.id + " is down"; !strings.Contains(w.waits(), want) || w.warnings(want) != 1 {
			w.fail("want one warning with %q; the plan says: %s", want, w.waits())
		}
		replace(adopter, false)
		w.await(func() string {
			if len(group().Status.Voters) < placement.GroupSize {
				w.fail("the group has lost a copy")
			}
			return missing(!group().Hosts(drained), "the drained node does not leave")
		})
		w.awaitStable()
	})
}

// TestLeavingVoterIsNeeded: a member is removed from the cluster while a leaving voter is all that keeps the majority.
func TestLeavingVoterIsNeeded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := spreadWorld(t, 1, 3)
		home, dead, drained := w.nodes[0], w.nodes[1], w.nodes[2]
		w.kill(dead)
		w.request("the planner has not noticed that yet", clustermap.Step{SetRole: &clustermap.Role{Node: drained.id, Draining: true}},
			clustermap.Step{SetMembers: &clustermap.SetMembers{Group: w.root.ClusterMap().HomeGroup(home.id).Number, Home: home.id,
				Members: []string{home.id, dead.id}}})
		w.awaitRest()
		w.checkExplained()
		w.await(func() string { return missing(w.remove(dead), "the node cannot be removed") })
		w.awaitStable()
	})
}

// TestFullNodes: a request whose moves fail does not end. It says why, tries again now and then, and ends when there is space.
func TestFullNodes(t *testing.T) {
	t.Parallel()
	for name, request := range map[string]func(*world){
		"spread": func(w *world) { w.join(); w.spread() },
		"drain":  func(w *world) { w.setDraining(w.nodes[0].id, true) },
		"gather": (*world).gather,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := spreadWorld(t, 1, 3)
				w.full.Store(true)
				request(w)
				for range 120 {
					time.Sleep(time.Second)
					if w.unfinished() == "" && w.refused.Load() > 0 {
						w.fail("the request has ended as if it had worked")
					}
				}
				if n := w.refused.Load(); n == 0 || n > 50 {
					w.fail("%d attempts in two minutes", n)
				}
				w.await(func() string { return missing(strings.Contains(w.waits(), "out of memory"), "nothing says why") })
				if w.warnings("is tried again") == 0 {
					w.fail("there is no warning")
				}
				w.full.Store(false)
				w.awaitStable()
			})
		})
	}
}

// TestMoveByHand: a move by hand ends a balance that fails. The map shows whether that move has failed itself.
func TestMoveByHand(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := spreadWorld(t, 1, 3)
		w.full.Store(true)
		w.join()
		w.spread()
		time.Sleep(time.Minute)
		for _, full := range []bool{true, false} {
			w.full.Store(full)
			given := w.root.ClusterMap().Groups[1].Slots
			w.request("RAFT MOVE", clustermap.Step{PlanMove: &clustermap.PlanMove{Slots: given, To: 2}})
			w.awaitStable()
			if m := w.root.ClusterMap(); (placement.LastFailure(m).Reason != "") != full || m.Groups[1].Slots.IsEmpty() == full {
				w.fail("the result is wrong; the nodes are full: %t", full)
			}
		}
	})
}

// missing returns text unless ok is set.
func missing(ok bool, text string) string {
	if ok {
		return ""
	}
	return text
}
