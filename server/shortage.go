package server

import (
	"context"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/resp"
)

// The leader refuses commands that need what the cluster is short of: memory, disk space, or followers that respond. On other
// nodes the gates in this file let all commands pass, and the leader decides when it gets them. In a spread cluster they do so on
// every node, because a gate does not know the group of a command yet.

// memoryGate refuses commands that need memory when none is left. Within a transaction it then refuses to queue any command, as
// in Redis, because the queue needs memory too. A client with client-side caching waits for the eviction, so that it gets the
// invalidations before its next read.
func memoryGate(s *session, e *commandInfo, _ [][]byte) string {
	if s.usesMap() || s.pinned && s.multi.open || !s.group.overMemory() { // admitItems checks the transactions of a spread cluster
		return ""
	}
	takes := e.spec.Is(command.DenyOOM) || s.multi.open && !e.spec.Is(command.RunInMulti) || e.spec.Is(command.RunQueue) && s.multi.takesMemory()
	if !s.group.leads() || !takes && !e.writes() && s.tracks == nil {
		return ""
	}
	defer s.deadline.End()
	if !takes && !e.writes() {
		s.group.eviction.WaitEvicted(s.beginRequest())
		return ""
	}
	if s.group.makeRoom(s.beginRequest()) || !takes {
		return ""
	}
	return errOOM
}

// takesMemory reports whether the transaction has a command that is refused when memory is short.
func (t *transaction) takesMemory() bool {
	return slices.ContainsFunc(t.queue, func(q queued) bool { return q.spec.Is(command.DenyOOM) })
}

// diskGate refuses commands that may enlarge the data while the disks are nearly full. They are the same commands that are
// refused when memory is short; reads and deletions are not affected. Scripts and transactions are checked when they are proposed
// (admitItems).
func diskGate(s *session, e *commandInfo, _ [][]byte) string {
	if e.spec.Is(command.DenyOOM) && s.group.disksFull() && !s.usesMap() {
		return errDisksFull
	}
	return ""
}

// replicasGate refuses writes while there are too few followers (min-replicas-to-write). A script that does not declare its flags
// may not write at all, so it is refused only when it does (scriptHandler).
func replicasGate(s *session, e *commandInfo, args [][]byte) string {
	if !s.srv.minReplicas() || s.usesMap() || !e.writes() && !(e.spec.Is(command.RunQueue) && s.multi.writes()) {
		return ""
	}
	if e.route == asScript {
		if hint := s.srv.machine.HintScript(e.spec, args); hint.ReadsOnly || !hint.Declared {
			return ""
		}
	}
	return s.group.replicasError()
}

// minReplicas reports whether min-replicas-to-write is set.
func (s *Server) minReplicas() bool {
	least, _ := s.machine.MinReplicas()
	return least > 0
}

// replicasError returns the error with which this node refuses writes if it leads and has too few followers, or an empty string.
func (g *group) replicasError() string {
	if !g.leads() || !g.tooFewReplicas() {
		return ""
	}
	return errNoReplicas
}

// tooFewReplicas reports whether this node, which leads, must refuse writes because of min-replicas-to-write.
func (g *group) tooFewReplicas() bool {
	least, seconds := g.srv.machine.MinReplicas()
	return least > 0 && g.goodReplicas(seconds) < least
}

// refusals has an element for each item of a proposal: the error text if the item is kept out of the log, otherwise an empty
// string. It is nil if no item is refused.
type refusals []string

// first returns the error of the first refused item, or an empty string.
func (r refusals) first() string {
	for _, text := range r {
		if text != "" {
			return text
		}
	}
	return ""
}

// admitItems returns the items that may go into the log, in the form for the log, and the errors of the others. It refuses items if
// this node, which leads, is out of memory, or the disks are out of space.
func (g *group) admitItems(ctx context.Context, items [][]byte) (taken [][]byte, refused refusals) {
	full, poor := g.disksFull(), g.overMemory() && !g.makeRoom(ctx)
	if !full && !poor {
		return items, nil
	}
	for i, item := range items {
		if item = g.machine.AdmitShort(item, full); item != nil {
			taken = append(taken, item)
			continue
		}
		if refused == nil {
			refused = make(refusals, len(items))
		}
		if refused[i] = errOOM; full {
			refused[i] = errDisksFull
		}
	}
	return taken, refused
}

// withRefusals inserts the errors of refused items between the replies to the others.
func withRefusals(replies []byte, refused refusals) []byte {
	if refused == nil {
		return replies
	}
	var all []byte
	for _, text := range refused {
		if text != "" {
			all = append(all, "-"+text+"\r\n"...)
			continue
		}
		n := resp.ReplyLen(replies)
		all, replies = append(all, replies[:n]...), replies[n:]
	}
	return all
}

// withRefusalItems inserts items that answer with an error in the places of refused ones. So the log has the replies to all items, and
// the node that has forwarded them can get the replies from there.
func withRefusalItems(items [][]byte, refused refusals) [][]byte {
	all := make([][]byte, len(refused))
	for i, text := range refused {
		if text != "" {
			all[i] = fsm.Refusal(text == errDisksFull)
			continue
		}
		all[i], items = items[0], items[1:]
	}
	return all
}

// asksReplicas reports whether min-replicas-to-write applies to one of the items, because it is a write.
func (s *Server) asksReplicas(items [][]byte) bool {
	return slices.ContainsFunc(items, func(item []byte) bool { return s.machine.HasFlag(item, command.Write) })
}
