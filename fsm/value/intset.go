package value

import (
	"encoding/binary"
	"math"
	"slices"
	"sort"
)

// Intset is a sorted set of 64-bit integers in one slice of bytes. The format comes from Redis' intset.c, so that a
// snapshot contains the bytes as they are:
//
//	bytes per integer u32 (2, 4 or 8) | count u32 | integers in increasing order
//
// All numbers are little-endian. All integers have the same width, which grows with the first integer that needs more
// and never shrinks. An Intset is never modified: a snapshot may be reading it.
type Intset []byte

const intsetHeader = 8

// NewIntset returns an empty Intset, built in dst[:0].
func NewIntset(dst []byte) Intset { return append(dst[:0], 2, 0, 0, 0, 0, 0, 0, 0) }

// intsetOf returns an Intset, built in dst[:0], that contains the given numbers. They must be distinct, and are sorted in place.
func intsetOf(dst []byte, numbers []int64) Intset {
	if len(numbers) == 0 {
		return NewIntset(dst)
	}
	slices.Sort(numbers)
	width := max(intWidth(numbers[0]), intWidth(numbers[len(numbers)-1]))
	dst = binary.LittleEndian.AppendUint32(dst[:0], uint32(width))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(numbers)))
	for _, n := range numbers {
		dst = appendInt(dst, n, width)
	}
	return dst
}

func (s Intset) width() int { return int(binary.LittleEndian.Uint32(s)) }

// Len returns the number of integers.
func (s Intset) Len() int { return int(binary.LittleEndian.Uint32(s[4:])) }

// At returns the integer at position i, 0 ≤ i < Len().
func (s Intset) At(i int) int64 {
	p := s[intsetHeader+i*s.width():]
	switch s.width() {
	case 2:
		return int64(int16(binary.LittleEndian.Uint16(p)))
	case 4:
		return int64(int32(binary.LittleEndian.Uint32(p)))
	default:
		return int64(binary.LittleEndian.Uint64(p))
	}
}

// Find returns the position of n, or the position at which n would be inserted.
func (s Intset) Find(n int64) (i int, found bool) {
	count := s.Len()
	i = sort.Search(count, func(i int) bool { return s.At(i) >= n })
	return i, i < count && s.At(i) == n
}

// Insert returns a set with n added at position i, which Find has returned. It is built in dst[:0], which must not
// overlap the set.
func (s Intset) Insert(dst []byte, i int, n int64) Intset {
	width := max(s.width(), intWidth(n))
	dst = slices.Grow(dst[:0], intsetHeader+(s.Len()+1)*width)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(width))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(s.Len()+1))
	if width == s.width() {
		at := intsetHeader + i*width
		dst = appendInt(append(dst, s[intsetHeader:at]...), n, width)
		return append(dst, s[at:]...)
	}
	for k := range s.Len() + 1 {
		switch {
		case k < i:
			dst = appendInt(dst, s.At(k), width)
		case k == i:
			dst = appendInt(dst, n, width)
		default:
			dst = appendInt(dst, s.At(k-1), width)
		}
	}
	return dst
}

// Delete returns a set without the integer at position i. It is built in dst[:0], which must not overlap the set.
func (s Intset) Delete(dst []byte, i int) Intset {
	at := intsetHeader + i*s.width()
	next := intsetHeader + (i+1)*s.width()
	dst = append(append(slices.Grow(dst[:0], len(s)), s[:at]...), s[next:]...)
	binary.LittleEndian.PutUint32(dst[4:], uint32(s.Len()-1))
	return dst
}

// intWidth returns the smallest width in bytes that n fits into.
func intWidth(n int64) int {
	switch {
	case n >= math.MinInt16 && n <= math.MaxInt16:
		return 2
	case n >= math.MinInt32 && n <= math.MaxInt32:
		return 4
	}
	return 8
}

func appendInt(dst []byte, n int64, width int) []byte {
	switch width {
	case 2:
		return binary.LittleEndian.AppendUint16(dst, uint16(n))
	case 4:
		return binary.LittleEndian.AppendUint32(dst, uint32(n))
	}
	return binary.LittleEndian.AppendUint64(dst, uint64(n))
}
