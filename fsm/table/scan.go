package table

import "iter"

// Scan calls visit for the entries whose fragment is at least minFrag, in order, until visit returns false. Then it still visits the
// remaining entries with the same fragment, ignoring the results. If there are further entries, it returns the fragment at which the next
// call should begin, and more is true. At the end of the Table, more is false. visit must not change the Table.
//
// The Table may change between calls. An entry that exists from the first call to the last is visited exactly
// once, if its fragment stays the same.
func (t *Table) Scan(minFrag uint32, visit func(frag, ref uint32) bool) (next uint32, more bool) {
	stopped, last := false, uint32(0)
	for s, depth := range t.segments(minFrag) {
		p := s.all()
		for i := s.seek(depth, minFrag); i < len(p); i++ {
			if p[i] == 0 {
				continue
			}
			frag := uint32(p[i] >> 32)
			if stopped && frag != last {
				return frag, true
			}
			if !visit(frag, uint32(p[i])) {
				stopped = true
				last = frag
			}
		}
		minFrag = 0 // later segments are visited from their beginning
	}
	return 0, false
}

// RefsSince yields the refs in the segments that were created or copied in the given epoch or later. In a clone, that includes all refs
// that were added since then.
func (t *Table) RefsSince(epoch uint32) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for s := range t.segments(0) {
			if s.epoch < epoch {
				continue
			}
			for _, p := range s.all() {
				if p != 0 && !yield(uint32(p)) {
					return
				}
			}
		}
	}
}

// Nth returns the entry at a position, 0 ≤ n < Len(), and panics on any other n. It takes time proportional to the
// number of segments.
func (t *Table) Nth(n int) (frag, ref uint32) {
	if n < 0 || n >= t.Len() {
		panic("table: index out of range")
	}
	for s := range t.segments(0) {
		if n < int(s.count) {
			v := s.nth(n)
			return uint32(v >> 32), uint32(v)
		}
		n -= int(s.count)
	}
	panic("table: the segments hold fewer entries than the table counts")
}

// Random returns a random entry, or the ref 0 if the Table is empty. It calls pick once, with n = Len(), for a
// number from 0 to n-1. The same number and the same contents give the same entry.
func (t *Table) Random(pick func(n uint64) uint64) (frag, ref uint32) {
	if t.Len() == 0 {
		return 0, 0
	}
	return t.Nth(int(pick(uint64(t.Len()))))
}

// segments yields the segments with their depths, in order, beginning with the one that a fragment belongs to.
func (t *Table) segments(from uint32) iter.Seq2[*segment, uint8] {
	return func(yield func(*segment, uint8) bool) {
		if t.dir == nil {
			yield(&t.root, 0)
			return
		}
		d := t.dir
		b := d.at(from)
		i := int(from >> (32 - b.depth) << (d.depth - b.depth))
		for yield(&b.segment, b.depth) {
			i += 1 << (d.depth - b.depth)
			if i == len(d.slots) {
				return
			}
			b = d.slots[i]
		}
	}
}
