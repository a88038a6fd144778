package value

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/arena"
)

// rankTree contains the members of a sorted set in order. It is a B-tree whose inner nodes count the entries below
// each child (an order-statistic tree), so the n-th entry and the rank of an entry are found in logarithmic time.
// It does not compare entries itself: insert takes a rank, and seek takes a predicate.
//
// A node that a view may read is copied before its first change in an epoch, so assigning a rankTree is enough to clone it. The shape of
// the tree depends on the history of changes, but nothing that a client sees depends on the shape.
type rankTree struct {
	root *rankNode // nil if there are no entries
}

// rankEntry is a member: its score and the cell that contains it.
type rankEntry struct {
	score float64
	ref   arena.Ref
}

const (
	// rankWidth is the number of entries or children at which a node is split.
	rankWidth = 128
	// rankMergeWidth is the number of entries or children below which a node is merged with a neighbour if
	// possible.
	rankMergeWidth = rankWidth / 4
)

type rankNode struct {
	born     uint32
	entries  []rankEntry // for a leaf
	children []rankChild // for an inner node
}

type rankChild struct {
	low  rankEntry // the first entry below the node
	size int       // number of entries below the node
	node *rankNode
}

func (r *rankTree) len() int {
	if r.root == nil {
		return 0
	}
	return r.root.size()
}

// seek returns the number of entries for which isBefore returns true. These entries must precede all others.
func (r *rankTree) seek(isBefore func(rankEntry) bool) int {
	rank, n := 0, r.root
	if n == nil {
		return 0
	}
	for n.children != nil {
		k := max(0, partition(n.children, func(k *rankChild) bool { return isBefore(k.low) })-1)
		for i := range k {
			rank += n.children[i].size
		}
		n = n.children[k].node
	}
	return rank + partition(n.entries, func(e *rankEntry) bool { return isBefore(*e) })
}

// partition returns the number of elements for which pred returns true. These elements must precede all others.
func partition[E any](s []E, pred func(*E) bool) int {
	low, high := 0, len(s)
	for low < high {
		if mid := (low + high) / 2; pred(&s[mid]) {
			low = mid + 1
		} else {
			high = mid
		}
	}
	return low
}

// at returns the entry with the given rank, 0 ≤ i < len().
func (r *rankTree) at(i int) rankEntry {
	n := r.root
	for n.children != nil {
		var k int
		k, i = n.find(i)
		n = n.children[k].node
	}
	return n.entries[i]
}

// walk calls visit, until it returns false, for the entries with ranks in [from, to), in ascending or reverse order. It
// reports whether visit never returned false.
func (r *rankTree) walk(from, to int, reverse bool, visit func(rankEntry) bool) bool {
	return r.root == nil || r.root.walk(from, to, reverse, visit)
}

// insert adds an entry at the given rank.
func (r *rankTree) insert(m *Memory, i int, e rankEntry) {
	if r.root == nil {
		r.root = &rankNode{born: m.Epoch, entries: []rankEntry{e}}
		return
	}
	r.root = r.root.writable(m)
	if right := r.root.insert(m, i, e, true); right != nil {
		r.root = &rankNode{born: m.Epoch, children: []rankChild{childOf(r.root), childOf(right)}}
	}
}

// remove removes the entry with the given rank, and returns it.
func (r *rankTree) remove(m *Memory, i int) rankEntry {
	r.root = r.root.writable(m)
	e := r.root.remove(m, i)
	for len(r.root.children) == 1 {
		r.root = r.root.children[0].node
	}
	if r.root.width() == 0 {
		r.root = nil
	}
	return e
}

// replace replaces the entry with the given rank.
func (r *rankTree) replace(m *Memory, i int, e rankEntry) {
	r.root = r.root.writable(m)
	r.root.replace(m, i, e)
}

// width returns the number of entries of a leaf, or of children of an inner node.
func (n *rankNode) width() int { return len(n.entries) + len(n.children) }

// size returns the number of entries in the node and below it.
func (n *rankNode) size() int {
	size := len(n.entries)
	for i := range n.children {
		size += n.children[i].size
	}
	return size
}

// childOf returns the rankChild that refers to n in its parent. n must not be empty.
func childOf(n *rankNode) rankChild {
	k := rankChild{size: n.size(), node: n}
	if n.children != nil {
		k.low = n.children[0].low
	} else {
		k.low = n.entries[0]
	}
	return k
}

// find returns the index of the child that contains the entry with rank i, and the rank of the entry within that child.
func (n *rankNode) find(i int) (k, rank int) {
	for i >= n.children[k].size {
		i -= n.children[k].size
		k++
	}
	return k, i
}

