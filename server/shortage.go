package server

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// queueGate refuses to queue commands in a transaction while the leader is short of memory, disk space or replicas, as Redis does. Without
// memory that applies to every command, because the queue needs some too. The decision that counts is made when a write is proposed
// (groups.Proposal). Followers and the nodes of a spread cluster leave it at that.
func queueGate(s *session, e *commands.Info, args [][]byte) string {
	if !s.multi.open || e.Spec.Is(command.RunInMulti) {
		return ""
	}
	node, root := s.srv.node, s.srv.groups.Root
	if node.ClusterMap().IsSpread() || !root.Leads() {
		return ""
	}
	if root.OverMemory() {
		s.flushPending() // it may free some
		defer s.client.Deadline.End()
		if !root.MakeRoom(s.client.Begin()) {
			return errs.OOM
		}
	}
	switch {
	case e.Spec.Is(command.DenyOOM) && root.DisksFull():
		return errs.DisksFull
	case root.TooFewReplicas() && node.DeclaresWrite(e.Spec, args):
		return errs.NoReplicas
	}
	return ""
}
