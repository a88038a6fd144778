package value

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/redraftdb/redraft/fsm/value/number"
)

// Bit returns the bit of b at a position, 0 or 1. Position 0 is the highest bit of the first byte. Bits after the
// end of b are 0.
func Bit(b []byte, at uint64) uint64 {
	if at>>3 >= uint64(len(b)) {
		return 0
	}
	return uint64(b[at>>3]>>(7-at&7)) & 1
}

// setBit sets the bit at a position, which must be inside b, to the lowest bit of v.
func setBit(b []byte, at, v uint64) {
	mask := byte(1) << (7 - at&7)
	b[at>>3] &^= mask
	if v&1 != 0 {
		b[at>>3] |= mask
	}
}

// CountBits returns the number of set bits at the positions in [from, to). The range must be inside b.
func CountBits(b []byte, from, to uint64) int {
	if from >= to {
		return 0
	}
	b, head, tail := bitRange(b, from, to)
	// The loops count whole bytes, so start by subtracting the bits that lie outside the range.
	n := -bits.OnesCount8(b[0]&^head) - bits.OnesCount8(b[len(b)-1]&^tail)
	for ; len(b) >= 8; b = b[8:] {
		n += bits.OnesCount64(binary.LittleEndian.Uint64(b))
	}
	for _, c := range b {
		n += bits.OnesCount8(c)
	}
	return n
}

// bitRange returns the bytes of b that contain the bits of a range, which must not be empty, and masks of those
// bits in the first and the last byte.
func bitRange(b []byte, from, to uint64) (covered []byte, head, tail byte) {
	return b[from>>3 : (to+7)>>3], 0xff >> (from & 7), 0xff << (-to & 7)
}

// FindBit returns the position of the first bit in [from, to) that equals wantBit, which is 0 or 1. The range must be inside b. ok is false
// if there is no such bit.
func FindBit(b []byte, wantBit byte, from, to uint64) (at uint64, ok bool) {
	if from >= to {
		return 0, false
	}
	covered, mask, tail := bitRange(b, from, to)
	skipByte := ^(byte(0) - wantBit) // a byte without the wanted bit
	for i := 0; i < len(covered); i++ {
		if mask == 0xff {
			i += countLeading(covered[i:len(covered)-1], skipByte)
		}
		if i == len(covered)-1 {
			mask &= tail
		}
		if found := (covered[i] ^ skipByte) & mask; found != 0 {
			return from&^7 + uint64(i)<<3 + uint64(bits.LeadingZeros8(found)), true
		}
		mask = 0xff
	}
	return 0, false
}

// countLeading counts the bytes at the beginning of b that equal c. It compares eight at a time, so the result may
// be up to seven too small.
func countLeading(b []byte, c byte) (n int) {
	pattern := uint64(c) * 0x0101010101010101
	for n+8 <= len(b) && binary.LittleEndian.Uint64(b[n:]) == pattern {
		n += 8
	}
	return n
}

// Overflow says what happens to an integer that does not fit into its field.
type Overflow int

// The arguments of BITFIELD's OVERFLOW.
const (
	Wrap     Overflow = iota // keep the lowest bits
	Saturate                 // use the greatest or smallest integer that fits
	Fail                     // write nothing
)

// BitField is an integer type inside a string: 1 to 64 bits if signed, 1 to 63 if not. The highest bit comes first.
type BitField struct {
	Signed bool
	Bits   uint64
}

// ParseBitField reads a type as BITFIELD spells it, such as "i8" or "u63".
func ParseBitField(b []byte) (f BitField, ok bool) {
	if len(b) == 0 || (b[0] != 'i' && b[0] != 'u') {
		return f, false
	}
	f.Signed = b[0] == 'i'
	n, ok := number.ParseInt(b[1:])
	f.Bits = uint64(n)
	fits := n <= 63 || (n == 64 && f.Signed)
	return f, ok && n >= 1 && fits
}

// Span returns the range of bytes [first, end) that contains the field at the given bit offset.
func (f BitField) Span(offset uint64) (first, end uint64) {
	return offset >> 3, (offset + f.Bits + 7) >> 3
}

// Get returns the value of the field at the given bit offset.
func (f BitField) Get(b []byte, offset uint64) int64 {
	var n uint64
	for i := range f.Bits {
		n = n<<1 | Bit(b, offset+i)
	}
	return f.truncate(n)
}

// truncate returns the integer that the lowest bits of n represent in the field.
func (f BitField) truncate(n uint64) int64 {
	unused := 64 - f.Bits
	if f.Signed {
		return int64(n<<unused) >> unused
	}
	return int64(n << unused >> unused)
}

// Put writes the lowest bits of n to the field at the given bit offset. The field must be inside b.
func (f BitField) Put(b []byte, offset uint64, n int64) {
	for i := range f.Bits {
		setBit(b, offset+i, uint64(n)>>(f.Bits-1-i))
	}
}

// Add returns n + delta, limited to the field's range. n may be outside the field's range. fits is false if the sum is out of
// range. In that case onOverflow determines the result, which is meaningless for Fail.
func (f BitField) Add(n, delta int64, onOverflow Overflow) (result int64, fits bool) {
	lowest := int64(0)
	highest := int64(math.MaxInt64) >> (63 - f.Bits)
	if f.Signed {
		highest = math.MaxInt64 >> (64 - f.Bits)
		lowest = -highest - 1
	}
	over, under := f.overflows(n, delta, lowest, highest)
	switch {
	case !over && !under:
		return n + delta, true
	case onOverflow == Wrap:
		return f.truncate(uint64(n) + uint64(delta)), false
	case over:
		return highest, false
	default:
		return lowest, false
	}
}

// overflows reports whether n + delta is greater than highest or less than lowest. As in Redis, the subtractions may wrap around: if n is
// more than 2^63 below highest, the sum can be reported as too large.
func (f BitField) overflows(n, delta, lowest, highest int64) (over, under bool) {
	up, down := highest-n, lowest-n
	if !f.Signed {
		over = uint64(n) > uint64(highest) || (delta > 0 && delta > up)
		return over, !over && delta < 0 && delta < down
	}
	// With 64 bits, up and down are reliable only if n and delta have the same sign.
	upIsValid := f.Bits != 64 || (n >= 0 && delta > 0)
	downIsValid := f.Bits != 64 || (n < 0 && delta < 0)
	over = n > highest || (upIsValid && delta > up)
	under = n < lowest || (downIsValid && delta < down)
	return over, under && !over
}
