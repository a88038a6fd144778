package document

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strconv"
)

// A builder assembles a Node from its values, in document order. Each value becomes a field of a single run (see run.go). If a finished
// value turns out to be large, the builder moves it out of the run into memory of its own.
type builder struct {
	run
	meter Meter
}

// A mark is where a value begins in the run of a builder.
type mark struct{ data, large int }

// begin starts a value. The caller appends its bytes, its elements, or alternating names and values, and then calls end.
func (b *builder) begin(tag ...byte) mark {
	b.meter.Spend(workValue)
	at := mark{len(b.data), len(b.large)}
	b.data = append(append(b.data, 0), tag...)
	return at
}

// since returns the contents of the value that begins at a mark, without its length byte.
func (b *builder) since(at mark) run { return run{b.data[at.data+1:], b.large[at.large:]} }

// end finishes the value that begins at a mark. It fills in the length, or moves a large value out of the run.
func (b *builder) end(at mark) {
	value := b.since(at)
	tag := value.data[0]
	contents := run{value.data[1:], value.large}
	switch size := len(value.data); {
	case tag == tagObject && (!value.fitsPacked() || b.repeatsName(contents)):
		b.replace(at, newObject(b.sortByName(contents)))
	case tag == tagArray && !value.fitsPacked():
		b.meter.Spend(workPages)
		b.replace(at, newTree(tagArray, contents))
	case size > maxPacked:
		b.replace(at, Node{packed: bytes.Clone(value.data)})
	case size >= 0x80: // the length needs a two-byte uvarint, but begin reserved only one byte
		b.data = slices.Replace(b.data, at.data, at.data+1, byte(size)|0x80, byte(size>>7))
	default:
		b.data[at.data] = byte(size)
	}
}

func (b *builder) replace(at mark, n Node) {
	b.run = run{b.data[:at.data], b.large[:at.large]}.appendField(n)
}

// repeatsName reports whether two members of a packed object have the same name.
func (b *builder) repeatsName(r run) bool {
	var seen [256]bool // indexed by a hash of the name; avoids most searches
	for rest := r; rest.more(); {
		earlier := r.before(rest)
		name := rest.next(members).name.Text()
		hash := byte(0)
		for _, c := range name {
			hash = 31*hash + c
		}
		if seen[hash] {
			b.meter.Spend(int64(len(earlier.data) / scannedPerUnit))
			if earlier.advance(members, Step{Name: name}) {
				return true
			}
		}
		seen[hash] = true
	}
	return false
}

// sortByName returns the members in a run, sorted by name. A repeated name keeps the entry.order of its first occurrence, and gets the
// value of its last.
func (b *builder) sortByName(r run) []*entry {
	count := r.count(members)
	b.meter.Spend(workPages + workMember*int64(count))
	entries := make([]entry, count)
	sorted := make([]*entry, count)
	for i := range entries {
		entries[i] = r.next(members)
		sorted[i] = &entries[i]
		entries[i].order = uint64(i)
	}
	slices.SortFunc(sorted, func(x, y *entry) int {
		return cmp.Or(bytes.Compare(x.name.packed[1:], y.name.packed[1:]), cmp.Compare(x.order, y.order))
	})
	distinct := sorted[:1]
	for _, e := range sorted[1:] {
		if last := distinct[len(distinct)-1]; sameName(last.name.packed, e.name.packed) {
			last.value = e.value
		} else {
			distinct = append(distinct, e)
		}
	}
	return distinct
}

// newObject builds an object from the given members, which must be sorted by name.
func newObject(sorted []*entry) Node {
	var r run
	size := 1
	for _, e := range sorted {
		r = r.append(sortedMembers, *e)
		size += e.size()
	}
	if size > maxPacked {
		return newTree(tagObject, r)
	}
	slices.SortFunc(sorted, func(x, y *entry) int { return cmp.Compare(x.order, y.order) })
	r.data = append(r.data[:0], tagObject)
	for _, e := range sorted {
		r = r.append(members, *e)
	}
	return Node{packed: r.data}
}

// result returns the value that was built. Unless it is large, it points into the builder's memory.
func (b *builder) result() Node {
	r := b.run
	return r.field()
}

func (b *builder) literal(tag byte) { b.end(b.begin(tag)) }

func (b *builder) int(i int64) {
	at := b.begin()
	b.data = strconv.AppendInt(b.data, i, 10)
	b.end(at)
}

func (b *builder) uint(u uint64) {
	at := b.begin()
	if u > math.MaxInt64 {
		b.data = append(b.data, tagUnsigned)
	}
	b.data = strconv.AppendUint(b.data, u, 10)
	b.end(at)
}

// float adds a number, which must be finite.
func (b *builder) float(f float64) {
	at := b.begin(tagFloat)
	b.data = appendFloat(b.data, f)
	b.end(at)
}
