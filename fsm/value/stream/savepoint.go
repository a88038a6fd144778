package stream

import (
	"encoding/binary"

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

// shortHead is the size of a node's header and of its first three numbers, if none of them exceeds maxShort.
const (
	shortHead = listpack.HeaderSize + 3*2
	maxShort  = 127
)

// journalCounts journals a change of the counts in a node's head, and the appending of an entry that may follow it.
func (h *nodeHead) journalCounts(m *value.Memory, live, deleted int64) {
	m.Journal(value.Undo{Target: (*countedNode)(h.node), Bytes: h.pack, At: int(h.pack[h.pack.End()]), A: h.elements,
		N: binary.LittleEndian.Uint64(h.pack), B: binary.LittleEndian.Uint32(h.pack[8:shortHead])})
	if entriesMayMove := h.names > shortHead || max(live, deleted) > maxShort; entriesMayMove {
		m.Overwriting(h.pack)
	}
}

// A countedNode had the listpack Undo.Bytes, with Undo.A elements. Undo.N and Undo.B are its first shortHead bytes, and Undo.At is the last.
type countedNode node

// Undo implements value.Undoer.
func (n *countedNode) Undo(_ *value.Memory, u *value.Undo) {
	n.pack = u.Bytes
	binary.LittleEndian.PutUint64(n.pack, u.N)
	binary.LittleEndian.PutUint32(n.pack[8:], u.B)
	n.pack[len(n.pack)-1] = byte(u.At)
	n.elements = u.A
}
