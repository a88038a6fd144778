package server

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/topology"
)

// Topology returns the cluster as this node sees it. Before Attach the map has no groups. Members whose address for clients is not known
// yet are left out.
//
// Topology does not wait. On a follower it asks the other nodes in the background, so that the next call knows which of them are down.
func (s *Server) Topology() topology.Map {
	c := s.cluster()
	if c == nil {
		return topology.Map{}
	}
	s.askMembers()
	status := c.Status(rootGroup)
	g := topology.Group{Slots: slotAssignment().Groups[rootGroup].Slots, Term: status.Term,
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

// slotAssignment returns a map that has only the slots of each group. The index of a group is its number.
func slotAssignment() *topology.Map {
	return &topology.Map{Groups: []topology.Group{rootGroup: {Slots: []topology.Range{{First: 0, Last: command.Slots - 1}}}}}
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
