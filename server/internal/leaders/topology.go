package leaders

import (
	"context"
	"slices"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/topology"
)

// Topology returns the cluster as this node sees it. Before core.Node.Attach the result has no groups. Members whose client address is not
// known yet are left out.
//
// Topology does not block. On a follower it asks the other nodes in the background, so that the next call knows which of them are down.
//
// In a sharded cluster the groups of the result are shards rather than Raft groups, and each node is in exactly one shard; see
// topology.Shards.
func (v *View) Topology() topology.Map {
	t, m := v.RootTopology(), v.node.ClusterMap()
	if m.IsSpread() && len(t.Groups) > 0 {
		t.Groups = topology.Shards(m, t.Groups[0], v.LeaderID)
	}
	for slot := range v.LostSlots(m).Slots() {
		if i := t.GroupOf(slot); i >= 0 {
			t.Groups[i].Lost++
		}
	}
	return t
}

// RootTopology is like Topology, but as if group 0 had all slots.
func (v *View) RootTopology() topology.Map {
	c := v.node.Cluster()
	if c == nil {
		return topology.Map{}
	}
	v.AskMembers()
	status := c.Status(core.RootGroup)
	g := topology.Group{Slots: []topology.Range{{First: 0, Last: command.Slots - 1}}, Term: status.Term,
		Leader: v.lastKnownLeader(status.LeaderID), Electing: status.LeaderID == ""}
	for _, m := range c.Members(core.RootGroup) {
		addr := v.node.ClientAddr(m.ID)
		if addr == "" {
			continue
		}
		n := topology.Node{ID: m.ID, Voter: m.Voter, Down: m.Down, Applied: m.Applied, Age: m.Contact, SentinelPort: m.SentinelPort}
		n.Host, n.Port = core.HostAndPort(addr)
		_, n.PeerPort = core.HostAndPort(m.Addr)
		if m.ID == status.NodeID {
			n.SentinelPort = int(v.node.Config.Int("sentinel-port"))
		}
		g.Nodes = append(g.Nodes, n)
	}
	return topology.Map{Self: status.NodeID, Groups: []topology.Group{g}}
}

// AskMembers makes a follower ask the other nodes for their progress. It does not wait for the answers.
func (v *View) AskMembers() {
	v.node.StartTask(&v.asking, func() {
		ctx, cancel := context.WithTimeout(v.node.Ctx, core.StateTimeout)
		defer cancel()
		for _, g := range v.groups.HostedGroups() {
			v.node.Cluster().AskMembers(ctx, g.Number)
		}
	})
}

// OwnShard returns the shard of this node, if the cluster is sharded and the client is in cluster mode (clustered). Otherwise it returns
// nil, and group 0 decides the node's role.
func (v *View) OwnShard(clustered bool) *topology.Group {
	if !clustered || !v.node.ClusterMap().IsSpread() {
		return nil
	}
	t := v.Topology()
	return t.ShardOf(t.Self)
}

// OwnShardGroup returns the number of a Raft group that uniquely identifies this node's shard. If the shard's master leads several groups,
// the result is its home group.
func (v *View) OwnShardGroup() int {
	shard, m := v.OwnShard(true), v.node.ClusterMap()
	if shard == nil {
		return core.RootGroup
	}
	if home := m.HomeGroup(shard.Leader); home != nil {
		if leader, _ := v.LeaderID(home); leader == shard.Leader || home.Slots.IsEmpty() {
			return home.Number
		}
	}
	if len(shard.Slots) == 0 { // the map has changed meanwhile
		return core.RootGroup
	}
	return m.Owner(shard.Slots[0].First).Number
}

// AlwaysSaysMaster reports whether replica-role makes this node call itself a master even if it is not one. The setting is for clients that
// refuse to write to a replica, so it applies only if the node accepts their writes.
func (v *View) AlwaysSaysMaster(clustered bool) bool {
	return !clustered && v.node.Config.Get("replica-role") == "master" && v.node.ReplicaWrites() == core.WritesForward &&
		!v.node.Removed.Load()
}

// IsMaster reports whether this node is a master. clustered says whether the client that asks is in cluster mode.
func (v *View) IsMaster(clustered bool) bool {
	if shard := v.OwnShard(clustered); shard != nil {
		return shard.Leader == v.node.ID
	}
	return v.node.Leads()
}

// HasFixedShard reports whether a node is in a shard that CLUSTER REPLICATE formed, as a replica or as the home node.
func HasFixedShard(m *clustermap.Map, id string) bool {
	home := m.HomeGroup(id)
	return slices.ContainsFunc(m.Roles, func(r clustermap.Role) bool {
		replicatesHome := home != nil && r.ReplicaOf == home.Number
		return r.ReplicaOf != 0 && (r.Node == id || replicatesHome)
	})
}

// WatchClusterMode keeps the data behind Topology up to date, so that a follower knows who is down and who led last when a client asks. It
// also warns about keys that clients cannot reach. The server calls it every second.
func (v *View) WatchClusterMode() {
	mode := v.node.ClusterMode
	if mode == nil || v.node.Cluster() == nil {
		return
	}
	v.RootTopology()
	warned := v.otherDatabases
	v.otherDatabases = !mode.PlainPort && v.node.Ready.Load() && v.node.Machine.UsesOtherDatabases()
	if v.otherDatabases && !warned {
		v.node.Log.Warn("databases other than 0 have keys, which clients cannot select with cluster-enabled. " +
			"The keys are kept; INFO keyspace counts them. To reach them, start a node without cluster-enabled, or with plain-port")
	}
}

// ClusterStateOK reports whether cluster_state is ok: this node serves clients, and no slot is lost.
func (v *View) ClusterStateOK(m topology.Map) bool {
	return v.node.Ready.Load() && !v.node.Removed.Load() &&
		!slices.ContainsFunc(m.Groups, func(g topology.Group) bool { return g.Lost > 0 })
}
