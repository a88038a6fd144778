package server

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// The leader refuses commands that need what the cluster is short of: memory, disk space, or followers that respond. On other
// nodes the gates in this file let all commands pass, and the leader decides when it gets them. In a spread cluster they do so on
// every node, because a gate does not know the group of a command yet.

// memoryGate refuses commands that need memory when none is left. Within a transaction it then refuses to queue any command, as
// in Redis, because the queue needs memory too. A client with client-side caching waits for the eviction, so that it gets the
// invalidations before its next read.
func memoryGate(s *session, e *commands.Info, _ [][]byte) string {
	if s.usesMap() || s.pinned && s.multi.open || !s.group.OverMemory() { // AdmitItems checks the transactions of a spread cluster
		return ""
	}
	takes := e.Spec.Is(command.DenyOOM) || s.multi.open && !e.Spec.Is(command.RunInMulti) ||
		e.Spec.Is(command.RunQueue) && s.multi.takesMemory()
	if !s.group.Leads() || !takes && !e.Writes() && s.tracks == nil {
		return ""
	}
	defer s.deadline.End()
	if !takes && !e.Writes() {
		s.group.Eviction.WaitEvicted(s.beginRequest())
		return ""
	}
	if s.group.MakeRoom(s.beginRequest()) || !takes {
		return ""
	}
	return errs.OOM
}

// takesMemory reports whether the transaction has a command that is refused when memory is short.
func (t *transaction) takesMemory() bool {
	return slices.ContainsFunc(t.queue, func(q queued) bool { return q.Spec.Is(command.DenyOOM) })
}

// diskGate refuses commands that may enlarge the data while the disks are nearly full. They are the same commands that are
// refused when memory is short; reads and deletions are not affected. Scripts and transactions are checked when they are proposed
// (AdmitItems).
func diskGate(s *session, e *commands.Info, _ [][]byte) string {
	if e.Spec.Is(command.DenyOOM) && s.group.DisksFull() && !s.usesMap() {
		return errs.DisksFull
	}
	return ""
}

// replicasGate refuses writes while there are too few followers (min-replicas-to-write). A script that does not declare its flags
// may not write at all, so it is refused only when it does (scriptHandler).
func replicasGate(s *session, e *commands.Info, args [][]byte) string {
	if !s.srv.node.MinReplicas() || s.usesMap() || !e.Writes() && !(e.Spec.Is(command.RunQueue) && s.multi.writes()) {
		return ""
	}
	if e.Route == commands.AsScript {
		if hint := s.srv.node.Machine.HintScript(e.Spec, args); hint.ReadsOnly || !hint.Declared {
			return ""
		}
	}
	return s.group.ReplicasError()
}
