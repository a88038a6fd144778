package value

import "github.com/redraftdb/redraft/fsm/value/listpack"

// maxSmallList is the maximum size in bytes of a small list. Changing a longer one in place is cheaper than
// rebuilding it.
const maxSmallList = 2 << 10

// List is a list in either form, for command handlers. The large form is a Quicklist. The small form is a single listpack, and is used
// while the list has only one short node. The form depends only on the nodes, so a list can become small again. Clients cannot see the
// form: OBJECT ENCODING reports quicklist for both, and both have the same bytes in a snapshot.
//
// A list can also have the encoding listpack (see list_listpack.go). Such a list has no nodes, and has the small form at any size.
//
// As with Hash, the caller must store Small or Large after a change.
type List struct {
	m          *Memory
	limits     ListLimits
	pack       listpack.Listpack // nil in the large form
	large      *Quicklist
	isListpack bool
}

// NewList returns an empty list with the encoding quicklist.
func NewList(m *Memory, limits ListLimits) List {
	l := List{m: m, limits: limits}
	l.setPack(listpack.New(m.nextScratch(nil, 0)))
	return l
}

// SmallList returns the list whose elements are in a well-formed listpack.
func SmallList(m *Memory, pack listpack.Listpack, limits ListLimits) List {
	return List{m: m, pack: pack, limits: limits}
}

// LargeList returns the list whose elements are in a Quicklist.
func LargeList(m *Memory, q *Quicklist, limits ListLimits) List {
	return List{m: m, large: q, limits: limits}
}

// Small returns the bytes of a small list, or nil if the list is large.
func (l *List) Small() []byte { return l.pack }

// Large returns the structure of a large list, or nil if the list is small.
func (l *List) Large() Large {
	if l.large == nil {
		return nil // not l.large: a nil *Quicklist in an interface is not nil
	}
	return l.large
}

// Len returns the number of elements.
func (l *List) Len() int {
	if l.large != nil {
		return l.large.Len()
	}
	return l.pack.Count()
}

// Each calls visit for the elements starting at element i, until visit returns false. It moves towards the front if backwards is true. An
// element is valid until the list changes.
func (l *List) Each(i int, backwards bool, visit func(v Value) bool) {
	if l.large != nil {
		l.large.Each(i, backwards, visit)
		return
	}
	if n := l.Len(); i >= 0 && i < n {
		p := listChild{bytes: l.pack}
		if backwards {
			i = n - 1 - i
		}
		p.each(i, backwards, func(e listpack.Element) bool { return visit(e.Value) })
	}
}

// At returns element i; ok is false if there is none.
func (l *List) At(i int) (v Value, ok bool) {
	l.Each(i, false, func(e Value) bool {
		v, ok = e, true
		return false
	})
	return v, ok
}

// contains reports whether an element equals v. It looks from the back if backwards is true.
func (l *List) contains(v []byte, backwards bool) (found bool) {
	from := 0
	if backwards {
		from = l.Len() - 1
	}
	same := Matcher(v)
	l.Each(from, backwards, func(e Value) bool {
		found = same(e)
		return !found
	})
	return found
}

// Push adds an element at the front or at the back. It copies v, which may alias the bytes that this List was created from.
func (l *List) Push(v []byte, front bool) {
	l.Reserve(v)
	if l.isListpack {
		l.pushListpack(front, v)
		return
	}
	p := listChild{bytes: l.pack, elements: -1} // -1: the small form cannot hold the result
	if l.large == nil && len(l.pack)+listpack.Room(v) <= maxSmallList {
		p.elements = l.pack.Count()
	}
	full := p.elements > 0 && !l.limits.accepts(&p, len(v))
	if p.elements < 0 || full || l.limits.isPlain(len(v)) {
		q := l.writableQuicklist()
		q.Push(l.m, v, front, l.limits)
		l.convertIfSmall()
		return
	}
	switch {
	case front:
		l.setPack(l.pack.Insert(l.m.nextScratch(l.pack, len(l.pack)+len(v)), listpack.HeaderSize, v))
	case l.m.isLastScratch(l.pack):
		l.pack = l.pack.Append(l.pack, v)
		l.m.updateScratch(l.pack)
	default:
		l.setPack(l.pack.Append(l.m.nextScratch(l.pack, len(l.pack)+len(v)), v))
	}
}

