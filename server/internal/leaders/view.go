// Package leaders knows which node leads each group, and which groups have no leader. It combines the Raft state of this node, the
// cluster map and the answers of other nodes, and derives the topology that clients see.
package leaders

import (
	"cmp"
	"slices"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/topology"
)

// A View is what this node knows about the leaders of all groups. Its methods may be called from any goroutine.
type View struct {
	node   *core.Node
	groups *groups.Set

	searches       leaderSearches
	lastLeader     atomic.Value // string; see lastKnownLeader
	asking         atomic.Bool  // AskMembers is waiting for answers
	otherDatabases bool         // databases other than 0 had keys at the last tick; only WatchClusterMode uses it
}

// NewView returns the View of node. set holds the node's copies of groups.
func NewView(node *core.Node, set *groups.Set) *View {
	return &View{node: node, groups: set}
}

// LeaderID returns the ID of the leader of a group, or of its last leader during an election. A member of the group knows that from Raft,
// unless the cluster map has a later term. Other nodes rely on what the leader has reported. On those nodes electing is set only once the
// group is lost, which means that it has had no leader for longer than request-timeout (see IsLost).
func (v *View) LeaderID(g *clustermap.Group) (id string, electing bool) {
	if g.Number == core.RootGroup {
		id = v.node.Cluster().Status(core.RootGroup).LeaderID
		return v.lastKnownLeader(id), id == ""
	}
	if slices.Contains(g.Members, v.node.ID) {
		if own := v.node.Cluster().Status(g.Number); own.Term >= g.Status.Term && (own.LeaderID != "" || v.groups.Hosted(g.Number) != nil) {
			return cmp.Or(own.LeaderID, g.Status.Leader), own.LeaderID == ""
		}
	}
	return v.reportedLeader(g), v.IsLost(g)
}

// LeaderOf returns the ID and the client address of the leader of a group. A node that has no copy of the group takes the leader from the
// cluster map. ok is false if the ID or the address is not known.
func (v *View) LeaderOf(number int) (n topology.Node, ok bool) {
	if v.groups.Serving(number) != nil {
		members := v.node.Cluster().Members(number)
		if id := v.node.Cluster().Status(number).LeaderID; slices.ContainsFunc(members, func(m core.Member) bool { return m.ID == id }) {
			n.ID = id
		}
	} else if g := v.node.ClusterMap().Group(number); g != nil {
		n.ID = v.reportedLeader(g)
	}
	n.Host, n.Port = core.HostAndPort(v.node.ClientAddr(n.ID))
	return n, n.Port != 0
}

// lastKnownLeader returns id, the ID of the current leader, and remembers it. If id is empty, it returns the ID that it remembered last.
func (v *View) lastKnownLeader(id string) string {
	if id != "" {
		v.lastLeader.Store(id)
		return id
	}
	id, _ = v.lastLeader.Load().(string)
	return id
}

// ContactsOf returns the IDs of the nodes that may lead a group, beginning with the last known leader.
func (v *View) ContactsOf(g *clustermap.Group) (ids []string) {
	leader, _ := v.LeaderID(g)
	all := slices.Concat([]string{leader}, g.Members, g.Leaving)
	for _, m := range v.node.Cluster().Members(g.Number) {
		all = append(all, m.ID)
	}
	for _, id := range all {
		if id != "" && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// LedSlots returns the slots of the groups that this node leads.
func (v *View) LedSlots(m *clustermap.Map) (led slots.Set) {
	for _, g := range v.groups.HostedGroups() {
		if mapped := m.Group(g.Number); mapped != nil && g.Leads() {
			led = led.Union(mapped.Slots)
		}
	}
	return led
}

// LeaderlessSlots returns the slots of the groups that have no leader, and whose last leader was this node. Clients still see this node as
// their master and ask no other node, so a command on all keys must wait for these groups or fail.
func (v *View) LeaderlessSlots(m *clustermap.Map) (leaderless slots.Set) {
	for _, g := range v.groups.HostedGroups() {
		if mapped := m.Group(g.Number); mapped != nil && mapped.Status.Leader == v.node.ID && !g.Leads() {
			if id, _ := v.LeaderID(mapped); id == v.node.ID {
				leaderless = leaderless.Union(mapped.Slots)
			}
		}
	}
	return leaderless
}
