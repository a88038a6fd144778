package placement

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/clustermap"
)

// The planner does not transfer leaderships: each node asks for those that it should have. But a rebalance lasts until they have done so,
// because in cluster mode the nodes ask only during a rebalance.

// awaitedLeader returns a node that should lead a group with slots instead of its present leader, and is able to. It returns "" if there is
// none. Preferred members come before the others, and then the home node comes first.
func (p *planner) awaitedLeader(g *clustermap.Group) string {
	leader := g.Status.Leader
	if g.Slots.IsEmpty() || leader == "" || !p.permanent(g) || !p.majorityUp(g.Status.Voters) {
		return ""
	}
	cost := func(id string) []int { return []int{prefer(p.preferredIn(g, id)), prefer(id == g.Home)} }
	able := filter(g.Members, func(id string) bool { return p.up(id) && (id == g.Home || isVoter(g, id)) })
	best := cheapest(able, cost)
	if best == "" || slices.Compare(cost(best), cost(leader)) >= 0 {
		return ""
	}
	return best
}

// preferredIn reports whether the operator prefers a node as a leader, and the node is meant to stay in the group.
func (p *planner) preferredIn(g *clustermap.Group, id string) bool {
	return p.byID[id].Preferred && p.usable(id) && slices.Contains(g.Members, id)
}

func (p *planner) awaitsLeader(g *clustermap.Group) bool { return p.awaitedLeader(g) != "" }

// ledByOther reports whether a group with slots has a home node, but a different leader.
func ledByOther(g *clustermap.Group) bool {
	return !g.Slots.IsEmpty() && g.Home != "" && g.Status.Leader != "" && g.Status.Leader != g.Home
}
