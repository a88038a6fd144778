package server

import (
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/controller"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/leaders"
	"github.com/redraftdb/redraft/server/topology"
)

// A client for Redis Cluster sends commands on all keys to each master in its list, and gets no MOVED if the list is old. This file and
// server/controller/leadership.go see to it that such a client gets all keys or an error.

// settledScope returns the slots that a command on all keys covers at this node (see scope), once its groups have leaders that stay.
//
// A group may be in an election, or a replica that has won one may be about to pass the group on to a master. Until then no master in a
// client's list covers that group, and the client would miss its keys. So in cluster mode a master waits for all groups of which it has a
// copy. ok is false after request-timeout, or if the session ends.
func (s *session) settledScope() (_ slots.Set, ok bool) {
	for r := (rerouting{}); ; {
		m := r.route(s.srv)
		scope := s.scope(m)
		// A node is listed as a master from a moment before it leads a group until a moment after.
		if !s.seesOneShard() || s.srv.leaders.LedSlots(m).IsEmpty() && !s.isMaster() {
			return scope, true
		}
		changing := slices.ContainsFunc(m.Groups, func(g clustermap.Group) bool { return s.leaderMayChange(m, &g) })
		if !changing && scope == s.scope(m) { // a group may have been passed to this node meanwhile
			return scope, true
		}
		if !s.awaitSlot(&r) {
			return slots.Set{}, false
		}
	}
}

// leaderMayChange reports whether a group is in an election, or its leader may still pass it on to a master. It returns false for group 0,
// for a group without slots or without a copy here, and for one that is lost or abandoned: the other masters go on without that.
//
// It asks the leader. After a no, groups.Copy.KeptIn has the term, and the leader is not asked again in that term. A leader that does not
// answer, or does not know the request, counts as one that keeps the group.
func (s *session) leaderMayChange(m *clustermap.Map, mapped *clustermap.Group) bool {
	number, id := mapped.Number, s.srv.node.ID
	g := s.srv.groups.Hosted(number) // nil also after a start, until the copy has caught up
	isVoter := slices.Contains(mapped.Members, id) && slices.Contains(mapped.Status.Voters, id)
	if number == core.RootGroup || mapped.Slots.IsEmpty() || m.IsAbandoned(number) || g == nil && !isVoter {
		return false
	}
	c := s.srv.node.Cluster()
	own := c.Status(number)
	switch {
	case own.LeaderID == id || c.Leads(number):
		return g == nil || s.srv.leaders.MayPass(number)
	case own.LeaderID == "":
		return !s.srv.leaders.IsLost(mapped)
	case g != nil && own.Term == g.KeptIn.Load():
		return false
	}
	defer s.deadline.End()
	request := strconv.AppendInt([]byte{leaders.AskMayPass}, int64(number), 10)
	answer, err := c.Ask(s.deadline.Begin(core.StateTimeout), core.RootGroup, own.LeaderID, request)
	if err == nil && len(answer) == 0 && g != nil {
		g.KeptIn.Store(own.Term)
	}
	return len(answer) > 0
}

// isFormerMaster reports whether this node is a replica that the client may still have in its list of masters. Such a node must not answer
// a command on all keys for its present master. The client would count those keys twice, and could miss the node's former slots.
// writes says whether the command writes.
//
// The result is false in two cases, in which a replica answers for its master as in Redis:
//   - The node stays with one master: CLUSTER REPLICATE has formed its shard, or it is a read-only replica.
//   - The command only reads, and the client has sent READONLY, so it expects a replica.
func (s *session) isFormerMaster(writes bool) bool {
	if !s.seesOneShard() || !writes && s.profile().readOnly {
		return false
	}
	m, id := s.srv.node.ClusterMap(), s.srv.node.ID
	return s.srv.leaders.LedSlots(m).IsEmpty() && controller.IsPlaced(m, id) && !leaders.HasFixedShard(m, id) && !s.isMaster()
}

// awaitSuccessor waits while a group has an interim leader (controller.Interim), at most until a time.
func (s *session) awaitSuccessor(number int, until time.Time) {
	for time.Now().Before(until) && !s.srv.node.Stopping.Load() {
		changed, m, own := s.srv.groups.MapChanged(), s.srv.node.ClusterMap(), s.srv.node.Cluster().Status(number)
		if g := m.Group(number); g == nil || !controller.Interim(m, g, own.LeaderID, own.Term) {
			return
		}
		s.worker.Load().HandOff()
		select {
		case <-changed:
		case <-time.After(goalPause):
		}
	}
}

// ownShard returns the shard of this node in cluster mode, if the cluster is spread. Otherwise it returns nil, and group 0 decides the
// node's role.
func (s *session) ownShard() *topology.Group { return s.srv.leaders.OwnShard(s.clustered) }

// isMaster reports whether this node calls itself a master.
func (s *session) isMaster() bool { return s.srv.leaders.IsMaster(s.clustered) }
