package stream

import (
	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/value"
)

// TrimOptions says which entries Trim removes.
type TrimOptions struct {
	ByID   bool  // remove entries with IDs smaller than Min; otherwise keep the last Max entries
	Max    int64 // not negative
	Min    ID
	Approx bool  // remove whole nodes only
	Limit  int64 // remove at most this many entries; 0 means no limit
}

// Trim removes entries from the beginning of the stream and returns how many it removed.
func (s *Stream) Trim(m *value.Memory, t TrimOptions) int64 {
	var removed int64
	for {
		n, ok := s.nodes.Min()
		if !ok || (!t.ByID && s.length <= uint64(t.Max)) {
			break
		}
		h := n.counts()
		if t.Limit != 0 && removed+h.live > t.Limit {
			break
		}
		if s.trimsWhole(&h, &t) {
			s.dropNode(n)
			s.length -= uint64(h.live)
			removed += h.live
			continue
		}
		if !t.Approx {
			removed += s.trimInside(m, n, &t, nil)
		}
		break
	}
	if removed > 0 {
		s.findFirst()
	}
	return removed
}

// TrimEach is like Trim, but calls shouldRemove for each entry that t selects, and keeps the entry if the result is false. shouldRemove may
// change the groups. TrimEach does not look at any node that begins after lastID. As in Redis, it ignores t.Approx, and stops after the
// first node that t does not select as a whole, even if the stream is still too long.
func (s *Stream) TrimEach(m *value.Memory, t TrimOptions, lastID ID, shouldRemove func(ID) bool) (removed int64) {
	n, _ := s.nodes.Min()
	for ; n != nil && n.id.Compare(lastID) <= 0 && (t.ByID || s.length > uint64(t.Max)); n = s.nodeAfter(n) {
		h := n.counts()
		if t.Limit != 0 && removed+h.live > t.Limit {
			break
		}
		whole := s.trimsWhole(&h, &t)
		n = s.writableNode(m, n)
		removed += s.trimInside(m, n, &t, shouldRemove)
		if !whole {
			break
		}
		if n.counts().live == 0 {
			s.dropNode(n)
		}
	}
	if removed > 0 {
		s.findFirst()
	}
	return removed
}

// nodeAfter returns the first node that begins after n, or nil.
func (s *Stream) nodeAfter(n *node) (next *node) {
	ordered.Ascend(s.nodes, n, func(found *node) bool {
		if found.id != n.id {
			next = found
		}
		return next == nil
	})
	return next
}

// trimsWhole reports whether all entries of a node are to be removed. When trimming by ID, the IDs of deleted entries count as well.
func (s *Stream) trimsWhole(h *nodeHead, t *TrimOptions) bool {
	if !t.ByID {
		return s.length-uint64(h.live) >= uint64(t.Max)
	}
	full := h.head()
	e, _ := full.entryBefore(full.pack.End())
	return e.ID.Compare(t.Min) < 0
}

// trimInside flags the entries of a node that t selects as deleted. If shouldRemove is not nil, it keeps those for which shouldRemove
// returns false.
func (s *Stream) trimInside(m *value.Memory, n *node, t *TrimOptions, shouldRemove func(ID) bool) (removed int64) {
	h := s.writableNode(m, n).head()
	h.each(false, func(e *Entry) bool {
		reachedMin := t.ByID && e.ID.Compare(t.Min) >= 0
		shortEnough := !t.ByID && s.length <= uint64(t.Max)
		if reachedMin || shortEnough {
			return false
		}
		if !e.deleted() && (shouldRemove == nil || shouldRemove(e.ID)) {
			h.delete(m, e)
			s.length--
			removed++
		}
		return true
	})
	if removed > 0 {
		s.countDeleted(m, &h, removed)
	}
	return removed
}
