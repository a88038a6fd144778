package placement

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/clustermap"
)

// A member is replaced in two changes. The new node is added first. Once it is a voter, the group has one member too many, and the least
// suitable member is removed. So a replacement never leaves a group with fewer copies. Only a member that is gone, or is not a voter, is
// removed first.
//
// The leader of a group removes a leaving voter only when all members are voters, and a majority of the remaining voters is up. If the
// removal is held up by a node that is down or gone, the planner must not wait for it, because only the planner can replace that node.

func (p *planner) setMembers(g *clustermap.Group, home string, members []string) {
	p.do(clustermap.Step{SetMembers: &clustermap.SetMembers{Group: g.Number, Home: home, Members: members}})
}

// changing reports whether the last change to a group's members is still under way. Nodes that are down or gone are not waited for.
func (p *planner) changing(g *clustermap.Group) bool {
	return slices.ContainsFunc(g.Leaving, func(id string) bool { return p.up(id) && !p.kept(g, id) }) ||
		slices.ContainsFunc(g.Members, func(id string) bool { return p.up(id) && p.usable(id) && !isVoter(g, id) })
}

// kept reports whether the leader cannot remove a leaving voter because another node is down or gone.
func (p *planner) kept(g *clustermap.Group, id string) bool {
	stalled := slices.ContainsFunc(g.Members, func(id string) bool { return !p.up(id) && !isVoter(g, id) })
	return isVoter(g, id) && (stalled || !p.majorityUp(without(g.Status.Voters, id)))
}

// canJoin reports whether a node can be added to a group. A former member has to wait until the group's status report stops listing it as a
// voter. Otherwise it would count as a voter before it has the data.
func (p *planner) canJoin(g *clustermap.Group, id string) bool {
	return p.up(id) && p.usable(id) && !g.Hosts(id) && !isVoter(g, id)
}

// loads returns the number of data groups of which each node is a member.
func (p *planner) loads() map[string]int {
	loads := make(map[string]int, len(p.nodes))
	for _, g := range p.groups() {
		for _, id := range g.Members {
			loads[id]++
		}
	}
	return loads
}

// pinned reports whether a node is meant to be a member of this particular group.
func (p *planner) pinned(g *clustermap.Group, id string) bool {
	return id == g.Home || (p.usable(id) && p.m.Role(id).ReplicaOf == g.Number)
}

// repairMembers adds or removes one member of each group that has too few, too many, or the wrong ones.
func (p *planner) repairMembers() {
	for _, g := range p.groups() {
		hasData := slices.ContainsFunc(g.Members, func(id string) bool { return isVoter(g, id) && !p.gone(id) })
		if g.Founder != 0 || !hasData || p.changing(g) {
			continue
		}
		if members := p.nextMembers(g); members != nil {
			p.setMembers(g, g.Home, members)
		}
	}
}

// nextMembers returns the members of a group after its next change, or nil.
func (p *planner) nextMembers(g *clustermap.Group) []string {
	newcomer := p.newcomer(g)
	for _, id := range without(g.Members, g.Home) {
		// The group is not changing, so a member without a vote is down or not usable. Such a member stays only if it is usable, is needed
		// for the group's size, and no other node can replace it.
		dispensable := !p.usable(id) || newcomer != "" || len(g.Members) > p.size
		if p.gone(id) || (!isVoter(g, id) && dispensable) {
			if newcomer != "" && len(g.Members) <= p.size && slices.ContainsFunc(g.Leaving, p.up) {
				return with(without(g.Members, id), newcomer) // in one change, so that the leaving voter stays until the newcomer is a voter
			}
			return without(g.Members, id)
		}
	}
	// A group that is being emptied keeps draining members: replacements would copy data that is about to move.
	emptying := p.emptying(g)
	staying := count(g.Members, func(id string) bool { return emptying || p.usable(id) })
	pinned := count(g.Members, func(id string) bool { return p.pinned(g, id) })
	switch {
	case len(g.Members) > GroupSize, !emptying && len(g.Members) > p.size && staying >= p.size:
		return p.withoutSurplus(g)
	case newcomer == "":
		return nil
	case staying < p.size, !emptying && p.pinned(g, newcomer) && pinned < GroupSize:
		return with(g.Members, newcomer)
	}
	return nil
}

// newcomer returns the best node to add to a group, or "".
func (p *planner) newcomer(g *clustermap.Group) string {
	loads := p.loads()
	staying := filter(g.Members, p.usable)
	return cheapest(filter(ids(p.nodes), func(id string) bool { return p.canJoin(g, id) }), func(id string) []int {
		return slices.Concat([]int{prefer(p.pinned(g, id))}, p.crowding(with(staying, id)), []int{loads[id]})
	})
}

// withoutSurplus returns the members of a group without the least suitable one. It returns nil unless a majority of the remaining voters is
// up.
func (p *planner) withoutSurplus(g *clustermap.Group) []string {
	surplus := p.leastSuitable(g, g.Members, p.loads())
	members := without(g.Members, surplus)
	if surplus == "" || !p.majorityUp(filter(members, func(id string) bool { return isVoter(g, id) })) {
		return nil
	}
	return members
}

// leastSuitable returns the node that should leave a group with the given members. It never returns the home node.
func (p *planner) leastSuitable(g *clustermap.Group, members []string, loads map[string]int) string {
	return cheapest(without(members, g.Home), func(id string) []int {
		rest := without(members, id)
		// Zones come before availability: if a member goes down during an exchange, the group must not lose that member's zone.
		return []int{prefer(!p.usable(id)), prefer(!p.pinned(g, id)), p.sharedZones(rest), prefer(!p.up(id)), prefer(!p.keepsLeader(g, id)),
			p.sharedHosts(rest), p.outsideMainZone(rest), -loads[id]}
	})
}

// healthy reports whether a group has a home, and the right number of members, which are all up, usable and voters.
func (p *planner) healthy(g *clustermap.Group) bool {
	return g.Home != "" && p.canTake(g) && !p.changing(g) && len(g.Members) == p.size &&
		count(g.Members, func(id string) bool { return p.up(id) && p.usable(id) }) == p.size
}
