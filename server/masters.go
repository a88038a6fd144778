package server

import (
	"time"

	"github.com/redraftdb/redraft/server/controller"
	"github.com/redraftdb/redraft/server/topology"
)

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
func (s *session) ownShard() *topology.Group {
	return s.srv.leaders.OwnShard(s.client.Options.Clustered)
}

// isMaster reports whether this node calls itself a master.
func (s *session) isMaster() bool { return s.srv.leaders.IsMaster(s.client.Options.Clustered) }
