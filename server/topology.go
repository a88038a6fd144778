package server

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/topology"
)

// Topology returns the cluster as this node sees it. Before Attach the map has no groups. Members whose address for clients is not known
// yet are left out.
//
// Topology does not wait. On a follower it asks the other nodes in the background, so that the next call knows which of them are down.
//
// In a spread cluster the groups of the map are shards, in which each node appears once (topology.Shards).
func (s *Server) Topology() topology.Map {
	t, m := s.rootTopology(), s.clusterMap()
	if m.IsSpread() && len(t.Groups) > 0 {
		t.Groups = topology.Shards(m, t.Groups[0], s.leaderID)
	}
	for slot := range s.lostSlots(m).Slots() {
		if i := t.GroupOf(slot); i >= 0 {
			t.Groups[i].Lost++
		}
	}
	return t
}

// leaderID returns the ID of the leader of a group, or of its last one while it is electing. A member of the group knows that from Raft,
// unless the map has a later term. Other nodes know what the leader has reported, and learn of an election only if the group is
// lost (leaders.go).
func (s *Server) leaderID(g *clustermap.Group) (id string, electing bool) {
	if g.Number == rootGroup {
		id = s.cluster().Status(rootGroup).LeaderID
		return s.lastKnownLeader(id), id == ""
	}
	if slices.Contains(g.Members, s.nodeID) {
		if own := s.cluster().Status(g.Number); own.Term >= g.Status.Term && (own.LeaderID != "" || s.hosted(g.Number) != nil) {
			return cmp.Or(own.LeaderID, g.Status.Leader), own.LeaderID == ""
		}
	}
	return s.reportedLeader(g), s.isLost(g)
}

// ownShard returns the shard of this node in cluster mode, if the cluster is spread. Otherwise it returns nil, and group 0 decides the
// node's role.
func (s *session) ownShard() *topology.Group {
	if !s.clustered || !s.srv.clusterMap().IsSpread() {
		return nil
	}
	t := s.srv.Topology()
	return t.ShardOf(t.Self)
}

// isMaster reports whether this node calls itself a master.
func (s *session) isMaster() bool {
	if shard := s.ownShard(); shard != nil {
		return shard.Leader == s.srv.nodeID
	}
	return s.srv.leads()
}

// rootTopology is Topology as if group 0 had all slots.
func (s *Server) rootTopology() topology.Map {
	c := s.cluster()
	if c == nil {
		return topology.Map{}
	}
	s.askMembers()
	status := c.Status(rootGroup)
	g := topology.Group{Slots: []topology.Range{{First: 0, Last: command.Slots - 1}}, Term: status.Term,
		Leader: s.lastKnownLeader(status.LeaderID), Electing: status.LeaderID == ""}
	for _, m := range c.Members(rootGroup) {
		addr := s.clientAddr(m.ID)
		if addr == "" {
			continue
		}
		n := topology.Node{ID: m.ID, Voter: m.Voter, Down: m.Down, Applied: m.Applied, Age: m.Contact, SentinelPort: m.SentinelPort}
		n.Host, n.Port = hostAndPort(addr)
		_, n.PeerPort = hostAndPort(m.Addr)
		if m.ID == status.NodeID {
			n.SentinelPort = int(s.config.Int("sentinel-port"))
		}
		g.Nodes = append(g.Nodes, n)
	}
	return topology.Map{Self: status.NodeID, Groups: []topology.Group{g}}
}

// lastKnownLeader returns id, the ID of the present leader, and remembers it. If id is empty, it returns the ID that it remembered last.
func (m *membership) lastKnownLeader(id string) string {
	if id != "" {
		m.lastLeader.Store(id)
		return id
	}
	id, _ = m.lastLeader.Load().(string)
	return id
}

// hostAndPort is splitAddr with the port as a number.
func hostAndPort(addr string) (host string, port int) {
	host, text := splitAddr(addr)
	port, _ = strconv.Atoi(text)
	return host, port
}
