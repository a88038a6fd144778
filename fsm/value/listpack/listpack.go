// Package listpack implements Redis' listpack: a sequence of strings and integers in one slice of bytes. Small hashes,
// sorted sets and lists are listpacks, and so are the nodes of large lists and of streams. The bytes are the same as in
// Redis, so that a snapshot contains them as they are.
//
// A listpack is a header, elements, and an end mark:
//
//	total bytes u32 | number of elements u16 | element … | 0xFF
//
// Both numbers are little-endian. If there are 65535 elements or more, the header says 65535, and they have to be
// counted. An element is one of the encodings below, followed by its own length, written so that it can be read
// backwards from its last byte:
//
//	0xxxxxxx                      an integer from 0 to 127
//	10xxxxxx data                 a string of up to 63 bytes
//	110xxxxx x                    an integer of 13 bits
//	1110xxxx x data               a string of up to 4095 bytes
//	11110000 xxxx data            a longer string, with its length in 32 bits
//	11110001 … 11110100           an integer of 16, 24, 32 or 64 bits follows
//
// The 13-bit integer and the 12-bit length have their high bits first; all other numbers are little-endian.
// Integers are in two's complement. A string that is the canonical decimal form of an integer is always stored as
// the integer, in the shortest encoding. The listpack of "a", "7" is
//
//	0c 00 00 00 | 02 00 | 81 61 02 | 07 01 | ff
//
// Positions inside a listpack are offsets in bytes. Offsets handed to a method must be those of an element, or of the
// end mark where the method says so.
package listpack

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/value/number"
)

// Listpack is a well-formed listpack. Reading one does not check it: snapshot.ValidateListpack does, for bytes that come
// from a file or a client.
//
// The methods that take dst leave the listpack unchanged and build a new one, since a snapshot may be reading the old one at the same time.
// The methods whose names end in InPlace overwrite the listpack; only its sole owner may call them.
type Listpack []byte

const (
	// HeaderSize is the size of the header in bytes, and so the offset of the first element.
	HeaderSize = 6

	// MaxSize is the largest size of a listpack in bytes, as in Redis. Callers that add elements check it
	// with Listpack.Fits.
	MaxSize = 1 << 30

	endMark   = 0xFF
	uncounted = 65535 // the header's count when there are at least this many elements

	// Encoding bytes: the lowest value of each group.
	encText6  = 0x80
	encInt13  = 0xC0
	encText12 = 0xE0
	encText32 = 0xF0
	encInt16  = 0xF1
	encInt24  = 0xF2
	encInt32  = 0xF3
	encInt64  = 0xF4
)

// Element is one element of a listpack: its value, the offset at which it begins, and the offset at which the next
// element or the end mark begins.
type Element struct {
	Value
	Offset, End int
}

// Count returns the number of elements. It takes constant time unless there are 65535 or more.
func (lp Listpack) Count() int {
	if n := lp.headerCount(); n != uncounted {
		return n
	}
	n := 0
	for at := HeaderSize; lp[at] != endMark; at = lp.Skip(at) {
		n++
	}
	return n
}

// headerCount returns the count in the header. It is the constant uncounted if there are too many elements for the header.
func (lp Listpack) headerCount() int { return int(binary.LittleEndian.Uint16(lp[4:])) }

// End returns the offset of the end mark.
func (lp Listpack) End() int { return len(lp) - 1 }

// Fits reports whether elements that take n bytes together can be added without exceeding MaxSize.
func (lp Listpack) Fits(n int) bool { return len(lp)+n <= MaxSize }

// First returns the first element. ok is false if the listpack is empty.
func (lp Listpack) First() (e Element, ok bool) { return lp.Next(Element{End: HeaderSize}) }

// Last returns the last element. ok is false if the listpack is empty.
func (lp Listpack) Last() (e Element, ok bool) { return lp.Prev(Element{Offset: lp.End()}) }

// Next returns the element after e. ok is false if e is the last one.
func (lp Listpack) Next(e Element) (next Element, ok bool) {
	if lp[e.End] == endMark {
		return Element{}, false
	}
	return lp.At(e.End), true
}

// Prev returns the element before e. ok is false if e is the first one.
func (lp Listpack) Prev(e Element) (prev Element, ok bool) {
	if e.Offset == HeaderSize {
		return Element{}, false
	}
	return lp.At(lp.Back(e.Offset)), true
}

// Index returns the element at position i, counted from 0. A negative i counts from the end: -1 is the last
// element. ok is false if there is no such element. Index walks from the nearer end.
func (lp Listpack) Index(i int) (e Element, ok bool) {
	n := lp.Count()
	if i < 0 {
		i += n
	}
	if i < 0 || i >= n {
		return Element{}, false
	}
	if i <= n/2 {
		at := HeaderSize
		for ; i > 0; i-- {
			at = lp.Skip(at)
		}
		return lp.At(at), true
	}
	at := lp.End()
	for i = n - i; i > 0; i-- {
		at = lp.Back(at)
	}
	return lp.At(at), true
}

