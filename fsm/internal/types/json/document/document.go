package document

import (
	"bytes"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/value"
)

// A Document is the value of a key.
type Document struct {
	module.Heap
	root       Node // if small, a private copy; if large, it may share memory with other Nodes
	generation generation
}

// A generation counts the forks of a document, starting at 1. A page or tree whose owner is the document's generation was copied by
// Overwrite since the last fork. So it is safe to change in place: no view (a copy of the state for long reads) sees it, and it occurs only
// once in the document. All other pages may be shared.
type generation uint32

// New returns a document. root must not be part of another document.
func New(root Node) *Document {
	d := &Document{generation: 1}
	d.SetRoot(root)
	return d
}

// Root returns the whole value.
func (d *Document) Root() Node { return d.root }

// SetRoot replaces the whole value with a new one, or with an edited copy of Root.
func (d *Document) SetRoot(root Node) {
	size, room := root.Size(), cap(d.root.packed)
	switch {
	case root.isLarge():
		d.root = root
	case !d.root.isLarge() && size <= room && room <= size+size/4:
		d.root.packed = append(d.root.packed[:0], root.packed...)
	default:
		d.root = Node{packed: bytes.Clone(root.packed)}
	}
}

// Overwrite replaces the value at a location with v in place, and reports whether it could. v must be a small scalar of the same Size as
// the old value, so that no length prefix or total size changes. Overwrite allocates only to copy a page that the document does not own
// yet; BenchmarkSet shows what that saves. It counts all work before it changes anything, because m may panic. It journals the
// change in mem.
func (d *Document) Overwrite(mem *value.Memory, at Location, v Node, m Meter) bool {
	if v.isLarge() || v.IsContainer() {
		return false
	}
	old, found := d.root.At(at, m)
	if !found || old.Size() != v.Size() {
		return false
	}
	if d.root.tree != nil {
		old = d.generation.own(&d.root, at)
	}
	mem.Overwriting(old.packed[:v.Size()])
	copy(old.packed, v.packed)
	return true
}

// own returns the small value at a location below the tree n, after making g the owner of all pages on the way.
func (g generation) own(n *Node, at Location) Node {
	if n.tree.owner != g {
		n.tree = new(*n.tree)
		n.tree.owner = g
	}
	s, _ := n.resolve(at[0])
	p, i := g.ownPage(&n.tree.root), 0
	for ; p.children != nil; p = g.ownPage(&p.children[i]) {
		i, s = p.descend(s)
	}
	rest := p.run
	rest.advance(n.layout(), s)
	child := rest.next(n.layout()).value
	if child.tree != nil {
		return g.own(&p.large[len(p.before(rest).large)-1], at[1:])
	}
	for _, s := range at[1:] {
		child, _ = child.Child(s)
	}
	return child
}

func (g generation) ownPage(link **page) *page {
	if p := *link; p.owner != g {
		*link = &page{run: p.clone(), children: slices.Clone(p.children), count: p.count, owner: g}
	}
	return *link
}

// Len returns a nominal number of elements, from which the work of copying or saving the document is computed.
func (d *Document) Len() int { return 1 + d.root.Size()/scannedPerUnit }

// Bytes estimates the memory of the document.
func (d *Document) Bytes() int64 {
	const header = 48
	return header + d.root.Bytes()
}

// Fork returns a document that shares all pages with d, and owns none.
func (d *Document) Fork(*value.Memory) value.Large {
	fork := New(d.root)
	fork.generation = d.generation + 1
	return fork
}

// CopyTo returns a document that shares no page with d.
func (d *Document) CopyTo(*value.Memory, value.Cells) value.Large { return New(d.root.deepCopy()) }

func (n Node) deepCopy() Node {
	if n.tree != nil {
		n.tree = new(*n.tree)
		n.tree.root = n.tree.root.deepCopy()
		n.tree.owner = 0
	}
	return n
}

func (p *page) deepCopy() *page {
	c := &page{run: p.clone(), children: slices.Clone(p.children), count: p.count}
	for i, n := range c.large {
		c.large[i] = n.deepCopy()
	}
	for i, child := range c.children {
		c.children[i] = child.deepCopy()
	}
	return c
}
