package document

import (
	"cmp"
	"slices"
)

// This file contains the operations on arrays and objects, in both their packed and their large form.

// run returns the entries of a packed container.
func (n Node) run() run { return run{data: n.packed[1:]} }

func (n Node) layout() layout {
	switch {
	case n.tag() == tagArray:
		return elements
	case n.tree == nil:
		return members
	}
	return sortedMembers
}

// resolve converts a negative index in s to one that counts from the start. It also reports whether s applies to n:
// a name needs an object, and an index needs an array.
func (n Node) resolve(s Step) (_ Step, applies bool) {
	if s.Name != nil {
		return s, n.tag() == tagObject
	}
	if s.Index < 0 {
		s.Index = max(0, s.Index+n.Len())
	}
	return s, n.tag() == tagArray
}

// advance skips to the entry that s names, and reports whether that entry exists. s must be a result of Node.resolve.
func (r *run) advance(l layout, s Step) bool {
	if l == elements {
		r.skip(l, s.Index)
	} else {
		r.seek(l, s.Name)
	}
	return r.more()
}

func (n Node) find(s Step) (_ entry, found bool) {
	s, applies := n.resolve(s)
	if !applies {
		return entry{}, false
	}
	var r run
	if n.tree == nil {
		r = n.run()
	} else {
		p, i := n.tree.root, 0
		for ; p.children != nil; p = p.children[i] {
			i, s = p.descend(s)
		}
		r = p.run
	}
	if l := n.layout(); r.advance(l, s) {
		return r.next(l), true
	}
	return entry{}, false
}

// position returns the stored position of the child that s names or, if there is no such child, the position at which to insert it.
func (n Node) position(s Step) int {
	s, _ = n.resolve(s)
	switch n.layout() {
	case members:
		r := n.run()
		return r.seek(members, s.Name)
	case sortedMembers:
		return n.tree.root.rank(s.Name)
	}
	return s.Index
}

// stored yields the entries in the order in which they are stored.
func (n Node) stored(yield func(entry) bool) { n.storedFrom(0, yield) }

func (n Node) storedFrom(position int, yield func(entry) bool) {
	if n.tree != nil {
		n.tree.root.each(n.layout(), position, yield)
	} else if n.IsContainer() {
		n.run().each(n.layout(), position, yield)
	}
}

// ordered yields the entries in the order that clients see.
func (n Node) ordered(yield func(entry) bool) {
	if n.layout() != sortedMembers {
		n.stored(yield)
		return
	}
	for _, m := range n.bookmarks() {
		if !yield(m.member()) {
			return
		}
	}
}

// bookmarks returns a bookmark for each member of a large object, in the order that clients see.
func (n Node) bookmarks() []bookmark {
	marks := n.tree.root.appendBookmarks(make([]bookmark, 0, n.Len()))
	if n.tree.nextOrder == uint64(len(marks)) { // the order numbers have no gaps, so each is its member's index
		for i := range marks {
			for j := marks[i].order; j != uint64(i); j = marks[i].order {
				marks[i], marks[j] = marks[j], marks[i]
			}
		}
	} else {
		slices.SortFunc(marks, func(a, b bookmark) int { return cmp.Compare(a.order, b.order) })
	}
	return marks
}

// A bookmark records where a member of a large object begins: its leaf, and its offsets in the data and large slices of that leaf.
type bookmark struct {
	order       uint64
	leaf        *page
	data, large int32
}

func (m bookmark) member() entry {
	r := run{m.leaf.data[m.data:], m.leaf.large[m.large:]}
	return r.next(members)
}

func (p *page) appendBookmarks(marks []bookmark) []bookmark {
	for _, child := range p.children {
		marks = child.appendBookmarks(marks)
	}
	for r := p.run; r.more(); {
		head := p.before(r)
		marks = append(marks, bookmark{r.next(sortedMembers).order, p, int32(len(head.data)), int32(len(head.large))})
	}
	return marks
}

// spliced returns a modified copy of a container, in the form that suits its new size.
func (n Node) spliced(s splice, m Meter) Node {
	if n.tree == nil {
		m.Spend(workValue + int64(n.Size()/writtenPerUnit))
		r := n.run().spliced(n.packed[:1], n.layout(), s)
		if r.fitsPacked() {
			return Node{packed: r.data}
		}
		b := builder{meter: m}
		b.begin(n.tag())
		b.data = append(b.data, r.data[1:]...)
		b.large = r.large
		m.Spend(maxPacked)
		b.end(mark{})
		return b.result()
	}
	m.Spend(workPages)
	n.tree = n.tree.spliced(n.layout(), s)
	if n.isLarge() {
		return n
	}
	m.Spend(maxPacked)
	small := Node{packed: append(make([]byte, 0, n.Size()), n.tag())}
	for e := range n.ordered {
		small.packed = run{data: small.packed}.append(small.layout(), e).data
	}
	return small
}

// fitsPacked reports whether r, which holds a tag followed by entries, is small enough to be a packed container.
func (r run) fitsPacked() bool { return len(r.data) <= maxPacked && len(r.large) == 0 }
