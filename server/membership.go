package server

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm/logitem"
)

// membership is the server's access to the cluster.
type membership struct {
	attached    atomic.Pointer[attachment]
	ready       atomic.Bool   // Ready was called
	removed     atomic.Bool   // this node was removed from the cluster; see noteRemoval
	caughtUp    chan struct{} // closed by Ready
	nodeID      string        // set by Attach, before a session uses it
	incarnation uint64        // the same
	replicas    replicaCount
	lastLeader  atomic.Value // string; see lastKnownLeader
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

// leads reports whether this node leads, as far as it knows.
func (m *membership) leads() bool {
	c := m.cluster()
	return c != nil && c.Leads(group)
}

// ticksToLeave is how many ticks after its removal a node disconnects its clients. The client that has sent the command to remove it
// has its reply by then.
const ticksToLeave = 10

// noteRemoval notices that this node was removed from the cluster, and disconnects all clients a little later. What they wait for,
// subscribe to or cache would never change again, and a client that connects anew can find another node. tick calls noteRemoval.
// The number of calls after the removal is kept in *since.
func (s *Server) noteRemoval(since *int) {
	c := s.cluster()
	removed := c != nil && c.Removed(group)
	s.removed.Store(removed)
	if !removed {
		*since = 0
		return
	}
	if *since++; *since == ticksToLeave {
		s.log.Warn("all clients are disconnected, because this node was removed from the cluster")
		for _, ss := range s.sessions.all() {
			ss.killSoon()
		}
	}
}

// clockLag returns how many ms have passed on this node since the machine's clock last changed.
func (m *membership) clockLag() int64 {
	if c := m.cluster(); c != nil {
		return c.ClockLag(group)
	}
	return 0
}

// clusterID returns the ID of the cluster, or an empty string before there is one.
func (m *membership) clusterID() string {
	if c := m.cluster(); c != nil {
		return c.Status(group).ClusterID
	}
	return ""
}

// disksFull reports whether this node leads, and the disks have no space for writes that need some.
func (m *membership) disksFull() bool {
	c := m.cluster()
	return c != nil && c.DisksFull(group)
}

// replicaCount caches how many followers the leader has heard from lately. It is counted again after replicaCountAge.
type replicaCount struct {
	mu sync.Mutex
	at time.Time
	n  int
}

const replicaCountAge = 250 * time.Millisecond

// goodReplicas returns how many followers this node, which leads, has heard from within so many seconds.
func (m *membership) goodReplicas(seconds int64) int {
	c := &m.replicas
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if now.Sub(c.at) < replicaCountAge {
		return c.n
	}
	c.at, c.n = now, 0
	for _, other := range m.cluster().Members(group) {
		if !other.Leader && other.Known && other.Contact <= time.Duration(seconds)*time.Second {
			c.n++
		}
	}
	return c.n
}

// localCopies returns 1 if this node has the entry at index in its log on disk, and 0 otherwise.
func (m *membership) localCopies(index uint64) int64 {
	if c := m.cluster(); c != nil && c.Status(group).LastIndex >= index {
		return 1
	}
	return 0
}

// replicasWith returns how many other nodes are certain to have the entry at index, which must be committed.
func (m *membership) replicasWith(index uint64) int64 {
	c := m.cluster()
	if c == nil {
		return 0
	}
	var voters, known int64
	for _, other := range c.Members(group) {
		if other.Voter {
			voters++
		}
		if other.Known && other.ID != m.nodeID && other.Last >= index {
			known++
		}
	}
	return max(known, voters/2)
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
