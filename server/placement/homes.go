package placement

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

// cleanUp drops the groups that are not needed, takes groups from home nodes that cannot lead them, and removes roles that no longer have
// an effect.
func (p *planner) cleanUp() {
	p.cleanRoles()
	anyHome := slices.ContainsFunc(p.nodes, func(n Node) bool { return keepsHome(p.m, n) })
	for _, g := range p.groups() {
		switch {
		case p.unneeded(g) && p.drop(g): // drop takes a step, and returns true once the group is gone
		case g.Home == "":
		case p.gone(g.Home) || p.byID[g.Home].ReadOnlyReplica, !anyHome && !p.usable(g.Home):
			// If no node keeps a home group, the slots of a draining node have no group to move to. So its group loses its home, and a
			// replica has to adopt the group.
			p.setMembers(g, "", g.Members)
		}
	}
}

func (p *planner) cleanRoles() {
	for _, old := range p.m.Roles {
		role, node := old, p.byID[old.Node]
		if g := p.m.Group(role.ReplicaOf); g == nil || g.Home == role.Node || node.ReadOnlyReplica {
			role.ReplicaOf = 0
		}
		if !p.usable(role.Node) || role.ReplicaOf != 0 {
			role.Claim = slots.Set{}
		}
		if p.gone(role.Node) {
			role = clustermap.Role{Node: role.Node}
		}
		if role != old {
			p.do(clustermap.Step{SetRole: &role})
		}
	}
}

// unneeded reports whether a group should be dropped now. If the group's home node still wants a home group, that node adds a new one.
func (p *planner) unneeded(g *clustermap.Group) bool {
	switch {
	case !g.Slots.IsEmpty():
		return false
	case p.m.Mode == clustermap.Gathering, g.Status.Sealed, p.lost(g):
		return true
	case g.Founder != 0 && !p.usable(g.Home):
		return true
	}
	return g.Incoming.IsEmpty() && !p.permanent(g)
}

// lost reports whether a group will never have a majority again, because an operator has removed its voters from the cluster.
func (p *planner) lost(g *clustermap.Group) bool {
	return g.Founder == 0 && 2*count(g.Status.Voters, p.gone) >= len(g.Status.Voters)
}

// drop takes the next step to drop a group without slots, and reports whether the group is gone.
func (p *planner) drop(g *clustermap.Group) bool {
	switch {
	case !g.NeedsSeal():
		p.do(clustermap.Step{DropGroup: new(g.Number)})
	case p.lost(g):
		p.do(clustermap.Step{DropUnsealed: new(g.Number)})
	case p.majorityUp(g.Status.Voters) && !slices.Contains(p.seal, g.Number):
		p.seal = append(p.seal, g.Number)
	}
	return p.m.Group(g.Number) == nil
}

// permanent reports whether a group has a home node that is meant to keep it.
func (p *planner) permanent(g *clustermap.Group) bool {
	return !p.gone(g.Home) && keepsHome(p.m, p.byID[g.Home])
}

// emptying reports whether all slots of a data group should move away.
func (p *planner) emptying(g *clustermap.Group) bool {
	return p.m.Mode == clustermap.Gathering || !p.usable(g.Home)
}

// adopt assigns groups that have no home to nodes that have no slots. The new home node copies the group's data at most once, and no slots
// move.
func (p *planner) adopt() {
	for _, g := range p.groups() {
		id := p.adopter(g)
		if id == "" {
			continue
		}
		members := g.Members
		if !slices.Contains(members, id) {
			if i := slices.IndexFunc(members, p.gone); i >= 0 {
				members = without(members, members[i])
			}
			if p.changing(g) || len(members) > GroupSize || !p.canJoin(g, id) {
				continue
			}
			members = with(members, id)
		}
		if own := p.m.HomeGroup(id); own != nil {
			dropped := p.drop(own)
			if !dropped {
				continue
			}
		}
		if p.m.Role(id).ReplicaOf != 0 {
			p.do(clustermap.Step{SetRole: &clustermap.Role{Node: id}})
		}
		if leaving := g.Slots.Intersect(p.m.Moving()); !leaving.IsEmpty() {
			p.do(clustermap.Step{CancelMove: &clustermap.CancelMove{Slots: leaving}})
		}
		p.setMembers(g, id, members)
	}
}

// adopter returns the node that should become the home of a group, or "". A node that was added as a replacement is preferred to a replica
// of the group (Role.ReplicaOf).
func (p *planner) adopter(g *clustermap.Group) string {
	if g.Home != "" || !p.majorityUp(g.Status.Voters) {
		return ""
	}
	free := filter(ids(p.nodes), func(id string) bool {
		role, own := p.m.Role(id), p.m.HomeGroup(id)
		replicatesOther := role.ReplicaOf != 0 && role.ReplicaOf != g.Number
		homeIsEmpty := own == nil || (own.Slots.IsEmpty() && own.Incoming.IsEmpty())
		return p.up(id) && p.usable(id) && role.Claim.IsEmpty() && !replicatesOther && homeIsEmpty
	})
	return cheapest(free, func(id string) []int {
		return []int{prefer(p.m.Role(id).ReplicaOf == 0), prefer(slices.Contains(g.Members, id)), p.sharedZones(with(without(g.Members, id), id))}
	})
}

// homesPending reports whether a node that is up is about to get a home group.
func (p *planner) homesPending() bool {
	return slices.ContainsFunc(p.nodes, func(n Node) bool { return n.Up && WantsHome(p.m, n) }) ||
		slices.ContainsFunc(p.groups(), func(g *clustermap.Group) bool { return (g.Founder != 0 && p.up(g.Home)) || p.adopter(g) != "" })
}
