package document

import (
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A large document moves to another group in pieces (see module.Cutter). A piece is the tag of the root, followed by operations that extend
// the document in document order. Each piece starts at the root, so the receiving group needs no state besides the document. Within an
// array, the names are empty.
const (
	opAdd   = '+' // followed by a name and JSON text: appends a child
	opEnter = '>' // followed by a name: descends into that member, or into an array's last element
	opLeave = '<' // returns to the parent
)

// A cutter divides a document into pieces. If a child is a tree that does not fit in the current piece, the cutter adds it as an empty
// container and then enters it.
type cutter struct {
	root Node
	path []cursor // the containers that were entered, starting at the root; nil before the first piece
}

// A cursor is a position among the children of a tree.
type cursor struct {
	entry            // the tree, and its name in the parent
	marks []bookmark // nil for an array
	next  int
}

func cursorIn(e entry) cursor {
	if e.value.Kind() == Object {
		return cursor{entry: e, marks: e.value.bookmarks()}
	}
	return cursor{entry: e}
}

func (c *cursor) done() bool { return c.next == c.value.Len() }

func (c *cursor) take() (child entry) {
	if c.marks != nil {
		child = c.marks[c.next].member()
	} else {
		child, _ = c.value.find(Step{Index: c.next})
	}
	c.next++
	return child
}

// Cut implements module.Value.
func (d *Document) Cut() module.Cutter {
	if d.root.tree == nil {
		return nil
	}
	return &cutter{root: d.root}
}

// Next implements module.Cutter.
func (c *cutter) Next(dst []byte, maxCost int64) (_ []byte, work int64, more bool) {
	if c.path == nil {
		c.path = []cursor{cursorIn(entry{value: c.root})}
	}
	w := pieceWriter{data: append(dst, c.root.tag()), start: len(dst)}
	for _, entered := range c.path[1:] {
		w.operation(opEnter, entered.name)
	}
	maxCost = max(maxCost, 2*w.cost()) // however long the path is, repeating it at most doubles the cost
	for len(c.path) > 0 {
		switch innermost := &c.path[len(c.path)-1]; {
		case innermost.done():
			w.data = append(w.data, opLeave)
			c.path = c.path[:len(c.path)-1]
		case w.cost() >= maxCost:
			return w.data, w.work, true
		default:
			c.write(&w, innermost.take(), maxCost-w.cost())
		}
	}
	return w.data, w.work, false
}

// write adds child to the piece. If child is a tree that costs more than room, write adds an empty container instead, and enters it.
func (c *cutter) write(w *pieceWriter, child entry, room int64) {
	v := child.value
	room -= int64(v.Size())
	if v.tree == nil || (room > 0 && v.workOfLoading() <= room) {
		w.add(child.name, v)
		return
	}
	w.add(child.name, v.Emptied())
	w.operation(opEnter, child.name)
	c.path = append(c.path, cursorIn(child))
}

// workOfLoading estimates the work of parsing and checking the text of n. It visits all values.
func (n Node) workOfLoading() int64 { return 2*n.Work() + n.WorkDecoding() }

// A pieceWriter appends operations to data, and estimates the work of applying them in the receiving group.
type pieceWriter struct {
	data  []byte
	start int // offset in data at which the piece starts
	work  int64
	text  []byte // scratch space for the JSON text of a value
}

func (w *pieceWriter) cost() int64 { return int64(len(w.data)-w.start) + w.work }

func (w *pieceWriter) operation(op byte, name Node) {
	w.data = wire.AppendBytes(append(w.data, op), name.Text())
	w.work += workPages + maxPacked/scannedPerUnit + name.Work()
}

func (w *pieceWriter) add(name, v Node) {
	w.operation(opAdd, name)
	w.text = v.AppendJSON(w.text[:0])
	w.data = wire.AppendBytes(w.data, w.text)
	w.work += v.workOfLoading()
}

func addPiece(v module.Value, piece []byte, _ *value.Memory, work Meter) (_ module.Value, ok bool) {
	r := pieceReader{Reader: wire.NewReader(piece), ed: Editor{work}}
	empty := Node{packed: []byte{r.Byte()}}
	if v == nil {
		v = New(empty)
	}
	d := v.(*Document)
	if !empty.IsContainer() || d.root.tag() != empty.tag() {
		return nil, false
	}
	root, ok := r.fill(d.root, 1)
	if !ok || !r.Done() || root.Size() > MaxSize {
		return nil, false
	}
	d.SetRoot(root)
	return d, true
}

// A pieceReader runs the operations of a piece. Its methods take a container and its nesting depth, and return a modified copy
// of the container.
type pieceReader struct {
	wire.Reader
	ed      Editor
	scratch []byte
}

// fill runs operations until one leaves the container, or the piece ends.
func (r *pieceReader) fill(container Node, nesting int) (_ Node, ok bool) {
	for ok = true; ok && r.Len() > 0; {
		switch r.Byte() {
		case opAdd:
			container, ok = r.add(container, nesting)
		case opEnter:
			container, ok = r.enter(container, nesting)
		case opLeave:
			return container, true
		default:
			ok = false
		}
	}
	return container, ok
}

// location reads a name, and returns the one-step location of that member in an object, or of the last element in an array.
func (r *pieceReader) location(container Node) (_ Location, ok bool) {
	name := r.Bytes()
	if container.Kind() == Array {
		return Location{{Index: -1}}, len(name) == 0
	}
	return Location{{Name: name}}, !r.Failed() && utf8.Valid(name)
}

func (r *pieceReader) add(container Node, nesting int) (_ Node, ok bool) {
	at, ok := r.location(container)
	v, err := ParseInto(&r.scratch, r.Bytes(), r.ed.Meter)
	r.ed.Meter.Spend(v.Work())
	if !ok || err != nil || nesting+v.Nesting() > MaxNesting {
		return Node{}, false
	}
	if container.Kind() == Array {
		return r.ed.Insert(container, container.Len(), v), true
	}
	grown := r.ed.Set(container, at, v)
	return grown, grown.Len() > container.Len() // a duplicate name is invalid
}

func (r *pieceReader) enter(container Node, nesting int) (_ Node, ok bool) {
	at, ok := r.location(container)
	child, _ := container.At(at, r.ed.Meter)
	if !ok || !child.IsContainer() {
		return Node{}, false
	}
	child, ok = r.fill(child, nesting+1)
	if !ok {
		return Node{}, false
	}
	return r.ed.Set(container, at, child), true
}
