package stream

import "github.com/redraftdb/redraft/fsm/internal/ordered"

// NodeSize says how large a node of a stream is. A node has about a hundred entries, or one entry with any number of
// fields, so the time that it takes to read one node says nothing about the others.
type NodeSize struct {
	ID       ID    // ID of the first entry, which may be deleted
	Entries  int64 // excludes deleted entries
	Elements int64 // elements of the listpack: names, values and numbers
	Bytes    int64 // size of the listpack
}

func (n *node) size() NodeSize {
	return NodeSize{ID: n.id, Entries: n.counts().live, Elements: int64(n.elements), Bytes: int64(len(n.pack))}
}

// NodeAt returns the size of the node in which Stream.Entry would look for id, or the zero NodeSize if there is no such node.
func (s *Stream) NodeAt(id ID) NodeSize {
	if n := s.nodeOf(id); n.pack != nil {
		return n.size()
	}
	return NodeSize{}
}

// EachNode calls visit for the nodes that Range reads, in the same order, until it returns false. It does not read
// their entries.
func (s *Stream) EachNode(from, to ID, reverse bool, visit func(n NodeSize) bool) {
	if !s.mayContain(from, to) {
		return
	}
	if reverse {
		ordered.Descend(s.nodes, &node{id: to}, func(n *node) bool { return visit(n.size()) && n.id.Compare(from) > 0 })
		return
	}
	inOrder := func(n *node) bool { return n.id.Compare(to) <= 0 && visit(n.size()) }
	if from == (ID{}) { // fast path for every XADD that trims: the first node needs no search
		ordered.Scan(s.nodes, inOrder)
		return
	}
	ordered.Ascend(s.nodes, s.nodeOf(from), inOrder)
}