// OffsetOf returns the offset of the element at position i, or of the end mark if there are i elements.
func (lp Listpack) OffsetOf(i int) int {
	if e, ok := lp.Index(i); ok {
		return e.Offset
	}
	return lp.End()
}

// Find returns the first element equal to v. After each comparison it skips the next skip elements, so with
// skip 1 it compares only the fields in a sequence of fields and values.
func (lp Listpack) Find(v []byte, skip int) (e Element, ok bool) {
	n, isInt := number.ParseInt(v)
	// Most elements are short strings. They are compared by their encoding byte, which contains the length, and by
	// their last byte, before all bytes are compared. The last byte of an empty string is the encoding byte itself.
	encoding, last := 0, byte(encText6)
	if len(v) < 64 {
		encoding = encText6 | len(v)
	}
	if len(v) > 0 {
		last = v[len(v)-1]
	}
	for at := HeaderSize; ; {
		b := lp[at]
		if b&0xC0 == encText6 {
			end := at + 1 + int(b&0x3F)
			if int(b) == encoding && lp[end-1] == last && string(lp[at+1:end]) == string(v) {
				return Element{Value{text: lp[at+1 : end : end]}, at, end + 1}, true
			}
			at = end + 1
		} else if b == endMark {
			return Element{}, false
		} else {
			e := lp.At(at)
			if e.equalParsed(v, n, isInt) {
				return e, true
			}
			at = e.End
		}
		for toSkip := skip; toSkip > 0; toSkip-- {
			if lp[at] == endMark {
				return Element{}, false
			}
			at = lp.Skip(at)
		}
	}
}

// At returns the element at an offset.
func (lp Listpack) At(offset int) Element {
	b := lp[offset]
	switch {
	case b < encText6:
		return Element{Value{number: int64(b)}, offset, offset + 2}
	case b < encInt13:
		end := offset + 1 + int(b&0x3F)
		return Element{Value{text: lp[offset+1 : end : end]}, offset, end + 1}
	case b < encText12:
		n := int16(uint16(b)<<11|uint16(lp[offset+1])<<3) >> 3 // shift the 13 bits to the top and back, to extend the sign
		return Element{Value{number: int64(n)}, offset, offset + 3}
	case b < encText32:
		return lp.textAt(offset, offset+2, int(b&0x0F)<<8|int(lp[offset+1]))
	}
	return lp.wideAt(offset)
}

// IntAt returns the integer at an offset, and the offset after it. The element must be an integer.
func (lp Listpack) IntAt(offset int) (n int64, end int) {
	e := lp.At(offset)
	return e.number, e.End
}

// wideAt is like At, but for the encodings whose first byte contains no part of the value or its length.
func (lp Listpack) wideAt(offset int) Element {
	p := lp[offset+1:]
	switch lp[offset] {
	case encText32:
		return lp.textAt(offset, offset+5, int(binary.LittleEndian.Uint32(p)))
	case encInt16:
		return Element{Value{number: int64(int16(binary.LittleEndian.Uint16(p)))}, offset, offset + 4}
	case encInt24:
		n := int32(uint32(p[0])<<8|uint32(p[1])<<16|uint32(p[2])<<24) >> 8
		return Element{Value{number: int64(n)}, offset, offset + 5}
	case encInt32:
		return Element{Value{number: int64(int32(binary.LittleEndian.Uint32(p)))}, offset, offset + 6}
	case encInt64:
		return Element{Value{number: int64(binary.LittleEndian.Uint64(p))}, offset, offset + 10}
	}
	panic("listpack: there is no element at this offset")
}

// textAt returns the string element at offset, whose n bytes of text begin at textStart.
func (lp Listpack) textAt(offset, textStart, n int) Element {
	end := textStart + n
	return Element{Value{text: lp[textStart:end:end]}, offset, end + backSize(end-offset)}
}

// Skip returns the offset after the element at an offset. It is faster than At.
func (lp Listpack) Skip(offset int) int {
	b := lp[offset]
	switch {
	case b < encText6:
		return offset + 2
	case b < encInt13:
		return offset + 2 + int(b&0x3F)
	}
	return lp.At(offset).End
}

// Back returns the offset of the element that precedes the element or end mark at an offset. There must be such an element.
func (lp Listpack) Back(offset int) int {
	size := 0
	for shift := 0; ; shift += 7 {
		offset--
		size |= int(lp[offset]&0x7F) << shift
		if lp[offset] < 0x80 {
			return offset - size
		}
	}
}

// backSize returns how many bytes the trailing length takes for an element of the given size. As in Redis, the limits for two or more bytes
// are one less than the most that seven bits per byte could hold.
func backSize(size int) int {
	switch {
	case size <= 127:
		return 1
	case size < 1<<14-1:
		return 2
	case size < 1<<21-1:
		return 3
	case size < 1<<28-1:
		return 4
	}
	return 5
}
