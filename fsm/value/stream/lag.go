package stream

import (
	"sort"

	"github.com/redraftdb/redraft/fsm/internal/ordered"
)

// Advance records that the group has read an entry.
func (s *Stream) Advance(g *Group, id ID) {
	if id.Compare(g.LastID) <= 0 {
		return
	}
	if g.EntriesRead != ReadUnknown && !s.hasDeletedSince(id) {
		g.EntriesRead++
	} else if s.EntriesAdded > 0 {
		g.EntriesRead = s.Position(id)
	}
	g.LastID = id
}

// hasDeletedSince reports whether XDEL has deleted an entry whose ID is at least start. Deletions before the first remaining entry do not
// count.
func (s *Stream) hasDeletedSince(start ID) bool {
	return s.length > 0 && s.MaxDeletedID != ID{} && s.FirstID.Compare(s.MaxDeletedID) <= 0 && start.Compare(s.MaxDeletedID) <= 0
}

// Position returns the number of entries that were ever added with IDs up to id, or ReadUnknown if deletions make
// it impossible to tell.
func (s *Stream) Position(id ID) int64 {
	added := int64(s.EntriesAdded)
	cmpLast := id.Compare(s.LastID)
	switch {
	case added == 0:
		return 0
	case cmpLast == 0 || (s.length == 0 && cmpLast < 0):
		return added
	case cmpLast > 0:
		return ReadUnknown
	case s.MaxDeletedID != ID{} && s.MaxDeletedID.Compare(s.FirstID) >= 0:
		return ReadUnknown
	}
	switch id.Compare(s.FirstID) {
	case -1:
		return added - int64(s.length)
	case 0:
		return added - int64(s.length) + 1
	}
	return ReadUnknown
}

// Lag returns the number of entries that the group has not read yet. ok is false if that cannot be determined.
func (s *Stream) Lag(g *Group) (lag int64, ok bool) {
	switch {
	case s.EntriesAdded == 0:
		return 0, true
	case g.EntriesRead != ReadUnknown && !s.hasDeletedSince(g.LastID):
		return int64(s.EntriesAdded) - g.EntriesRead, true
	}
	read := s.Position(g.LastID)
	return int64(s.EntriesAdded) - read, read != ReadUnknown
}

// AdvanceOverGaps is like Stream.Advance, but also allows for the entries that were trimmed or deleted before the group could read them.
func (g *Group) AdvanceOverGaps(s *Stream, id ID) {
	if id.Compare(g.LastID) <= 0 {
		return
	}
	if g.LastID.Compare(s.FirstID) >= 0 && g.canKeepCounting(s) {
		g.EntriesRead++
	} else if s.EntriesAdded > 0 {
		g.EntriesRead = s.positionAfterGaps(id)
	}
	g.LastID = id
}

// LagOverGaps is like Stream.Lag, but does not count the entries that were trimmed before the group could read them.
func (g *Group) LagOverGaps(s *Stream) (lag int64, ok bool) {
	if s.EntriesAdded == 0 {
		return 0, true
	}
	if s.length == 0 || (g.LastID.Compare(s.FirstID) < 0 && s.MaxDeletedID.Compare(s.FirstID) < 0) {
		return int64(s.length), true
	}
	read := g.EntriesRead
	if !g.canKeepCounting(s) {
		read = s.positionAfterGaps(g.LastID)
	}
	return int64(s.EntriesAdded) - read, read != ReadUnknown
}

// canKeepCounting reports whether the group knows how many entries it has read, and has passed all deleted ones.
func (g *Group) canKeepCounting(s *Stream) bool {
	passedDeleted := s.MaxDeletedID == ID{} || s.MaxDeletedID.Compare(g.LastID) < 0
	return g.EntriesRead != ReadUnknown && passedDeleted
}

// positionAfterGaps is like Position, but also returns ReadUnknown for every ID other than 0-0 that is smaller than MaxDeletedID. It is for
// a stream that has entries.
func (s *Stream) positionAfterGaps(id ID) int64 {
	if id != (ID{}) && id.Compare(s.MaxDeletedID) < 0 {
		return ReadUnknown
	}
	return s.Position(id)
}

// RadixNodes returns what XINFO STREAM reports as radix-tree-nodes. Redis keeps a stream's nodes in a radix tree, keyed by their IDs. The
// result is the number of tree nodes that such a tree would have for this stream.
func (s *Stream) RadixNodes() int {
	ids := make([][16]byte, 0, s.nodes.Len())
	ordered.Scan(s.nodes, func(n *node) bool {
		ids = append(ids, n.id.Binary())
		return true
	})
	if len(ids) == 0 {
		return 1
	}
	return radixNodes(ids, 0)
}

// radixNodes counts the nodes of the subtree for ids, which are sorted and share their first depth bytes. The subtree has one node for any
// further bytes that all ids share, and one node that is a leaf or branches into smaller subtrees.
func radixNodes(ids [][16]byte, depth int) int {
	first := ids[0]
	last := ids[len(ids)-1]
	end := depth
	for end < len(first) && first[end] == last[end] {
		end++
	}
	nodes := 1
	if end > depth {
		nodes++
	}
	for end < len(first) && len(ids) > 0 {
		b := ids[0][end]
		same := sort.Search(len(ids), func(i int) bool { return ids[i][end] > b })
		nodes += radixNodes(ids[:same], end+1)
		ids = ids[same:]
	}
	return nodes
}
