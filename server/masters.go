package server

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/controller"
)

// A client for Redis Cluster sends commands on all keys to each master in its list, and gets no MOVED if the list is old. This file and
// server/controller/leadership.go see to it that such a client gets all keys or an error.

// askClusterMode is a request for HandleAsk. The answer is not empty if the node has cluster-enabled.
const askClusterMode = 'C'

// anyClusterMode implements controller.Config.ClusterMode. A node that does not answer in time, or does not know the request, counts as
// one without cluster-enabled.
func (s *Server) anyClusterMode(ctx context.Context) bool {
	if s.clusterMode != nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
	defer cancel()
	return s.anyConfirms(ctx, []byte{askClusterMode})
}

// anyConfirms sends a request to all other nodes, and reports whether one gives an answer that is not empty. The caller must cancel ctx
// afterwards, which ends the remaining requests.
func (s *Server) anyConfirms(ctx context.Context, request []byte) bool {
	c := s.cluster()
	others := slices.DeleteFunc(c.Members(rootGroup), func(m Member) bool { return m.ID == s.nodeID })
	answers := make(chan bool, len(others))
	for _, m := range others {
		s.done.Go(func() {
			confirms := false
			defer func() { answers <- confirms }()
			answer, err := c.Ask(ctx, rootGroup, m.ID, request)
			confirms = err == nil && len(answer) > 0
		})
	}
	for range others {
		if <-answers {
			return true
		}
	}
	return false
}

// askMayPass is the first byte of a request for HandleAsk. The number of a group follows, in decimal. The answer is not empty if
// controller.MayPass returns true.
const askMayPass = 'P'

func (s *Server) answerMayPass(group string) []byte {
	number, err := strconv.Atoi(group)
	return yesOrNo(err == nil && s.mayPass(number))
}

func (s *Server) mayPass(group int) bool {
	ctl := s.controller.Load()
	return ctl != nil && ctl.MayPass(group)
}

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
		if !s.seesOneShard() || s.srv.ledSlots(m).IsEmpty() && !s.isMaster() {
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
// It asks the leader. After a no, group.keptIn has the term, and the leader is not asked again in that term. A leader that does not answer,
// or does not know the request, counts as one that keeps the group.
func (s *session) leaderMayChange(m *clustermap.Map, mapped *clustermap.Group) bool {
	number, id := mapped.Number, s.srv.nodeID
	g := s.srv.hosted(number) // nil also after a start, until the copy has caught up
	isVoter := slices.Contains(mapped.Members, id) && slices.Contains(mapped.Status.Voters, id)
	if number == rootGroup || mapped.Slots.IsEmpty() || m.IsAbandoned(number) || g == nil && !isVoter {
		return false
	}
	c := s.srv.cluster()
	own := c.Status(number)
	switch {
	case own.LeaderID == id || c.Leads(number):
		return g == nil || s.srv.mayPass(number)
	case own.LeaderID == "":
		return !s.srv.isLost(mapped)
	case g != nil && own.Term == g.keptIn.Load():
		return false
	}
	defer s.deadline.End()
	answer, err := c.Ask(s.deadline.Begin(stateTimeout), rootGroup, own.LeaderID, strconv.AppendInt([]byte{askMayPass}, int64(number), 10))
	if err == nil && len(answer) == 0 && g != nil {
		g.keptIn.Store(own.Term)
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
	m, id := s.srv.clusterMap(), s.srv.nodeID
	return s.srv.ledSlots(m).IsEmpty() && controller.IsPlaced(m, id) && !hasFixedShard(m, id) && !s.isMaster()
}

// hasFixedShard reports whether a node is in a shard that CLUSTER REPLICATE has formed, as a replica or as the home node.
func hasFixedShard(m *clustermap.Map, id string) bool {
	home := m.HomeGroup(id)
	return slices.ContainsFunc(m.Roles, func(r clustermap.Role) bool {
		return r.ReplicaOf != 0 && (r.Node == id || home != nil && r.ReplicaOf == home.Number)
	})
}

// awaitSuccessor waits while a group has an interim leader (controller.Interim), at most until a time.
func (s *session) awaitSuccessor(number int, until time.Time) {
	for time.Now().Before(until) && !s.srv.stopping.Load() {
		changed, m, own := s.srv.mapChanged(), s.srv.clusterMap(), s.srv.cluster().Status(number)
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
