package value

import (
	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Quicklist is the large form of a list: a sequence of nodes. A node is a listpack of elements or, if it is
// "plain", one element that is too long for a listpack. Finding an element by its index takes logarithmic time.
//
// The division into nodes depends on the history of changes and is part of a snapshot, so all members of the cluster must agree on it. The
// rules are the same as in Redis.
//
// A Quicklist that a view can see must not be changed; Writable returns a writable Quicklist, which shares the nodes and copies each node
// before first changing it. Methods that change a Quicklist need the Memory in which it was created, and panic if a view sees the
// Quicklist.
type Quicklist struct {
	root  *listBranch
	bytes int64 // total size of the nodes
	born  uint32
}

// ListLimits determine how elements are divided into nodes. All members of the cluster have the same limits.
type ListLimits struct {
	// Fill is list-max-listpack-size. If it is positive, it is the maximum number of elements in a node. If it is
	// negative, it selects the maximum size of a node, from -1 for 4 KiB to -5 for 64 KiB.
	Fill int
	// Packed is the length in bytes at or above which an element becomes a plain node.
	Packed int
	// Listpack selects the rules of Redis 8.6: a list that fits into one node has the encoding listpack, and an element that does
	// not fit into any node is a plain node.
	Listpack bool
}

const (
	// maxPackedElement is the maximum length of an element in a listpack, whatever the limits are. maxNode is the size up to which a
	// listpack may grow when elements are replaced. It is bounded because a snapshot contains each node as one string.
	maxPackedElement = 32 << 20
	maxNode          = 64 << 20

	defaultPacked   = 1 << 30 // ListLimits.Packed, unless DEBUG QUICKLIST-PACKED-THRESHOLD has changed it
	maxCountedNode  = 8 << 10 // maximum size of a node in bytes if Fill limits the number of elements
	maxFill         = 1<<15 - 1
	elementOverhead = 8  // bytes that Redis adds to an element's length when it checks the limits
	packOverhead    = 11 // bytes that Redis 7.0 assumes to be saved when two listpacks are merged
)

// isPlain reports whether an element of n bytes becomes a plain node.
func (l ListLimits) isPlain(n int) bool {
	if l.Listpack && l.Packed == defaultPacked {
		return n > l.nodeBytes()
	}
	return n >= l.Packed || n > maxPackedElement
}

// nodeBytes returns the size up to which a node may grow when elements are added.
func (l ListLimits) nodeBytes() int {
	if l.Fill < 0 {
		return 2048 << min(-l.Fill, 5)
	}
	return maxCountedNode
}

// allow reports whether a node may have the given size in bytes and number of elements.
func (l ListLimits) allow(bytes, elements int) bool {
	return bytes <= l.nodeBytes() && (l.Fill < 0 || elements <= min(max(l.Fill, 1), maxFill))
}

// accepts reports whether another element of n bytes may be added to a node.
func (l ListLimits) accepts(p *listChild, n int) bool {
	return !p.plain && !l.isPlain(n) && l.allow(len(p.bytes)+n+elementOverhead, p.elements+1)
}

// allowMerge reports whether two nodes may be merged.
func (l ListLimits) allowMerge(a, b *listChild) bool {
	saved := packOverhead
	if l.Listpack {
		saved = listpack.HeaderSize + 1
	}
	return !a.plain && !b.plain && l.allow(len(a.bytes)+len(b.bytes)-saved, a.elements+b.elements)
}

// NewQuicklist returns an empty Quicklist.
func NewQuicklist(m *Memory) *Quicklist {
	return &Quicklist{root: &listBranch{born: m.Epoch}, born: m.Epoch}
}

// Len returns the number of elements.
func (q *Quicklist) Len() int { return q.root.asChild().elements }

// Nodes returns the number of nodes.
func (q *Quicklist) Nodes() int { return q.root.asChild().nodes }

// Bytes estimates the memory that the list takes. The result depends on the list's nodes alone, so that all members of the cluster agree.
func (q *Quicklist) Bytes() int64 {
	const overhead, perNode = 96, 80
	return overhead + perNode*int64(q.Nodes()) + q.bytes
}

// Private reports whether the list may be changed because no view sees it.
func (q *Quicklist) Private(m *Memory) bool { return m.Private(q.born) }

// Writable returns the list itself if it may be changed, and otherwise a list with the same contents, which the owner uses from now on.
func (q *Quicklist) Writable(m *Memory) *Quicklist {
	m.Expect(1)
	if q.Private(m) {
		return q
	}
	c := *q
	c.born = m.Epoch
	return &c
}

// Fork is like Writable with the signature that Large requires.
func (q *Quicklist) Fork(m *Memory) Large { return q.Writable(m) }

// CopyTo returns an independent copy with equal nodes.
func (q *Quicklist) CopyTo(to *Memory, _ Cells) Large {
	c := NewQuicklist(to)
	for k := range q.Nodes() {
		p := *q.root.at(k)
		p.bytes = cloneLong(p.bytes)
		c.addNode(to, k, p)
	}
	return c
}

// CellBytes returns 0: a list does not use cells of the arena.
func (q *Quicklist) CellBytes() int64 { return 0 }

// FreeSome does nothing: a list has no cells to free.
func (q *Quicklist) FreeSome(*Memory, int) (freed int, done bool) { return 0, true }

// Defragment does nothing: a list has no cells to move.
func (q *Quicklist) Defragment(*Memory, uint32, int) (next uint32, more bool) { return 0, false }

// writableRoot returns the root in a writable state. It panics if a view sees the list.
func (q *Quicklist) writableRoot(m *Memory) *listBranch {
	if !q.Private(m) {
		panic("value: change of a list that a view sees")
	}
	q.root = q.root.writable(m)
	return q.root
}

// addNode inserts a node before node k, or appends it if k is the number of nodes.
func (q *Quicklist) addNode(m *Memory, k int, p listChild) {
	if m.Journaling() {
		m.Journal(Undo{Target: (*addedNode)(q), At: k})
	}
	p.nodes = 1
	p.born = m.Epoch
	root := q.writableRoot(m)
	if right := root.insert(m, k, p); right != nil {
		q.root = &listBranch{children: []listChild{root.asChild(), right.asChild()}, born: m.Epoch}
	}
	q.bytes += int64(len(p.bytes))
}

// addElement creates a node with one element and inserts it before node k, or appends it if k is the number of
// nodes.
func (q *Quicklist) addElement(m *Memory, k int, v []byte, limits ListLimits) {
	p := listChild{elements: 1, plain: limits.isPlain(len(v))}
	if p.plain {
		p.bytes = cloneLong(v)
	} else {
		p.bytes = listpack.New(nil).SpliceInPlace(listpack.HeaderSize, listpack.HeaderSize, 1, v)
	}
	q.addNode(m, k, p)
}

// removeNode removes node k.
func (q *Quicklist) removeNode(m *Memory, k int) {
	if m.Journaling() {
		q.removing(m, k)
	}
	root := q.writableRoot(m)
	q.bytes -= int64(len(root.at(k).bytes))
	root.remove(m, k)
	for len(q.root.children) == 1 && q.root.children[0].branch != nil {
		q.root = q.root.children[0].branch.writable(m)
	}
}

// editNode replaces the listpack of node k with the result of apply, which may overwrite the listpack that it is given.
func (q *Quicklist) editNode(m *Memory, k int, e edit, apply func(lp listpack.Listpack) listpack.Listpack) {
	p := q.writableRoot(m).writableNode(m, k, e.delta)
	if m.Journaling() {
		q.editing(m, k, p.pack(), e)
	}
	q.bytes -= int64(len(p.bytes))
	if !m.Private(p.born) {
		p.bytes = bigcopy.Clone(p.bytes)
	}
	p.bytes = apply(p.pack())
	p.born = m.Epoch
	if len(p.bytes) < cap(p.bytes)/2 {
		p.bytes = bigcopy.Clone(p.bytes) // release unused capacity
	}
	q.bytes += int64(len(p.bytes))
}

// spliceNode replaces some elements of node k with vs.
func (q *Quicklist) spliceNode(m *Memory, k int, e edit, vs ...[]byte) {
	q.editNode(m, k, e, func(lp listpack.Listpack) listpack.Listpack { return lp.SpliceInPlace(e.from, e.to, e.delta, vs...) })
}

// insertInNode inserts an element into node k, at position pos.
func (q *Quicklist) insertInNode(m *Memory, k, pos int, v []byte) {
	offset := q.root.at(k).pack().OffsetOf(pos)
	q.spliceNode(m, k, edit{offset, offset, 1}, v)
}

// deleteFromNode removes n elements from node k, beginning at position pos.
func (q *Quicklist) deleteFromNode(m *Memory, k, pos, n int) {
	p := q.root.at(k)
	if n == p.elements {
		q.removeNode(m, k)
		return
	}
	q.spliceNode(m, k, edit{p.pack().OffsetOf(pos), p.pack().OffsetOf(pos + n), -n})
}