func (n *rankNode) walk(from, to int, reverse bool, visit func(rankEntry) bool) bool {
	if n.children == nil {
		for i := from; i < to; i++ {
			e := &n.entries[i]
			if reverse {
				e = &n.entries[from+to-1-i]
			}
			if !visit(*e) {
				return false
			}
		}
		return true
	}
	begin := 0
	if reverse {
		begin = n.size()
	}
	for i := range n.children {
		k := &n.children[i]
		if reverse {
			k = &n.children[len(n.children)-1-i]
			begin -= k.size
		}
		first := max(0, from-begin)
		last := min(to-begin, k.size)
		if first < last && !k.node.walk(first, last, reverse, visit) {
			return false
		}
		if !reverse {
			begin += k.size
		}
	}
	return true
}

// writable returns the node itself if it may be changed, and a copy otherwise.
func (n *rankNode) writable(m *Memory) *rankNode {
	if m.Private(n.born) {
		return n
	}
	c := &rankNode{born: m.Epoch}
	if n.children == nil {
		c.entries = append(make([]rankEntry, 0, cap(n.entries)), n.entries...)
	} else {
		c.children = append(make([]rankChild, 0, cap(n.children)), n.children...)
	}
	return c
}

// writableChild makes a child writable and returns it.
func (n *rankNode) writableChild(m *Memory, k int) *rankNode {
	n.children[k].node = n.children[k].node.writable(m)
	return n.children[k].node
}

// insert adds an entry at rank i. If the node becomes full, it is split, and insert returns the upper part. rightmost is true if n is the
// last node of its level.
func (n *rankNode) insert(m *Memory, i int, e rankEntry, rightmost bool) (right *rankNode) {
	if n.children == nil {
		n.entries = slices.Insert(n.entries, i, e)
		return n.split(m, i, rightmost)
	}
	k := 0 // an entry that falls between two children is appended to the left child
	for ; i > n.children[k].size; k++ {
		i -= n.children[k].size
	}
	node := n.writableChild(m, k)
	added := node.insert(m, i, e, rightmost && k == len(n.children)-1)
	n.children[k] = childOf(node)
	if added == nil {
		return nil
	}
	n.children = slices.Insert(n.children, k+1, childOf(added))
	return n.split(m, k+1, rightmost)
}

// split splits the node if it is full, and returns its upper part; otherwise it returns nil. i is the index of the latest insertion.
// Normally the node is split in half. When the set grows at one of its ends, the new entry gets its own node, so that the other node stays
// nearly full.
func (n *rankNode) split(m *Memory, i int, rightmost bool) (right *rankNode) {
	full := n.width()
	if full < rankWidth {
		return nil
	}
	cut := full / 2
	switch {
	case i == 0:
		cut = 1
	case rightmost && i == full-1:
		cut = full - 1
	}
	right = &rankNode{born: m.Epoch}
	if n.children == nil {
		right.entries = append(make([]rankEntry, 0, rankWidth), n.entries[cut:]...)
		n.entries = n.entries[:cut]
		return right
	}
	right.children = append(make([]rankChild, 0, rankWidth), n.children[cut:]...)
	clear(n.children[cut:])
	n.children = n.children[:cut]
	return right
}

func (n *rankNode) remove(m *Memory, i int) rankEntry {
	if n.children == nil {
		e := n.entries[i]
		n.entries = slices.Delete(n.entries, i, i+1)
		return e
	}
	k, i := n.find(i)
	node := n.writableChild(m, k)
	e := node.remove(m, i)
	if node.width() == 0 {
		n.children = slices.Delete(n.children, k, k+1)
		return e
	}
	n.children[k] = childOf(node)
	if node.width() < rankMergeWidth {
		merged := n.mergeNext(m, k)
		if !merged && k > 0 {
			n.mergeNext(m, k-1)
		}
	}
	return e
}

// mergeNext merges a child with the next one if both are small enough, and reports whether it did.
func (n *rankNode) mergeNext(m *Memory, k int) bool {
	if k+1 == len(n.children) || n.children[k].node.width()+n.children[k+1].node.width() > rankWidth/2 {
		return false
	}
	left := n.writableChild(m, k)
	right := n.children[k+1].node
	left.entries = append(left.entries, right.entries...)
	left.children = append(left.children, right.children...)
	n.children[k] = childOf(left)
	n.children = slices.Delete(n.children, k+1, k+2)
	return true
}

func (n *rankNode) replace(m *Memory, i int, e rankEntry) {
	if n.children == nil {
		n.entries[i] = e
		return
	}
	k, i := n.find(i)
	node := n.writableChild(m, k)
	node.replace(m, i, e)
	n.children[k] = childOf(node)
}
