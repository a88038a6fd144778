package server

import (
	"net"
	"strconv"

	"github.com/redraftdb/redraft/fsm"
)

// announceItem returns the item that corrects this node's client port in the node table of the cluster, or nil if the port is
// right. At the start, the cluster package has proposed the address that the node was started with.
func (s *Server) announceItem() []byte {
	known := s.node.ClientAddr(s.node.ID)
	host, port, err := net.SplitHostPort(known)
	wanted := strconv.FormatInt(s.node.Config.AnnouncedPort(), 10)
	if err != nil || port == wanted {
		return nil
	}
	return fsm.SetNode(s.node.ID, net.JoinHostPort(host, wanted))
}

// announcePort proposes a new entry in the node table if the client port has changed: after a CONFIG SET, or at the first start
// after one. It does not wait for the result; tick calls it again and again.
func (s *Server) announcePort() {
	if !s.node.Ready.Load() || !s.listeners.Started() || s.announcing.Load() {
		return
	}
	if item := s.announceItem(); item != nil {
		s.node.StartTask(&s.announcing, func() { s.groups.Root.TryItem(item) })
	}
}
