package placement

import (
	"maps"
	"slices"

	"github.com/redraftdb/redraft/fsm/clustermap"
)

// A group survives the loss of a zone if a majority of its voters is elsewhere. The planner compares sets of nodes by three criteria, in
// this order:
//
//  1. Fewer pairs in the same zone. With three zones or more, that puts three members in three zones, and at most two of five voters in
//     any zone.
//  2. Fewer pairs on the same machine.
//  3. With only two zones, a majority in the main zone. No group can survive the loss of both, but if all majorities are in one zone,
//     the cluster survives the loss of the other.
//
// Criteria 1 and 3 apply only if every usable node has a zone. Otherwise, while an operator sets the zones node by node, the nodes that
// have no zone yet would seem to suit every group best. The zones that are known still keep an exchange from weakening a group.

// crowding returns the cost of a set of nodes by these criteria.
func (p *planner) crowding(nodes []string) []int {
	return []int{p.sharedZones(nodes), p.sharedHosts(nodes), p.outsideMainZone(nodes)}
}

// sharedZones returns the number of pairs of nodes that are in the same zone. It returns 0 while a usable node has no zone.
func (p *planner) sharedZones(nodes []string) (pairs int) {
	if !p.usesZones {
		return 0
	}
	for i, id := range nodes {
		if zone := p.byID[id].Zone; zone != "" {
			pairs += p.inZone(nodes[:i], zone)
		}
	}
	return pairs
}

// sharedHosts returns the number of pairs of nodes that are on the same machine.
func (p *planner) sharedHosts(nodes []string) (pairs int) {
	for i, id := range nodes {
		pairs += count(nodes[:i], func(other string) bool { return p.byID[other].Host == p.byID[id].Host })
	}
	return pairs
}

// outsideMainZone returns 1 if there is a main zone and it lacks a majority of the nodes, and otherwise 0.
func (p *planner) outsideMainZone(nodes []string) int {
	return prefer(p.mainZone == "" || p.hasMajority(p.mainZone, nodes))
}

func (p *planner) inZone(nodes []string, zone string) int {
	return count(nodes, func(id string) bool { return p.byID[id].Zone == zone })
}

func (p *planner) hasMajority(zone string, nodes []string) bool {
	return 2*p.inZone(nodes, zone) > len(nodes)
}

// criticalZones returns the zones without which the voters have no majority.
func (p *planner) criticalZones(voters []string) (zones []string) {
	for _, id := range voters {
		zone := p.byID[id].Zone
		if zone != "" && 2*p.inZone(voters, zone) >= len(voters) && !slices.Contains(zones, zone) {
			zones = append(zones, zone)
		}
	}
	return zones
}

// weakens reports whether a change of a group's voters makes the group depend on a zone that it could lose before.
func (p *planner) weakens(before, after []string) bool {
	critical := p.criticalZones(before)
	return slices.ContainsFunc(p.criticalZones(after), func(zone string) bool { return !slices.Contains(critical, zone) })
}

// improvesZones reports whether a change of a group's members lowers its crowding by one of the criteria that concern zones.
func (p *planner) improvesZones(before, after []string) bool {
	return p.sharedZones(after) < p.sharedZones(before) || p.outsideMainZone(after) < p.outsideMainZone(before)
}

// zoneSizes returns how many nodes that can vote are in each zone. It counts the nodes without a zone under the empty name.
func zoneSizes(nodes []Node) map[string]int {
	sizes := map[string]int{}
	for _, n := range nodes {
		if !n.ReadOnlyReplica {
			sizes[n.Zone]++
		}
	}
	return sizes
}

// chooseMainZone returns the value for planner.mainZone. If both zones are large enough for a majority of group 0, it chooses the zone that
// has the majority of more data groups already, so that adding a node does not make all groups change their members.
func (p *planner) chooseMainZone(usable []Node) string {
	sizes := zoneSizes(usable)
	if !p.usesZones || len(sizes) != 2 {
		return ""
	}
	return cheapest(slices.Sorted(maps.Keys(sizes)), func(zone string) []int {
		majorities := count(p.groups(), func(g *clustermap.Group) bool { return len(g.Members) >= GroupSize && p.hasMajority(zone, g.Members) })
		return []int{-min(sizes[zone], MaxVoters/2+1), -majorities, -sizes[zone]}
	})
}
