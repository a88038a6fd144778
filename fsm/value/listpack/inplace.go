package listpack

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// The methods in this file overwrite the listpack and return the result, which may have moved to other memory. The
// caller must be its only owner.

// SpliceInPlace replaces the elements at the offsets in [from, to) with vs. delta is the resulting change in the number of elements.
func (lp Listpack) SpliceInPlace(from, to, delta int, vs ...[]byte) Listpack {
	var room [128]byte
	elements := room[:0]
	for _, v := range vs {
		elements = AppendText(elements, v)
	}
	return lp.ReplaceInPlace(from, to, delta, elements)
}

// ReplaceInPlace is like SpliceInPlace, but for elements that are encoded already.
func (lp Listpack) ReplaceInPlace(from, to, delta int, elements []byte) Listpack {
	return seal(bigcopy.Replace(lp, from, to, elements), delta)
}

// RemoveInPlace removes one or more elements, which must be given in order.
func (lp Listpack) RemoveInPlace(elements []Element) Listpack {
	to := elements[0].Offset
	for i, e := range elements {
		next := len(lp)
		if i+1 < len(elements) {
			next = elements[i+1].Offset
		}
		to += copy(lp[to:], lp[e.End:next])
	}
	return seal(lp[:to], -len(elements))
}

// JoinInPlace appends the elements of another listpack.
func (lp Listpack) JoinInPlace(other Listpack) Listpack {
	n := lp.Count() + other.Count()
	b := append(lp.Open(), other[HeaderSize:]...)
	binary.LittleEndian.PutUint32(b, uint32(len(b)))
	binary.LittleEndian.PutUint16(b[4:], uint16(min(n, uncounted)))
	return b
}

// SetIntsInPlace replaces len(numbers) consecutive elements, beginning at offset, with the given numbers.
func (lp Listpack) SetIntsInPlace(offset int, numbers ...int64) Listpack {
	var room [32]byte
	elements, end := room[:0], offset
	for _, n := range numbers {
		elements = AppendInt(elements, n)
		end = lp.Skip(end)
	}
	if offset+len(elements) == end {
		copy(lp[offset:], elements)
		return lp
	}
	return seal(bigcopy.Replace(lp, offset, end, elements), 0)
}
