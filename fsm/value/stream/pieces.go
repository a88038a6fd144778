package stream

import (
	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/value"
)

// The methods in this file let a stream be copied a piece at a time.

// Slice returns a stream that has the IDs and counters of s, no groups, and the nodes of s whose IDs are at least start. It ends with the
// node that brings the total to size bytes or more. The slice shares its nodes with s, so it may only be used for Encode. If hasMore is
// true, the following slice begins at nextStart.
func (s *Stream) Slice(start ID, size int) (slice *Stream, nextStart ID, hasMore bool) {
	slice = New(new(value.Memory))
	slice.LastID = s.LastID
	slice.FirstID = s.FirstID
	slice.MaxDeletedID = s.MaxDeletedID
	slice.EntriesAdded = s.EntriesAdded
	ordered.Ascend(s.nodes, &node{id: start}, func(n *node) bool {
		hasMore = slice.Nodes() > 0 && slice.packedBytes >= int64(size)
		if hasMore {
			nextStart = n.id
			return false
		}
		return slice.appendNode(n)
	})
	return slice, nextStart, hasMore
}

// AppendSlice takes over the nodes of a slice that Decode has returned. It returns an error unless these nodes come after the nodes of s.
func (s *Stream) AppendSlice(slice *Stream) error {
	first, hasNodes := slice.nodes.Min()
	last, hadNodes := s.nodes.Max()
	newest, hasEntries := s.LastEntryID()
	startsAfter := func(id ID) bool { return first.id.Compare(id) > 0 }
	follows := hasNodes && (!hadNodes || startsAfter(last.id)) && (!hasEntries || startsAfter(newest))
	if slice.LastID != s.LastID || !follows {
		return formatError("slices that do not follow each other")
	}
	ordered.Scan(slice.nodes, s.appendNode)
	return nil
}

// appendNode adds a node after the others. It always returns true, so that it can be the callback of a B-tree iteration.
func (s *Stream) appendNode(n *node) bool {
	s.nodes.Set(n)
	s.length += uint64(n.counts().live)
	s.packedBytes += int64(len(n.pack))
	return true
}

// NextGroup returns the first group whose name is at least minName, or nil.
func (s *Stream) NextGroup(minName string) (next *Group) {
	ordered.Ascend(s.groups, &Group{name: minName}, func(g *Group) bool {
		next = g
		return false
	})
	return next
}

// NextConsumer returns the first consumer whose name is at least minName, or nil.
func (g *Group) NextConsumer(minName string) (next *Consumer) {
	ordered.Ascend(g.consumers, &Consumer{name: &minName}, func(c *Consumer) bool {
		next = c
		return false
	})
	return next
}
