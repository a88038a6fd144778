package topology

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

// epochSteps is the number of Redis Cluster configuration epochs per epoch of the cluster map. There are enough to give each master its
// own.
const epochSteps = 2 * clustermap.MaxGroups

// Shards returns the shards of a sharded cluster. Clients lose track of a node that is listed twice, so each node is in one shard:
//
//  1. A node that leads groups with slots is the master of all these slots.
//  2. A node that is configured as a replica of a group belongs to the master of that group.
//  3. A node whose home group has no slots is a master without slots.
//  4. Any other node is a replica: of the master of its home group, or of a group of which it is a member, or else of the first master.
//
// root describes group 0, which contains every node. leaderOf returns the ID of the leader of a data group, or of its last leader during an
// election.
//
// The Term of a shard is its configuration epoch. It differs from the terms of the other shards, and grows with each change of the map.
func Shards(m *clustermap.Map, root Group, leaderOf func(*clustermap.Group) (id string, electing bool)) []Group {
	b := builder{m: m, root: root, leaders: map[int]string{}, slots: map[string]slots.Set{}, electing: map[string]bool{}}
	for i := range m.Groups {
		g := &m.Groups[i]
		id := root.Leader
		electing := root.Electing
		if g.Number != 0 {
			id, electing = leaderOf(g)
		}
		b.addGroup(g, id, electing)
	}
	for _, n := range root.Nodes {
		if home := m.HomeGroup(n.ID); home != nil && home.Slots.IsEmpty() && m.Role(n.ID).ReplicaOf == 0 && !b.isMaster(n.ID) {
			b.slots[n.ID] = slots.Set{}
		}
	}
	shards := b.masters()
	for _, n := range root.Nodes {
		if len(shards) > 0 && !b.isMaster(n.ID) {
			master, voter := b.masterOf(n.ID)
			i := slices.IndexFunc(shards, func(g Group) bool { return g.Leader == master })
			shard := &shards[max(0, i)] // the first shard if that master was not found
			n.Voter = voter
			shard.Nodes = append(shard.Nodes, n)
		}
	}
	return shards
}

// builder holds what Shards has found out so far.
type builder struct {
	m        *clustermap.Map
	root     Group
	leaders  map[int]string       // by group number
	slots    map[string]slots.Set // by the ID of each master
	electing map[string]bool      // by the ID of each master
}

// addGroup gives the slots of a group to its leader. If the leader is no longer in the cluster, another node stands in for it until the
// group reports a new leader.
func (b *builder) addGroup(g *clustermap.Group, leader string, electing bool) {
	candidates := slices.Concat([]string{leader, g.Home}, g.Members)
	for _, n := range b.root.Nodes {
		candidates = append(candidates, n.ID)
	}
	i := slices.IndexFunc(candidates, func(id string) bool {
		_, isMember := b.root.Node(id)
		return isMember
	})
	if i < 0 {
		return
	}
	leader = candidates[i]
	b.leaders[g.Number] = leader
	if !g.Slots.IsEmpty() {
		b.slots[leader] = b.slots[leader].Union(g.Slots)
		b.electing[leader] = b.electing[leader] || electing
	}
}

func (b *builder) isMaster(id string) bool {
	_, ok := b.slots[id]
	return ok
}

// masters returns the shards without their replicas.
func (b *builder) masters() (shards []Group) {
	for i, n := range b.root.Nodes {
		if !b.isMaster(n.ID) {
			continue
		}
		n.Voter = true
		g := Group{Term: (b.m.Epoch+b.root.Term)*epochSteps + uint64(i), Leader: n.ID, Electing: b.electing[n.ID], Nodes: []Node{n}}
		g.Slots = Ranges(b.slots[n.ID])
		shards = append(shards, g)
	}
	return shards
}

// Ranges returns the ranges of a set of slots.
func Ranges(set slots.Set) (ranges []Range) {
	for first, last := range set.Ranges() {
		ranges = append(ranges, Range{first, last})
	}
	return ranges
}

// masterOf returns the master of a replica, or "" if any master will do. voter reports whether the replica can take that master's place.
func (b *builder) masterOf(id string) (master string, voter bool) {
	var g *clustermap.Group
	if number := b.m.Role(id).ReplicaOf; number != 0 {
		g = b.m.Group(number)
	}
	g = cmp.Or(g, b.m.HomeGroup(id))
	for i := 1; g == nil && i < len(b.m.Groups); i++ {
		if slices.Contains(b.m.Groups[i].Members, id) {
			g = &b.m.Groups[i]
		}
	}
	switch {
	case g == nil:
		return b.leaders[0], false
	case g.Slots.IsEmpty():
		return g.Home, slices.Contains(g.Status.Voters, id)
	}
	return b.leaders[g.Number], slices.Contains(g.Status.Voters, id)
}

// ShardOf returns the group that a node is in, or nil.
func (m *Map) ShardOf(id string) *Group {
	for i := range m.Groups {
		if _, ok := m.Groups[i].Node(id); ok {
			return &m.Groups[i]
		}
	}
	return nil
}
