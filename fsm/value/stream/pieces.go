package stream

import "github.com/redraftdb/redraft/fsm/value"

// The methods in this file let a stream be copied a piece at a time.

// Slice returns a stream without groups that has the IDs and counters of s, and its nodes starting at an ID. It ends with the node
// that reaches size bytes. The result shares the nodes, so it is only for Encode. If more is set, the following slice begins at
// next.
func (s *Stream) Slice(from ID, size int) (slice *Stream, next ID, more bool) {
	slice = New(new(value.Memory))
	slice.LastID = s.LastID
	slice.FirstID = s.FirstID
	slice.MaxDeletedID = s.MaxDeletedID
	slice.EntriesAdded = s.EntriesAdded
	s.nodes.Ascend(&node{id: from}, func(n *node) bool {
		more = slice.Nodes() > 0 && slice.packedBytes >= int64(size)
		if more {
			next = n.id
			return false
		}
		return slice.appendNode(n)
	})
	return slice, next, more
}

// AppendSlice takes over the nodes of a slice that Decode has returned. It returns an error unless they follow those of s.
func (s *Stream) AppendSlice(slice *Stream) error {
	first, hasNodes := slice.nodes.Min()
	last, hadNodes := s.nodes.Max()
	newest, hasEntries := s.LastEntryID()
	startsAfter := func(id ID) bool { return first.id.Compare(id) > 0 }
	follows := hasNodes && (!hadNodes || startsAfter(last.id)) && (!hasEntries || startsAfter(newest))
	if slice.LastID != s.LastID || !follows {
		return formatError("slices that do not follow each other")
	}
	slice.nodes.Scan(s.appendNode)
	return nil
}

// appendNode adds a node after the others. It returns true, so that an iteration continues.
func (s *Stream) appendNode(n *node) bool {
	s.nodes.Set(n)
	s.length += uint64(n.counts().live)
	s.packedBytes += int64(len(n.pack))
	return true
}

// NextGroup returns the first group whose name is not smaller than from, or nil.
func (s *Stream) NextGroup(from string) (next *Group) {
	s.groups.Ascend(&Group{name: from}, func(g *Group) bool {
		next = g
		return false
	})
	return next
}

// NextConsumer returns the first consumer whose name is not smaller than from, or nil.
func (g *Group) NextConsumer(from string) (next *Consumer) {
	g.consumers.Ascend(&Consumer{name: &from}, func(c *Consumer) bool {
		next = c
		return false
	})
	return next
}
