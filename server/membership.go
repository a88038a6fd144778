package server

import (
	"github.com/redraftdb/redraft/server/controller"
	"github.com/redraftdb/redraft/server/internal/core"
)

// ticksToLeave is how many ticks a removed node waits before it disconnects its clients. By then, the client that sent the removal command
// has received its reply.
const ticksToLeave = 10

// ticksToReset replaces ticksToLeave for clients that have sent CLUSTER NODES. Such a client may be redis-cli, which still needs its
// connection after it has deleted the node, to send CLUSTER RESET.
const ticksToReset = 100

// noteRemoval notices that this node was removed from the cluster, and disconnects all clients a little later. Whatever they wait for,
// subscribe to or cache would never change again, and a client that reconnects can find another node. tick calls noteRemoval.
// *ticksSinceRemoval counts the calls after the removal.
func (s *Server) noteRemoval(ticksSinceRemoval *int) {
	c := s.node.Cluster()
	removed := c != nil && c.Removed(core.RootGroup)
	s.node.Removed.Store(removed)
	if !removed {
		*ticksSinceRemoval = 0
		return
	}
	*ticksSinceRemoval++
	if *ticksSinceRemoval == ticksToLeave {
		s.node.Log.Warn("all clients are disconnected, because this node was removed from the cluster")
		s.relayHost.Disconnect()
	}
	if *ticksSinceRemoval == ticksToLeave || *ticksSinceRemoval == ticksToReset {
		s.sessions.DisconnectSoon(*ticksSinceRemoval == ticksToReset)
	}
}

// IsStandby reports whether a non-voting member of group 0 is a full node of a sharded cluster, and not a read-only replica.
func (s *Server) IsStandby(id string) bool {
	m := s.node.ClusterMap()
	return m.IsSpread() && controller.IsPlaced(m, id)
}
