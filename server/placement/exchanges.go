package placement

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/clustermap"
)

// An exchange replaces a member of a healthy group with a node that suits it better. Only one exchange runs at a time in the whole cluster,
// because each one copies a group, and changes the loads (groups per node) on which the next exchange depends.
//
// An exchange either lowers the group's crowding (zones.go), or keeps that and lowers the sum of the squares of the loads. So the exchanges
// come to an end.
//
// During an exchange the group has four voters for a moment, and needs three. If the new member joins another member's zone, the group
// cannot lose that zone meanwhile. No order of single changes avoids that. So a group with slots takes this risk for the sake of even loads
// or separate machines only with cluster-auto-balance, and a rebalance makes its exchanges before it moves slots into the new groups.

// evenOutMembers starts the most helpful exchange, if nothing else is going on.
func (p *planner) evenOutMembers() {
	if len(p.steps) > 0 || (p.m.Balancing && !p.exchangesAreRequested()) {
		return
	}
	if g, newcomer := p.nextExchange(); g != nil {
		p.setMembers(g, g.Home, with(g.Members, newcomer))
	}
}

// exchangesAreRequested reports whether exchanges are part of a rebalance that is running. That is the case in a cluster with zones or
// preferred leaders, where a leader may be the member that has to go.
func (p *planner) exchangesAreRequested() bool {
	return p.m.Balancing && (p.usesZones || p.hasPreference)
}

// exchangesRemain reports whether a rebalance has to go on because of an exchange that is running or due.
func (p *planner) exchangesRemain() bool {
	if !p.exchangesAreRequested() {
		return false
	}
	running := func(g *clustermap.Group) bool {
		return p.majorityUp(g.Status.Voters) && (p.changing(g) || len(g.Members) > GroupSize)
	}
	due, _ := p.nextExchange()
	return due != nil || slices.ContainsFunc(p.groups(), running)
}

// keepsLeader reports whether a node leads a group, and should therefore stay in it. Its successor might be a node that Redis Cluster
// clients do not know as a master, so a leader is exchanged only at an operator's request.
func (p *planner) keepsLeader(g *clustermap.Group, id string) bool {
	return id == g.Status.Leader && !p.exchangesAreRequested()
}

// nextExchange returns the group of the most helpful exchange, and its new member. It returns nil if no exchange helps, or if other work
// has to be finished first.
func (p *planner) nextExchange() (best *clustermap.Group, newcomer string) {
	groups := p.groups()
	busy := func(g *clustermap.Group) bool {
		return p.majorityUp(g.Status.Voters) && (p.changing(g) || len(g.Members) != p.size)
	}
	if !p.m.Moving().IsEmpty() || p.homesPending() || slices.ContainsFunc(groups, busy) {
		return nil, ""
	}
	loads := p.loads()
	lasting := p.lastingLoads()
	// To beat this cost, an exchange must lower the crowding, or move a member to a node with at least two groups fewer.
	lowest := []int{0, 0, 0, -1}
	for _, g := range filter(groups, p.healthy) {
		before := p.crowding(g.Members)
		for _, joining := range filter(ids(p.nodes), func(id string) bool { return p.canJoin(g, id) }) {
			extended := with(g.Members, joining)
			leaving := p.leastSuitable(g, extended, loads) // as withoutSurplus will choose it
			if !p.mayExchange(g, joining, leaving) {
				continue
			}
			after := p.crowding(without(extended, leaving))
			loadCost := loads[joining] - loads[leaving]
			if after[0] < before[0] { // the group gains a zone
				loadCost = lasting[joining]
			}
			cost := append(minus(after, before), loadCost)
			if slices.Compare(cost, lowest) < 0 {
				best, newcomer, lowest = g, joining, cost
			}
		}
	}
	return best, newcomer
}

// mayExchange reports whether one node may join a group in place of another. It does not consider whether that is an improvement.
func (p *planner) mayExchange(g *clustermap.Group, joining, leaving string) bool {
	during := with(g.Members, joining)
	after := without(during, leaving)
	switch {
	case p.pinned(g, leaving), p.keepsLeader(g, leaving):
		return false
	case p.improvesZones(g.Members, after):
		return true
	case !p.usesZones && p.weakens(g.Members, after): // the crowding does not show this
		return false
	}
	return p.options.AutoBalance || g.Slots.IsEmpty() || !p.weakens(g.Members, during)
}

// lastingLoads predicts how many groups each node will keep once the zones are repaired. Wherever members of a group share a zone, it
// assumes that the busiest of them leaves. A repair gives each new copy to the node with the lowest prediction, and so usually ends with
// even loads. That matters because, without cluster-auto-balance, no later exchange within a zone evens them out.
func (p *planner) lastingLoads() map[string]int {
	loads := p.loads()
	for _, g := range p.groups() {
		for members := g.Members; ; {
			crowded := filter(members, func(id string) bool {
				return !p.pinned(g, id) && p.sharedZones(without(members, id)) < p.sharedZones(members)
			})
			leaving := cheapest(crowded, func(id string) []int { return []int{-loads[id]} })
			if leaving == "" {
				break
			}
			loads[leaving]--
			members = without(members, leaving)
		}
	}
	return loads
}

// minus returns the difference of two costs, element by element.
func minus(a, b []int) []int {
	difference := make([]int, len(a))
	for i := range a {
		difference[i] = a[i] - b[i]
	}
	return difference
}
