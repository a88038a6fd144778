package info

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/topology"
)

// waitableReplicas returns the value of connected_slaves on a master. Clients such as Redisson pass that number to WAIT or WAITAOF after
// each write, so it counts only replicas that these commands count too. That leaves out Redis servers, and members that are down or need a
// snapshot. In a sharded cluster a write reaches only the members of its group, so the group with the fewest such replicas determines the
// result.
//
// shard is the result of leaders.View.OwnShard. rootStatus is this node's status in group 0, and members are the members of group 0.
func waitableReplicas(m *clustermap.Map, shard *topology.Group, rootStatus *core.Status, members []core.Member) (count int) {
	up := map[string]bool{rootStatus.NodeID: true}
	for _, other := range members {
		if other.ID == rootStatus.NodeID || !isConnected(other) || other.Down || needsSnapshot(other, rootStatus) {
			continue
		}
		up[other.ID] = true
		if shard == nil || slices.ContainsFunc(shard.Nodes, func(n topology.Node) bool { return n.ID == other.ID }) {
			count++
		}
	}
	for i := range m.Groups {
		g := &m.Groups[i]
		inOtherShard := shard != nil && g.Status.Leader != rootStatus.NodeID
		if g.Number == core.RootGroup || g.Slots.IsEmpty() || inOtherShard {
			continue
		}
		copies := 0
		for _, id := range g.Members {
			if up[id] && slices.Contains(g.Status.Voters, id) {
				copies++
			}
		}
		count = min(count, max(0, copies-1))
	}
	return count
}

// isConnected reports whether a member has answered recently.
func isConnected(m core.Member) bool { return m.Known && m.Contact <= replicaTimeout }

// needsSnapshot reports whether a member lacks entries that this node's log no longer has.
func needsSnapshot(m core.Member, own *core.Status) bool { return m.Last+1 < own.FirstIndex }
