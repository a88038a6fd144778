package value

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/value/listpack"
)

// branchWidth is the maximum number of children of a branch.
const branchWidth = 32

// listChild is a child of a branch: another branch or, at the lowest level, a node of the list.
type listChild struct {
	branch   *listBranch // nil for a node
	nodes    int         // number of list nodes below this child; 1 for a node
	elements int

	// Only for a node:

	bytes []byte // a listpack, or the only element of a plain node
	plain bool
	born  uint32 // epoch in which bytes was created
}

// pack returns the listpack of a node that is not plain.
func (p *listChild) pack() listpack.Listpack { return listpack.Listpack(p.bytes) }

// listBranch is an inner node of the tree whose leaves are the nodes of a Quicklist. It is a B-tree without keys: a
// leaf is found by its own index or by the index of an element. The shape of the branches depends on the history of
// changes, but nothing that a client sees depends on the shape.
type listBranch struct {
	children []listChild
	born     uint32
}

// writable returns the branch itself if it may be changed, and a copy otherwise.
func (b *listBranch) writable(m *Memory) *listBranch {
	if m.Private(b.born) {
		return b
	}
	return &listBranch{children: slices.Clone(b.children), born: m.Epoch}
}

// asChild returns the listChild that refers to b in its parent, with the totals of b.
func (b *listBranch) asChild() listChild {
	p := listChild{branch: b}
	for i := range b.children {
		p.nodes += b.children[i].nodes
		p.elements += b.children[i].elements
	}
	return p
}

// childWith returns the index of the child that contains node k, and the node's index within that child. If k is the number of nodes, the
// result is the position after the last node of the last child.
func (b *listBranch) childWith(k int) (i, rest int) {
	for i < len(b.children)-1 && k >= b.children[i].nodes {
		k -= b.children[i].nodes
		i++
	}
	return i, k
}

// at returns node k for reading.
func (b *listBranch) at(k int) *listChild {
	for {
		i, rest := b.childWith(k)
		p := &b.children[i]
		if p.branch == nil {
			return p
		}
		b, k = p.branch, rest
	}
}

// find returns the index of the node that contains element i, which must exist, and the element's position in it.
func (b *listBranch) find(i int) (k, at int) {
	for {
		n := 0
		for i >= b.children[n].elements {
			i -= b.children[n].elements
			k += b.children[n].nodes
			n++
		}
		if b.children[n].branch == nil {
			return k, i
		}
		b = b.children[n].branch
	}
}

// writableNode returns node k for a change, and adds delta to the element counts of the node and of the branches above it. b must be
// writable. The node's bytes are not copied yet, so a view may still see them.
func (b *listBranch) writableNode(m *Memory, k, delta int) *listChild {
	for {
		i, rest := b.childWith(k)
		p := &b.children[i]
		p.elements += delta
		if p.branch == nil {
			return p
		}
		p.branch = p.branch.writable(m)
		b, k = p.branch, rest
	}
}

// insert inserts a node before node k, or appends it. A branch that becomes too wide is split, and insert returns
// the right half.
func (b *listBranch) insert(m *Memory, k int, node listChild) (right *listBranch) {
	i, rest := b.childWith(k)
	if len(b.children) == 0 || b.children[i].branch == nil {
		b.children = slices.Insert(b.children, k, node)
		return b.split(m)
	}
	sub := b.children[i].branch.writable(m)
	other := sub.insert(m, rest, node)
	b.children[i] = sub.asChild()
	if other == nil {
		return nil
	}
	b.children = slices.Insert(b.children, i+1, other.asChild())
	return b.split(m)
}

// split moves the right half of a branch that is too wide to a new branch, which it returns.
func (b *listBranch) split(m *Memory) *listBranch {
	if len(b.children) <= branchWidth {
		return nil
	}
	const half = branchWidth / 2
	right := &listBranch{children: slices.Clone(b.children[half:]), born: m.Epoch}
	clear(b.children[half:]) // so that the garbage collector can free what they refer to
	b.children = b.children[:half]
	return right
}

// remove removes node k from a writable branch, and merges branches that have become narrow.
func (b *listBranch) remove(m *Memory, k int) {
	i, rest := b.childWith(k)
	if b.children[i].branch == nil {
		b.children = slices.Delete(b.children, k, k+1)
		return
	}
	sub := b.children[i].branch.writable(m)
	sub.remove(m, rest)
	if len(sub.children) == 0 {
		b.children = slices.Delete(b.children, i, i+1)
		return
	}
	b.children[i] = sub.asChild()
	i = max(i, 1) // try to merge the children i-1 and i
	if i == len(b.children) {
		return
	}
	if left, right := b.children[i-1].branch, b.children[i].branch; len(left.children)+len(right.children) <= branchWidth/2 {
		left = left.writable(m)
		left.children = append(left.children, right.children...)
		b.children[i-1] = left.asChild()
		b.children = slices.Delete(b.children, i, i+1)
	}
}
