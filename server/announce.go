package server

import (
	"net"
	"strconv"

	"github.com/redraftdb/redraft/fsm"
)

// announceItem returns the item that corrects this node's client port in the node table of the cluster, or nil if the port is
// right. At the start, the cluster package has proposed the address that the node was started with.
func (s *Server) announceItem() []byte {
	known := s.clientAddr(s.nodeID)
	host, port, err := net.SplitHostPort(known)
	wanted := strconv.FormatInt(s.config.AnnouncedPort(), 10)
	if err != nil || port == wanted {
		return nil
	}
	return fsm.SetNode(s.nodeID, net.JoinHostPort(host, wanted))
}

// announcePort proposes a new entry in the node table if the client port has changed: after a CONFIG SET, or at the first start
// after one. It does not wait for the result; tick calls it again and again.
func (s *Server) announcePort() {
	if !s.ready.Load() || !s.listeners.Started() || s.announcing.Load() {
		return
	}
	if item := s.announceItem(); item != nil {
		s.startTask(&s.announcing, func() { s.root.tryItem(item) })
	}
}
