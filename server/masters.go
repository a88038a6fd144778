package server

import (
	"context"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/controller"
)

// A client for Redis Cluster sends commands on all keys to each master in its list, and gets no MOVED if the list is old. This file and
// server/controller/leadership.go see to it that such a client gets all keys or an error.

// askClusterMode is a request for HandleAsk. The answer is not empty if the node has cluster-enabled.
const askClusterMode = 'C'

func (s *Server) answerClusterMode() []byte {
	if s.clusterMode == nil {
		return nil
	}
	return []byte{1}
}

// anyClusterMode implements controller.Config.ClusterMode. A node that does not answer in time, or does not know the request, counts as
// one without cluster-enabled.
func (s *Server) anyClusterMode(ctx context.Context) bool {
	if s.clusterMode != nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
	defer cancel()
	c := s.cluster()
	others := slices.DeleteFunc(c.Members(rootGroup), func(m Member) bool { return m.ID == s.nodeID })
	answers := make(chan bool, len(others))
	for _, m := range others {
		go func() {
			answer, err := c.Ask(ctx, rootGroup, m.ID, []byte{askClusterMode})
			answers <- err == nil && len(answer) > 0
		}()
	}
	for range others {
		if <-answers {
			return true
		}
	}
	return false
}

// formerMasterRefusal returns an error text if this node must not run a command on all keys, because the client may take it for a master
// that it no longer is. It would answer for another master, whose keys the client then counts twice, and miss its former slots.
//
// As in Redis, a replica answers if it stays with one master: after CLUSTER REPLICATE, and as a read-only replica. A client that has sent
// READONLY expects replicas, so it may read.
func (s *session) formerMasterRefusal(writes bool) string {
	if !s.seesOneShard() || !writes && s.profile().readOnly {
		return ""
	}
	m, id := s.srv.clusterMap(), s.srv.nodeID
	if !s.srv.ledSlots(m).IsEmpty() || !controller.IsPlaced(m, id) || hasFixedShard(m, id) || s.isMaster() {
		return ""
	}
	return errNoMaster
}

// hasFixedShard reports whether CLUSTER REPLICATE has made a node a replica, or has given its home group one.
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
