package listpack

import "slices"

// The methods in this file build the changed listpack in dst[:0], which grows if its capacity is too small, and
// return it. They do not allocate if dst has enough capacity. dst must not overlap the listpack (Append has an
// exception) or the new values.

// New returns an empty listpack, built in dst[:0].
func New(dst []byte) Listpack {
	return append(dst[:0], HeaderSize+1, 0, 0, 0, 0, 0, endMark)
}

// Append adds elements at the end. A caller that is the only owner of the listpack may pass the listpack itself as
// dst; it then grows in place.
func (lp Listpack) Append(dst []byte, vs ...[]byte) Listpack {
	if sameMemory(dst, lp) {
		dst = lp.Open()
	} else {
		dst = append(slices.Grow(dst[:0], len(lp)+roomFor(vs)), lp.Open()...)
	}
	for _, v := range vs {
		dst = AppendText(dst, v)
	}
	return Close(dst, len(vs))
}

// Insert adds elements before the one at an offset.
func (lp Listpack) Insert(dst []byte, offset int, vs ...[]byte) Listpack {
	return lp.splice(dst, offset, offset, len(vs), vs)
}

// Replace replaces the element at an offset with v.
func (lp Listpack) Replace(dst []byte, offset int, v []byte) Listpack {
	end := lp.Skip(offset)
	dst = append(slices.Grow(dst[:0], len(lp)+Room(v)), lp[:offset]...)
	return seal(append(AppendText(dst, v), lp[end:]...), 0)
}

// Delete removes n elements, or as many as there are, beginning with the one at an offset.
func (lp Listpack) Delete(dst []byte, offset, n int) Listpack {
	end, deleted := offset, 0
	for ; deleted < n && lp[end] != endMark; deleted++ {
		end = lp.Skip(end)
	}
	return lp.splice(dst, offset, end, -deleted, nil)
}

// splice replaces the elements at the offsets in [from, to) with vs. delta is the resulting change in the number of elements.
func (lp Listpack) splice(dst []byte, from, to, delta int, vs [][]byte) Listpack {
	dst = append(slices.Grow(dst[:0], len(lp)+roomFor(vs)), lp[:from]...)
	for _, v := range vs {
		dst = AppendText(dst, v)
	}
	return seal(append(dst, lp[to:]...), delta)
}

// Room returns the maximum number of bytes that an element with the text v takes.
func Room(v []byte) int { return len(v) + 10 }

func roomFor(vs [][]byte) int {
	n := 0
	for _, v := range vs {
		n += Room(v)
	}
	return n
}

// sameMemory reports whether two slices begin at the same byte.
func sameMemory(a, b []byte) bool {
	return cap(a) > 0 && cap(b) > 0 && &a[:1][0] == &b[:1][0]
}
