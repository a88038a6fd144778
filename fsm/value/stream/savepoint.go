package stream

import (
	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/listpack"
)

// While a savepoint is journaling (see value.Memory), a stream changes in place:
//
//   - Writable saves the Stream struct, which keeps the trees. The stream copies a tree before it changes it.
//   - Groups, consumers and blocks of pending entries are copied on write (value.Memory.Exclusive).
//   - Changes of a node are journaled, so that XADD need not copy the last node.

// A savedStream is a stream as it was before its first change in a savepoint.
type savedStream struct {
	stream *Stream
	old    Stream
}

func (s *Stream) save(m *value.Memory) {
	saved, found := m.TakeSpare().(*savedStream)
	if !found {
		saved = new(savedStream)
		m.LeaveSpare(saved)
	}
	saved.stream = s
	saved.old = *s
	m.Journal(value.Undo{Target: saved})
	s.generation = m.Generation
	s.sharesNodes = true
	s.sharesGroups = true
	s.Producers = s.Producers.Fork()
}

// Undo implements value.Undoer.
func (s *savedStream) Undo(*value.Memory, *value.Undo) { *s.stream = s.old }

// Clear implements value.Reusable.
func (s *savedStream) Clear() { *s = savedStream{} }

// ownNodes returns the tree of nodes for a change.
func (s *Stream) ownNodes() ordered.Tree[*node] {
	if s.sharesNodes {
		s.nodes = ordered.Copy(s.nodes)
		s.sharesNodes = false
	}
	return s.nodes
}

// ownGroups returns the tree of groups for a change.
func (s *Stream) ownGroups() ordered.Tree[*Group] {
	if s.sharesGroups {
		s.groups = ordered.Copy(s.groups)
		s.sharesGroups = false
	}
	return s.groups
}

// journalCounts journals a change of the counts in a node's head, and the appending of an entry that may follow it.
func (h *nodeHead) journalCounts(m *value.Memory, live, deleted int64) {
	const maxShort, shortSize = 127, 2 // a count up to maxShort takes shortSize bytes
	changed := h.pack
	if short := h.names-listpack.HeaderSize <= 3*shortSize; short && max(live, deleted) <= maxShort { // so the entries do not move
		changed = changed[:h.names]
	}
	m.Journal(value.Undo{Target: (*countedNode)(h.node), N: uint64(h.elements), A: uint32(h.pack[h.pack.End()]), Bytes: h.pack})
	m.Overwriting(changed)
}

// A countedNode had the listpack Undo.Bytes, with Undo.N elements and the last byte Undo.A.
type countedNode node

// Undo implements value.Undoer.
func (n *countedNode) Undo(_ *value.Memory, u *value.Undo) {
	n.pack = u.Bytes
	n.pack[len(n.pack)-1] = byte(u.A)
	n.elements = uint32(u.N)
}
