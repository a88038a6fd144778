// Package table implements the sorted hash table of a database and of large values. An entry takes about ten bytes.
//
// A Table contains pairs of two 32-bit numbers: a fragment, normally the upper half of a key's hash, by which it is
// sorted, and a ref, by which the caller finds the key. The Table does not see the key. When fragments are equal, it
// asks the caller which ref is meant, or which one comes first.
//
// The order follows from the contents alone, not from the history of changes. So nodes with the same contents scan
// them in the same order and draw the same n-th entry, and a cursor is valid on all of them.
//
// # Layout
//
// A segment is a sorted array of places with gaps in it. The home of a fragment is the place whose index is proportional to the fragment's
// value. An entry lies at its home or, if that is taken, as close after it as the order allows, so a search takes a few steps from the
// home:
//
//	place       0     1     2     3     4     5     6     7     8
//	fragment    02…   —     41…   44…   4f…   a0…   —     e1…   —
//	its home    0           2     2     2     5           7
//
// A small Table is a single segment. A segment that outgrows maxPlaces is split by the leading bits of the fragments,
// and a directory leads to the halves (extendible hashing). Each change to the structure affects one or two segments,
// so growing never blocks the caller for long. This is fast if the fragments are evenly distributed. If they are not,
// segments become long and changes become slow, but everything still works.
//
// # Epochs
//
// Clone returns a second Table that shares all segments. Each segment, and the directory, records the epoch in which it
// was created. A change in a later epoch copies the segment first. So the caller keeps a counter, increments it after
// each Clone, and passes it to every change. Then nothing that the clone refers to is modified, and another goroutine
// may read the clone without a lock. Assignment clones a Table as well.
//
// A Table has one writer at a time, or any number of readers.
package table

// Table is a sorted set of pairs (fragment, ref). The zero value is an empty Table that takes no further memory.
// Refs must not be 0, and no pair may be inserted twice.
type Table struct {
	// root contains all entries. If there is a directory, only root.count is used, and it holds the total number of entries.
	root segment
	dir  *directory
}

// Len returns the number of entries.
func (t *Table) Len() int { return int(t.root.count) }

// Find returns the first ref that has the given fragment and for which match returns true. It calls match for these refs in order.
func (t *Table) Find(frag uint32, match func(ref uint32) bool) (uint32, bool) {
	s, depth := t.segment(frag)
	p := s.all()
	for i := s.seek(depth, frag); i < len(p) && holds(p[i], frag); i++ {
		if ref := uint32(p[i]); match(ref) {
			return ref, true
		}
	}
	return 0, false
}

// Touch reads the place at which the search for a fragment begins, so that the CPU loads it into its cache. The result means nothing. Unlike
// a search, Touch does not branch on what it reads, so the CPU can work on many calls at once.
func (t *Table) Touch(frag uint32) uint32 {
	s, depth := t.segment(frag)
	if len(s.places) == 0 {
		return 0
	}
	p := s.all()
	i := home(frag, depth, len(s.places))
	const usualRun = 4 // most searches end within this many places
	return uint32(p[i] + p[min(i+usualRun, len(p)-1)])
}

// First returns the first ref with the given fragment, or 0 if there is none.
func (t *Table) First(frag uint32) uint32 {
	s, depth := t.segment(frag)
	p := s.all()
	if i := s.seek(depth, frag); i < len(p) && holds(p[i], frag) {
		return uint32(p[i])
	}
	return 0
}

// Insert adds an entry. Among the entries with the same fragment, it is placed before the first one for whose ref sortsBefore returns true,
// or else last. sortsBefore may be nil if the fragment is new. epoch must not be less than in earlier changes.
func (t *Table) Insert(frag, ref uint32, sortsBefore func(other uint32) bool, epoch uint32) {
	if ref == 0 {
		panic("table: ref must not be 0")
	}
	s, depth := t.segmentForInsert(frag, epoch)
	i := s.position(depth, frag, sortsBefore)
	gap := s.gap(i)
	if gap == cap(s.places) {
		// There are too many fragments near the end of the segment. Rebuilding makes room there.
		*s = build(depth, epoch, 1, s.all())
		i = s.position(depth, frag, sortsBefore)
		gap = s.gap(i)
	}
	p := s.all()
	copy(p[i+1:gap+1], p[i:gap])
	p[i] = place(frag, ref)
	s.count++
	if t.dir != nil {
		t.root.count++
	}
}