// Insert inserts an element before or after element i.
func (l *List) Insert(i int, after bool, v []byte) {
	l.Reserve(v)
	if l.isListpack {
		if after {
			i++
		}
		l.setPack(l.pack.Insert(l.m.nextScratch(l.pack, len(l.pack)+len(v)), l.pack.OffsetOf(i), v))
		return
	}
	l.writableQuicklist().Insert(l.m, i, after, v, l.limits)
	l.convertIfSmall()
}

// Set replaces element i with v.
func (l *List) Set(i int, v []byte) {
	l.Reserve(v)
	if l.isListpack {
		l.setPack(l.pack.Replace(l.m.nextScratch(l.pack, len(l.pack)+len(v)), l.pack.OffsetOf(i), v))
		return
	}
	l.writableQuicklist().Set(l.m, i, v, l.limits)
	l.convertIfSmall()
}

// Delete removes n elements, which must exist, beginning with element i. The caller deletes the key when no
// element is left.
func (l *List) Delete(i, n int) {
	if l.large == nil {
		if e, ok := l.pack.Index(i); ok {
			l.setPack(l.pack.Delete(l.m.nextScratch(l.pack, len(l.pack)), e.Offset, n))
		}
		return
	}
	l.writableQuicklist().Delete(l.m, i, n)
	l.convertIfSmall()
}

// Remove removes up to limit elements equal to v and returns how many it removed. It begins at the back if backwards is true.
func (l *List) Remove(v []byte, limit int, backwards bool) (removed int) {
	if !l.contains(v, backwards) {
		return 0 // return early, so that no new list is built that the caller would have to store
	}
	if l.isListpack {
		gone := (&listChild{bytes: l.pack}).find(v, limit, backwards)
		copied := listpack.Listpack(append(l.m.nextScratch(l.pack, len(l.pack)), l.pack...))
		l.setPack(copied.RemoveInPlace(gone))
		return len(gone)
	}
	removed = l.writableQuicklist().Remove(l.m, v, limit, backwards)
	l.convertIfSmall()
	return removed
}

// setPack replaces the contents of the list with pack, which must have been built in Memory.nextScratch.
func (l *List) setPack(pack listpack.Listpack) {
	l.m.setScratch(pack)
	l.pack = pack
}

// writableQuicklist converts the list to the large form and returns it in a writable state.
func (l *List) writableQuicklist() *Quicklist {
	if l.large != nil {
		l.large = l.large.Writable(l.m)
		return l.large
	}
	q := NewQuicklist(l.m)
	if n := l.pack.Count(); n > 0 {
		q.addNode(l.m, 0, listChild{elements: n, bytes: append([]byte(nil), l.pack...)})
	}
	l.large = q
	l.pack = nil
	l.isListpack = false
	return q
}

// convertIfSmall converts a large list to the small form if it is empty, or consists of one short node that is not plain.
func (l *List) convertIfSmall() {
	switch l.large.Nodes() {
	case 0:
		l.pack = listpack.New(nil)
		l.large = nil
	case 1:
		if p := l.large.root.at(0); !p.plain && len(p.bytes) <= maxSmallList {
			l.pack = p.pack()
			l.large = nil
		}
	}
}

// BytesAround returns the size of the listpack or plain node that contains element i. Finding or changing the
// element may have to read all of it. The result is 0 if there is no such element.
func (l *List) BytesAround(i int) int {
	switch {
	case l.large == nil:
		return len(l.pack)
	case i < 0 || i >= l.large.Len():
		return 0
	}
	k, _ := l.large.root.find(i)
	return len(l.large.root.at(k).bytes)
}
