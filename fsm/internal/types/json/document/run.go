package document

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// A run is a sequence of entries: the contents of a packed container, or of a leaf of a tree.
//
// Each name and each value is stored as a field: its length as a uvarint, followed by its packed bytes. For a large name or value, data
// holds only a length of 0, and the Node itself is the next element of the slice large. The methods that read a run consume it, so callers
// use a copy.
type run struct {
	data  []byte
	large []Node
}

// A layout says what the entries of a run consist of.
type layout uint8

const (
	elements      layout = iota // a value
	members                     // a name and a value
	sortedMembers               // a name, a value and entry.order as a uvarint; sorted by name
)

// An entry is an element of an array, or a member of an object.
type entry struct {
	name, value Node
	order       uint64 // ascends in the order in which the members were added
}

// size returns what the entry adds to the Size of its container.
func (e entry) size() int { return fieldSize(e.name.Size()) + fieldSize(e.value.Size()) }

// fieldSize returns the size of a packed value plus its uvarint length prefix, or 0 if size is 0.
func fieldSize(size int) int { return (bits.Len(uint(size))+6)/7 + size }

func (r *run) more() bool { return len(r.data) > 0 }

// fieldAt returns the bounds of the packed bytes of the field that starts at offset. The length prefix has at most two bytes.
func fieldAt(data []byte, offset int) (from, to int) {
	size := int(data[offset])
	if size >= 0x80 {
		offset++
		size = size&0x7f | int(data[offset])<<7
	}
	return offset + 1, offset + 1 + size
}

// skipUvarint returns the offset just past the uvarint that starts at offset.
func skipUvarint(data []byte, offset int) int {
	for data[offset] >= 0x80 {
		offset++
	}
	return offset + 1
}

func (r *run) field() (n Node) {
	from, to := fieldAt(r.data, 0)
	n.packed, r.data = r.data[from:to], r.data[to:]
	if from == to {
		n, r.large = r.large[0], r.large[1:]
	}
	return n
}

func (r *run) next(l layout) (e entry) {
	if l != elements {
		e.name = r.field()
	}
	e.value = r.field()
	if l == sortedMembers {
		order, size := binary.Uvarint(r.data)
		e.order = order
		r.data = r.data[size:]
	}
	return e
}

// skip skips up to n entries, and returns how many it skipped.
func (r *run) skip(l layout, n int) (skipped int) {
	data := r.data
	from := 0
	to := 0
	large := 0
	for ; skipped < n && to < len(data); skipped++ {
		if l != elements {
			from, to = fieldAt(data, to)
			if from == to {
				large++
			}
		}
		from, to = fieldAt(data, to)
		if from == to {
			large++
		}
		if l == sortedMembers {
			to = skipUvarint(data, to)
		}
	}
	r.data = data[to:]
	r.large = r.large[large:]
	return skipped
}

// seek skips the members before the one with the given name, or all members if there is no such name, and returns how many it
// skipped. It is the inner loop of most commands, so for speed it works with offsets instead of calling next.
func (r *run) seek(l layout, name []byte) (skipped int) {
	data := r.data
	offset := 0
	large := 0
	for ; offset < len(data); skipped++ {
		from, to := fieldAt(data, offset)
		if from == to {
			if string(r.large[large].packed[1:]) == string(name) {
				break
			}
			large++
		} else if sameName(data[from+1:to], name) {
			break
		}
		from, offset = fieldAt(data, to)
		if from == offset {
			large++
		}
		if l == sortedMembers {
			offset = skipUvarint(data, offset)
		}
	}
	r.data = data[offset:]
	r.large = r.large[large:]
	return skipped
}

// sameName reports whether a equals b. It compares the last bytes first, because the names in an object often share a prefix.
func sameName(a, b []byte) bool {
	if len(a) != len(b) {
		return false
	}
	return len(a) == 0 || (a[len(a)-1] == b[len(a)-1] && string(a) == string(b))
}

func (r run) count(l layout) int { return r.skip(l, len(r.data)) }

// each yields the entries starting at a position, and reports whether yield wants more.
func (r run) each(l layout, from int, yield func(entry) bool) bool {
	for r.skip(l, from); r.more(); {
		if !yield(r.next(l)) {
			return false
		}
	}
	return true
}

// before returns the part of r that precedes rest, which must be a suffix of r.
func (r run) before(rest run) run {
	return run{r.data[:len(r.data)-len(rest.data)], r.large[:len(r.large)-len(rest.large)]}
}

func (r run) appendField(n Node) run {
	if n.isLarge() {
		return run{append(r.data, 0), append(r.large, n)}
	}
	return run{append(binary.AppendUvarint(r.data, uint64(len(n.packed))), n.packed...), r.large}
}

func (r run) append(l layout, e entry) run {
	if l != elements {
		r = r.appendField(e.name)
	}
	r = r.appendField(e.value)
	if l == sortedMembers {
		r.data = binary.AppendUvarint(r.data, e.order)
	}
	return r
}

// clone returns a copy that does not keep r's backing arrays alive.
func (r run) clone() run { return run{slices.Concat(r.data), slices.Concat(r.large)} }

// A splice is an edit that removes the entry at a position, inserts an entry there, or does both.
type splice struct {
	position       int
	removed, added *entry // nil for none
}

// growth returns how much the splice changes the number of entries.
func (s splice) growth() (n int32) {
	if s.removed != nil {
		n--
	}
	if s.added != nil {
		n++
	}
	return n
}

// spliced returns a copy of the run with s applied, and with prefix in front of its data.
func (r run) spliced(prefix []byte, l layout, s splice) run {
	tail := r
	tail.skip(l, s.position)
	head := r.before(tail)
	if s.removed != nil {
		tail.skip(l, 1)
	}
	var added run
	if s.added != nil {
		added = run{make([]byte, 0, 256), make([]Node, 0, 2)}.append(l, *s.added) // on the stack, if it fits
	}
	return run{slices.Concat(prefix, head.data, added.data, tail.data), slices.Concat(head.large, added.large, tail.large)}
}
