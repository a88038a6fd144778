package router

import (
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/controller"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/leaders"
)

// A Redis Cluster client sends commands on all keys to each master in its list, and gets no MOVED if that list is outdated. This file and
// server/controller/leadership.go ensure that such a client gets either all keys or an error.

// Scope returns the slots that commands on all keys cover. In cluster mode these are the slots of the groups that this node leads, plus
// leaders.View.LeaderlessSlots. If the node leads no group, they are the slots of the master that it appears to replicate.
func (c *Client) Scope(m *clustermap.Map) (scope slots.Set) {
	if !c.Options.Clustered {
		return slots.All()
	}
	scope = c.router.leaders.LedSlots(m)
	if !scope.IsEmpty() {
		return scope.Union(c.router.leaders.LeaderlessSlots(m))
	}
	for _, shard := range c.router.leaders.Topology().Groups {
		if _, member := shard.Node(c.node.ID); member {
			for _, r := range shard.Slots {
				scope = scope.Union(slots.Range(r.First, r.Last))
			}
		}
	}
	return scope
}

// settledScope returns the client's Scope, and reports whether the groups have stable leaders. A search index always covers all slots.
//
// A group may be in an election, or a replica may have won the election and be about to pass the leadership on to a master. Until then no
// master in a client's list covers that group, and the client would miss its keys. So in cluster mode a master waits for all groups of
// which it has a copy.
func (f fanOut) settledScope() (_ slots.Set, settled bool) {
	c, call := f.client, f.call
	if call.usesDocuments() {
		return slots.All(), true
	}
	m := c.node.ClusterMap()
	scope := c.Scope(m)
	if !c.Options.Clustered {
		return scope, true
	}
	// A node is listed as a master from shortly before it leads a group until shortly after it stops leading, so check both.
	if c.router.leaders.LedSlots(m).IsEmpty() && !c.router.leaders.IsMaster(true) {
		return scope, true
	}
	changing := slices.ContainsFunc(m.Groups, func(g clustermap.Group) bool { return c.leaderMayChange(m, &g) })
	return scope, !changing && scope == c.Scope(m) // a group may have been passed to this node in the meantime
}

// leaderMayChange reports whether a group is in an election, or its leader may still pass it on to a master. It returns false for group 0,
// for a group without slots or without a copy here, and for a group that is lost or abandoned: the other masters carry on without such a
// group.
//
// It asks the leader. If the answer is no, groups.Copy.KeptInTerm records the term, and the leader is not asked again in that term. A leader
// that does not answer, or does not understand the request, is assumed to keep the group.
func (c *Client) leaderMayChange(m *clustermap.Map, mapped *clustermap.Group) bool {
	number, id := mapped.Number, c.node.ID
	g := c.router.groups.Hosted(number) // also nil after a restart, until the copy has caught up
	isVoter := slices.Contains(mapped.Members, id) && slices.Contains(mapped.Status.Voters, id)
	hasCopy := g != nil || isVoter
	if number == core.RootGroup || mapped.Slots.IsEmpty() || m.IsAbandoned(number) || !hasCopy {
		return false
	}
	cluster := c.node.Cluster()
	status := cluster.Status(number)
	switch {
	case status.LeaderID == id || cluster.Leads(number):
		return g == nil || c.router.leaders.MayPass(number)
	case status.LeaderID == "":
		return !c.router.leaders.IsLost(mapped)
	case g != nil && status.Term == g.KeptInTerm.Load():
		return false
	}
	defer c.Deadline.End()
	request := strconv.AppendInt([]byte{leaders.AskMayPass}, int64(number), 10)
	answer, err := cluster.Ask(c.Deadline.Begin(core.StateTimeout), core.RootGroup, status.LeaderID, request)
	if err == nil && len(answer) == 0 && g != nil {
		g.KeptInTerm.Store(status.Term)
	}
	return len(answer) > 0
}

// isFormerMaster reports whether this node is a replica that the client may still have in its list of masters. Such a node must not answer
// a command on all keys on behalf of its current master. The client would count those keys twice, and could miss the node's former slots.
// writes is set if the command writes.
//
// The result is false in two cases, in which a replica answers for its master as in Redis:
//   - The node stays with one master: CLUSTER REPLICATE has formed its shard, or it is a read-only replica.
//   - The command only reads, and the client has sent READONLY, so it expects a replica.
func (c *Client) isFormerMaster(writes bool) bool {
	if !c.Options.Clustered || (!writes && c.Options.ReadOnly) {
		return false
	}
	m, id := c.node.ClusterMap(), c.node.ID
	return c.router.leaders.LedSlots(m).IsEmpty() && controller.IsPlaced(m, id) && !leaders.HasFixedShard(m, id) && !c.router.leaders.IsMaster(true)
}
