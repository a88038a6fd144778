package document

import (
	"bytes"
	"slices"
	"sort"
)

// A tree is a large array or object: a B-tree in which each page knows its number of entries, so that a position can be found.
//
// The members of an object are sorted by name, and each has a number (entry.order) that gives its place in the order that clients see. That
// number takes about three bytes, whereas an index from names to positions would take more space than most members do. The price is that
// iteration has to sort the members by that number.
type tree struct {
	root      *page
	size      int    // the result of Node.Size
	overhead  int64  // the result of Node.overhead
	nextOrder uint64 // the entry.order of the next member that is added
	owner     generation
	tag       byte
}

// A page is either a leaf, which has a run, or an inner page, which has children. All leaves have the same depth. No leaf is empty,
// and no page has only one child.
type page struct {
	run
	children []*page
	count    int32 // number of entries in and below the page
	owner    generation
}

// The weight of a page approximates the work of searching or copying it, expressed in bytes.
const (
	minWeight    = 256
	usualWeight  = 512
	maxWeight    = 1024
	weightOfLink = 32 // the weight of a reference to a child page or a large value
)

func (r run) weight() int   { return len(r.data) + weightOfLink*len(r.large) }
func (p *page) weight() int { return p.run.weight() + weightOfLink*len(p.children) }

// newTree returns a tree that holds a copy of the entries in r. r must already have the layout of the tree's leaves.
func newTree(tag byte, r run) Node {
	n := Node{tree: &tree{tag: tag, size: 1, overhead: treeOverhead}}
	for rest, l := r, n.layout(); rest.more(); {
		n.tree.account(rest.next(l), 1)
	}
	n.tree.root = rootOf(leaves(n.layout(), r))
	return n
}

// account updates the totals for an entry that is added, with sign 1, or removed, with sign -1.
func (t *tree) account(e entry, sign int) {
	overhead := e.value.overhead()
	if t.tag == tagObject {
		overhead += e.name.overhead() + memberOverhead
		t.nextOrder = max(t.nextOrder, e.order+1)
	}
	t.size += sign * e.size()
	t.overhead += int64(sign) * overhead
}

// leaves copies a run into pages of about equal weight.
func leaves(l layout, r run) (pages []*page) {
	for r.more() {
		pagesLeft := max(1, r.weight()/usualWeight)
		restWeight := r.weight() - r.weight()/pagesLeft // what should remain after this page
		rest, count := r, int32(0)
		for ; rest.weight() > restWeight; count++ {
			rest.skip(l, 1)
		}
		pages = append(pages, &page{run: r.before(rest).clone(), count: count})
		r = rest
	}
	return pages
}

// parents distributes children evenly among new pages.
func parents(children []*page) (pages []*page) {
	for left := max(1, len(children)*weightOfLink/usualWeight); left > 0; left-- {
		p := &page{children: slices.Clone(children[:len(children)/left])}
		for _, child := range p.children {
			p.count += child.count
		}
		pages = append(pages, p)
		children = children[len(p.children):]
	}
	return pages
}

func rootOf(level []*page) *page {
	for len(level) > 1 {
		level = parents(level)
	}
	return level[0]
}

// redistribute copies the contents of adjacent pages into new pages of the usual weight.
func redistribute(l layout, pages ...*page) []*page {
	var all page
	for _, p := range pages {
		all.data = append(all.data, p.data...)
		all.large = append(all.large, p.large...)
		all.children = append(all.children, p.children...)
	}
	if all.children != nil {
		return parents(all.children)
	}
	return leaves(l, all.run)
}

// childAt returns the index of the child that contains position, and the position within that child. The position just past the last entry
// belongs to the last child.
func (p *page) childAt(position int) (i, within int) {
	for ; i < len(p.children)-1 && position >= int(p.children[i].count); i++ {
		position -= int(p.children[i].count)
	}
	return i, position
}

// childFor returns the index of the child in which name belongs.
func (p *page) childFor(name []byte) int {
	return sort.Search(len(p.children)-1, func(i int) bool { return bytes.Compare(p.children[i+1].firstName(), name) > 0 })
}

func (p *page) firstName() []byte {
	for p.children != nil {
		p = p.children[0]
	}
	r := p.run
	return r.field().packed[1:]
}

// descend returns the index of the child page to which s leads, and the step relative to that child. s.Index must not be negative.
func (p *page) descend(s Step) (i int, next Step) {
	if s.Name != nil {
		return p.childFor(s.Name), s
	}
	i, next.Index = p.childAt(s.Index)
	return i, next
}

// rank returns the number of members whose names are less than name.
func (p *page) rank(name []byte) (position int) {
	for p.children != nil {
		i := p.childFor(name)
		for _, child := range p.children[:i] {
			position += int(child.count)
		}
		p = p.children[i]
	}
	r := p.run
	if skipped := r.seek(sortedMembers, name); r.more() {
		return position + skipped
	}
	// The name is not in the leaf, so count the smaller names.
	for r = p.run; r.more() && bytes.Compare(r.next(sortedMembers).name.Text(), name) < 0; {
		position++
	}
	return position
}

// each yields the entries starting at a position, and reports whether yield wants more.
func (p *page) each(l layout, from int, yield func(entry) bool) bool {
	if p.children == nil {
		return p.run.each(l, from, yield)
	}
	first, from := p.childAt(from)
	for _, child := range p.children[first:] {
		if !child.each(l, from, yield) {
			return false
		}
		from = 0
	}
	return true
}

func (p *page) isHeavy() bool { return p.weight() > maxWeight && p.count > 1 }

// spliced returns a modified copy of the page. If the copy is too heavy or too light, the caller redistributes it.
func (p *page) spliced(l layout, s splice) *page {
	changed := &page{count: p.count + s.growth()}
	if p.children == nil {
		changed.run = p.run.spliced(nil, l, s)
		return changed
	}
	var i int
	i, s.position = p.childAt(s.position)
	children := slices.Clone(p.children)
	children[i] = children[i].spliced(l, s)
	switch {
	case children[i].isHeavy():
		children = slices.Concat(children[:i], redistribute(l, children[i]), children[i+1:])
	case children[i].weight() < min(minWeight, p.children[i].weight()): // it shrank and is too light, so merge it with a neighbour
		i = max(0, i-1)
		children = slices.Concat(children[:i], redistribute(l, children[i:i+2]...), children[i+2:])
	}
	changed.children = children
	return changed
}

// spliced returns a modified copy of the tree.
func (t *tree) spliced(l layout, s splice) *tree {
	changed := *t
	changed.root = t.root.spliced(l, s)
	if root := changed.root; root.isHeavy() {
		changed.root = rootOf(redistribute(l, root))
	} else if len(root.children) == 1 {
		changed.root = root.children[0]
	}
	if s.removed != nil {
		changed.account(*s.removed, -1)
	}
	if s.added != nil {
		changed.account(*s.added, 1)
	}
	return &changed
}
