package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/clustermap"
)

// A Wait is something that has to happen before the work that is planned in a cluster map can proceed.
type Wait struct {
	// Group is the number of the data group that waits, or 0 if the cluster as a whole is waiting.
	Group int
	// Text is a sentence for operators. It says what they can do, if anything is needed.
	Text string
}

// Waits returns what the unfinished work in a map is waiting for, with at most one Wait per group. Moves that can proceed are left out.
// nodes are all members of group 0. nodeName returns the name by which operators know a node.
func Waits(m *clustermap.Map, nodes []Node, nodeName func(id string) string) (waits []Wait) {
	if !m.IsSpread() {
		return nil
	}
	w := waiting{newPlanner(m, nodes), nodeName}
	if text := w.ofCluster(); text != "" {
		waits = append(waits, Wait{Text: text})
	}
	for _, g := range w.groups() {
		if text := w.ofGroup(g); text != "" {
			waits = append(waits, Wait{g.Number, fmt.Sprintf("group %d waits for %s", g.Number, text)})
		}
	}
	return waits
}

// waiting uses the rules of a planner to explain why work cannot proceed. It adds no steps to the plan.
type waiting struct {
	*planner
	name func(id string) string
}

// ofCluster returns what a rebalance, a drain or a gather waits for, or "".
func (w waiting) ofCluster() string {
	f := &w.m.Failure
	retries := w.m.Balancing || slices.ContainsFunc(filter(w.groups(), w.emptying), func(g *clustermap.Group) bool {
		return !g.Slots.Intersect(f.Slots).IsEmpty()
	})
	homeless := ids(filter(w.nodes, func(n Node) bool { return n.Up && WantsHome(w.m, n) }))
	targets, _ := w.targets()
	switch {
	case retries && !f.Slots.IsEmpty() && w.m.Moving().IsEmpty():
		return "a move has failed, and is tried again: " + f.Reason
	case len(homeless) > 0:
		return "the cluster waits for " + w.name(homeless[0]) + " to add its home group"
	case w.m.Balancing && len(targets) == 0:
		return "RAFT SPREAD waits for groups that can take slots"
	}
	return ""
}

// ofGroup returns what a data group waits for, or "".
func (w waiting) ofGroup(g *clustermap.Group) string {
	switch {
	case w.m.IsRestoring() && g.Number == clustermap.RestoreGroup:
		return "the first node to restore its keys"
	case w.m.IsAbandoned(g.Number):
		return "RAFT SALVAGE; until then no group changes"
	case g.Founder != 0:
		return w.name(g.Home) + " to create it" + w.advice(g.Home)
	case !w.majorityUp(g.Status.Voters):
		var down []string
		for _, id := range filter(g.Status.Voters, func(id string) bool { return !w.up(id) }) {
			down = append(down, w.name(id))
		}
		return "a majority of its voters: start " + strings.Join(down, " or ") + ". If they are lost for good, see docs/recovery.md"
	}
	return cmp.Or(w.ofMembers(g), w.ofSlots(g))
}

// ofMembers returns what a change to a group's members is waiting for, or "". It assumes that a majority of the group's voters is up.
func (w waiting) ofMembers(g *clustermap.Group) string {
	if joining := filter(g.Members, func(id string) bool { return !isVoter(g, id) }); len(joining) > 0 {
		id := cheapest(joining, func(id string) []int { return []int{prefer(!w.up(id))} })
		return w.name(id) + " to copy it and get a vote" + w.advice(slices.Concat([]string{id}, g.Leaving)...)
	}
	if len(g.Leaving) > 0 {
		return "its leader to remove " + w.name(g.Leaving[0]) + w.advice(g.Members...)
	}
	staying := count(g.Members, func(id string) bool { return w.usable(id) || (w.emptying(g) && !w.gone(id)) })
	switch {
	case staying < w.size && w.newcomer(g) == "":
		return "another member, and no node that could be one is up"
	case (staying < len(g.Members) || len(g.Members) > GroupSize) && w.nextMembers(g) == nil:
		return "more of its members to be up, so that one can leave" + w.advice(g.Members...)
	}
	return ""
}

// ofSlots returns what a group's slots are waiting for, or "". Its result applies only if ofMembers returns "".
func (w waiting) ofSlots(g *clustermap.Group) string {
	_, ready := w.targets()
	switch {
	case w.m.Mode == clustermap.Spread && w.emptying(g) && !w.planned(g).IsEmpty() && !ready:
		return "other groups that can take its slots"
	case !g.Incoming.IsEmpty() && !CanTake(w.m, g.Number):
		return "more members before it takes slots"
	case w.m.Balancing && w.awaitsLeader(g):
		return w.name(w.awaitedLeader(g)) + " to take the leadership, which needs free disk space"
	}
	return ""
}

// advice returns an additional sentence about the first of the given nodes that is down, or "".
func (w waiting) advice(nodes ...string) string {
	for _, id := range nodes {
		if !w.up(id) && !w.gone(id) {
			return ". " + w.name(id) + " is down: start it, or send RAFT REMOVE if it is gone for good"
		}
	}
	return ""
}
