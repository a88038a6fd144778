package snapshot

import (
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// A ziplist is the predecessor of the listpack: Redis stored small values in ziplists before version 7.0. It consists of
//
//	total bytes u32 | offset of the last element u32 | number of elements u16 | element … | 0xFF
//
// An element has three parts: the size of the previous element, a head with the element's type and length, and the data. The size of the
// previous element takes one byte if it is below 254. Otherwise it is 0xFE followed by four bytes.
const (
	ziplistHeader = 10
	// fourBytes, in ziplists and zipmaps, means that a length follows in four bytes.
	fourBytes = 0xfe
)

// walkZiplist is like WalkListpack, but for ziplists.
func walkZiplist(zl []byte, visit func(Element) error) error {
	const form = "ziplist"
	last := len(zl) - 1
	if last < ziplistHeader || zl[last] != compactEnd {
		return compactError(form, max(last, 0), "no end mark")
	}
	if size := binary.LittleEndian.Uint32(zl); uint64(size) != uint64(len(zl)) {
		return compactError(form, 0, "wrong size")
	}
	count, tail := 0, ziplistHeader
	for at := ziplistHeader; at < last; count++ {
		previousSize, head := compactLength(zl[at:last])
		if head == 0 || previousSize != uint64(at-tail) {
			return compactError(form, at, "wrong size of the element before")
		}
		if at+head == last {
			return compactError(form, at, "an element cut short")
		}
		e, size := ziplistElement(zl[at+head : last])
		if size == 0 {
			return compactError(form, at, "not an element, or one cut short")
		}
		if err := visit(e); err != nil {
			return err
		}
		tail = at
		at += head + size
	}
	if uint64(binary.LittleEndian.Uint32(zl[4:])) != uint64(tail) {
		return compactError(form, 4, "wrong offset of the last element")
	}
	if declared := int(binary.LittleEndian.Uint16(zl[8:])); declared != uncounted && declared != count {
		return compactError(form, 8, "wrong number of elements")
	}
	return nil
}

// compactLength returns the length at the beginning of b, and the number of bytes that the length takes: 1 or 5. The size is 0 if there is
// no valid length.
func compactLength(b []byte) (n uint64, size int) {
	switch {
	case len(b) > 0 && b[0] < fourBytes:
		return uint64(b[0]), 1
	case len(b) >= 5 && b[0] == fourBytes:
		return uint64(binary.LittleEndian.Uint32(b[1:])), 5
	}
	return 0, 0
}

// ziplistElement decodes the element whose head is at the beginning of b. It returns the element, and the combined size of its head and
// data. The size is 0 if the element is invalid or b is too short. b must not be empty.
func ziplistElement(b []byte) (e Element, size int) {
	head := b[0]
	switch {
	case head < 0x40:
		return text(b, 1, uint64(head))
	case head < 0x80:
		if len(b) < 2 {
			return Element{}, 0
		}
		return text(b, 2, uint64(head&0x3f)<<8|uint64(b[1]))
	case head < 0xc0:
		if len(b) < 5 {
			return Element{}, 0
		}
		return text(b, 5, uint64(binary.BigEndian.Uint32(b[1:])))
	case head == 0xc0:
		return integer(b, 2)
	case head == 0xd0:
		return integer(b, 4)
	case head == 0xe0:
		return integer(b, 8)
	case head == 0xf0:
		return integer(b, 3)
	case head == 0xfe:
		return integer(b, 1)
	case 0xf1 <= head && head <= 0xfd:
		return Element{Int: int64(head&0x0f) - 1, IsInt: true}, 1
	}
	return Element{}, 0
}

// ziplistBuilder builds a ziplist from its elements.
type ziplistBuilder struct {
	b     []byte
	tail  int // the offset of the last element
	count int
}

// newZiplist begins a ziplist. It overwrites buf.
func newZiplist(buf []byte) ziplistBuilder {
	var header [ziplistHeader]byte
	return ziplistBuilder{b: append(buf[:0], header[:]...), tail: ziplistHeader}
}

// add appends an element. The error is always nil; it is there so that add can be passed to WalkListpack.
func (z *ziplistBuilder) add(e Element) error {
	previousSize := len(z.b) - z.tail
	z.tail = len(z.b)
	z.count++
	if previousSize < fourBytes {
		z.b = append(z.b, byte(previousSize))
	} else {
		z.b = binary.LittleEndian.AppendUint32(append(z.b, fourBytes), uint32(previousSize))
	}
	if e.IsInt {
		z.b = appendZiplistNumber(z.b, e.Int)
		return nil
	}
	switch n := len(e.Text); {
	case n < 1<<6:
		z.b = append(z.b, byte(n))
	case n < 1<<14:
		z.b = append(z.b, 0x40|byte(n>>8), byte(n))
	default:
		z.b = binary.BigEndian.AppendUint32(append(z.b, 0x80), uint32(n))
	}
	z.b = bigcopy.Append(z.b, e.Text)
	return nil
}

// appendZiplistNumber appends the head and the data of an element that is an integer, in the shortest form.
func appendZiplistNumber(dst []byte, n int64) []byte {
	switch {
	case n >= 0 && n <= 12:
		return append(dst, 0xf1+byte(n))
	case n >= math.MinInt8 && n <= math.MaxInt8:
		return append(dst, 0xfe, byte(n))
	case n >= math.MinInt16 && n <= math.MaxInt16:
		return append(dst, 0xc0, byte(n), byte(n>>8))
	case n >= -1<<23 && n < 1<<23:
		return append(dst, 0xf0, byte(n), byte(n>>8), byte(n>>16))
	case n >= math.MinInt32 && n <= math.MaxInt32:
		return binary.LittleEndian.AppendUint32(append(dst, 0xd0), uint32(n))
	}
	return binary.LittleEndian.AppendUint64(append(dst, 0xe0), uint64(n))
}

// finish completes the ziplist and returns it.
func (z *ziplistBuilder) finish() []byte {
	z.b = append(z.b, compactEnd)
	binary.LittleEndian.PutUint32(z.b, uint32(len(z.b)))
	binary.LittleEndian.PutUint32(z.b[4:], uint32(z.tail))
	binary.LittleEndian.PutUint16(z.b[8:], uint16(min(z.count, uncounted)))
	return z.b
}
