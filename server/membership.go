package server

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/controller"
)

// membership is the server's access to the cluster.
type membership struct {
	attached    atomic.Pointer[attachment]
	ready       atomic.Bool   // Ready was called
	removed     atomic.Bool   // this node was removed from the cluster; see noteRemoval
	caughtUp    chan struct{} // closed by Ready
	nodeID      string        // set by Attach, before a session uses it
	incarnation uint64        // the same
	lastLeader  atomic.Value  // string; see lastKnownLeader

	controller atomic.Pointer[controller.Controller] // set by Attach, before attached
	stopChecks stopChecks
	searches   leaderSearches
}

// attachment holds the Cluster, so that an atomic pointer can refer to it.
type attachment struct{ cluster Cluster }

// cluster returns the Cluster, or nil before Attach.
func (m *membership) cluster() Cluster {
	if a := m.attached.Load(); a != nil {
		return a.cluster
	}
	return nil
}

// leads reports whether this node leads group 0, as far as it knows.
func (m *membership) leads() bool {
	c := m.cluster()
	return c != nil && c.Leads(rootGroup)
}

// ticksToLeave is how many ticks after its removal a node disconnects its clients. The client that has sent the command to remove it
// has its reply by then.
const ticksToLeave = 10

// ticksToReset is ticksToLeave for clients that have sent CLUSTER NODES. redis-cli sends CLUSTER RESET to a node that it has deleted, on a
// connection that it has opened before.
const ticksToReset = 100

// noteRemoval notices that this node was removed from the cluster, and disconnects all clients a little later. What they wait for,
// subscribe to or cache would never change again, and a client that connects anew can find another node. tick calls noteRemoval.
// The number of calls after the removal is kept in *since.
func (s *Server) noteRemoval(since *int) {
	c := s.cluster()
	removed := c != nil && c.Removed(rootGroup)
	s.removed.Store(removed)
	if !removed {
		*since = 0
		return
	}
	if *since++; *since == ticksToLeave {
		s.log.Warn("all clients are disconnected, because this node was removed from the cluster")
	}
	if *since == ticksToLeave || *since == ticksToReset {
		for _, ss := range s.sessions.all() {
			if ss.conn.listsNodes.Load() == (*since == ticksToReset) {
				ss.killSoon()
			}
		}
	}
}

// clusterID returns the ID of the cluster, or an empty string before there is one.
func (m *membership) clusterID() string {
	if c := m.cluster(); c != nil {
		return c.Status(rootGroup).ClusterID
	}
	return ""
}

// origin returns the identity in the log of a session of this node. request is the number of a blocking command, or 0.
func (m *membership) origin(session, request uint64) logitem.Origin {
	return logitem.Origin{Node: m.nodeID, Incarnation: m.incarnation, Session: session, Request: request}
}

// localAuthor returns the ID of the session of this node that is the author of an item, or 0.
func (m *membership) localAuthor(author *logitem.Origin) uint64 {
	if author == nil || m.cluster() == nil || author.Incarnation != m.incarnation || author.Node != m.nodeID {
		return 0
	}
	return author.Session
}