// Replace replaces oldRef with newRef, at the same position. It panics if oldRef does not exist.
func (t *Table) Replace(frag, oldRef, newRef uint32, epoch uint32) {
	s, depth := t.segment(frag)
	i := s.index(depth, frag, oldRef)
	if i < 0 || newRef == 0 {
		panic("table: there is no entry to replace")
	}
	s = t.writableSegment(frag, epoch)
	s.all()[i] = place(frag, newRef)
}

// Delete removes an entry and reports whether it existed.
func (t *Table) Delete(frag, ref uint32, epoch uint32) bool {
	s, depth := t.segment(frag)
	i := s.index(depth, frag, ref)
	if i < 0 {
		return false
	}
	s = t.writableSegment(frag, epoch)
	s.remove(depth, i)
	if t.dir != nil {
		t.root.count--
	}
	if s.underused() {
		t.shrink(frag, epoch)
	}
	return true
}

// Clone returns a Table with the same contents. It copies nothing but the Table itself. Every later change to either Table must have a
// greater epoch than all changes before the Clone.
func (t *Table) Clone() *Table {
	c := *t
	return &c
}

// Map returns an independent Table with the same fragments, in which each ref is replaced with replace(ref). It calls replace in the order
// of the entries.
func (t *Table) Map(replace func(ref uint32) uint32, epoch uint32) Table {
	if t.dir == nil {
		return Table{root: t.root.mapped(replace, epoch)}
	}
	d := *t.dir
	d.slots = make([]*branch, len(d.slots))
	d.epoch = epoch
	for i, b := range t.dir.slots {
		if i > 0 && b == t.dir.slots[i-1] {
			d.slots[i] = d.slots[i-1]
		} else {
			d.slots[i] = &branch{b.mapped(replace, epoch), b.depth}
		}
	}
	return Table{segment{count: t.root.count, epoch: epoch}, &d}
}

// Bytes returns the size of the memory that the Table refers to, without the 40 bytes of the Table itself.
// Segments that are shared with a clone count in both.
func (t *Table) Bytes() int {
	if t.dir == nil {
		return t.root.bytes()
	}
	n := t.dir.bytes()
	for s := range t.segments(0) {
		n += s.bytes() + branchBytes
	}
	return n
}

// segment returns the segment that a fragment belongs to, for reading, and its depth: the number of leading bits
// that all of its fragments share.
func (t *Table) segment(frag uint32) (*segment, uint8) {
	if t.dir == nil {
		return &t.root, 0
	}
	b := t.dir.at(frag)
	return &b.segment, b.depth
}

// writableSegment returns the segment of a fragment for a change in an epoch. If the segment is older, a copy
// replaces it.
func (t *Table) writableSegment(frag uint32, epoch uint32) *segment {
	s, depth := t.segment(frag)
	if s.epoch >= epoch {
		return s
	}
	if t.dir == nil {
		*s = s.copy(epoch)
		return s
	}
	b := &branch{s.copy(epoch), depth}
	t.writableDirectory(epoch)
	t.dir.set(frag, b)
	return &b.segment
}

// segmentForInsert is like writableSegment, but first splits or enlarges the segment if it has no room for another entry. It also
// returns the segment's depth.
func (t *Table) segmentForInsert(frag uint32, epoch uint32) (*segment, uint8) {
	s, depth := t.segment(frag)
	if s.overloaded() && t.canSplit(s, depth) {
		t.split(frag, epoch)
		return t.segment(frag)
	}
	s = t.writableSegment(frag, epoch)
	if s.overloaded() {
		*s = build(depth, epoch, 1, s.all())
	}
	return s, depth
}
