package snapshot

import "encoding/binary"

// This file validates untrusted listpacks. Package fsm/value/listpack, which describes the format, reads and modifies listpacks that have
// passed validation.

const (
	listpackHeader = 6
	// compactEnd is the last byte of every listpack, ziplist and zipmap.
	compactEnd = 0xff
	// uncounted is the element count in the header when the real count does not fit into two bytes.
	uncounted = 0xffff
)

// ValidateListpack checks the header, every length and the end mark of a listpack, and returns the
// number of its elements. A listpack that passes can be read in both directions without further
// checks. Integers need not be in their shortest encoding, and may be stored as text.
func ValidateListpack(lp []byte) (count int, err error) {
	err = WalkListpack(lp, func(Element) error {
		count++
		return nil
	})
	return count, err
}

// WalkListpack calls visit for the elements of a listpack in order, and checks them as ValidateListpack does. It returns an
// ErrFormat at the first invalid element, after it has visited those before it. If visit returns an error, WalkListpack returns
// the same error.
func WalkListpack(lp []byte, visit func(Element) error) error {
	const form = "listpack"
	last := len(lp) - 1
	if last < listpackHeader || lp[last] != compactEnd {
		return compactError(form, max(last, 0), "no end mark")
	}
	if size := binary.LittleEndian.Uint32(lp); uint64(size) != uint64(len(lp)) {
		return compactError(form, 0, "wrong size")
	}
	count := 0
	for at := listpackHeader; at < last; count++ {
		e, size := listpackElement(lp[at:last])
		if size == 0 {
			return compactError(form, at, "not an element, or one cut short")
		}
		back := backLength(lp[at+size:last], size)
		if back == 0 {
			return compactError(form, at+size, "wrong length behind an element")
		}
		if err := visit(e); err != nil {
			return err
		}
		at += size + back
	}
	if declared := int(binary.LittleEndian.Uint16(lp[4:])); declared != uncounted && declared != count {
		return compactError(form, 4, "wrong number of elements")
	}
	return nil
}

// listpackElement returns the element at the beginning of b, and its size without the backward length, which follows each element so that
// the listpack can be read in reverse. The size is 0 if the element is invalid or b is too short. b must not be empty.
func listpackElement(b []byte) (e Element, size int) {
	head := b[0]
	switch {
	case head < 0x80:
		return Element{Int: int64(head), IsInt: true}, 1
	case head < 0xc0:
		return text(b, 1, uint64(head&0x3f))
	case head < 0xe0:
		if len(b) < 2 {
			return Element{}, 0
		}
		// 13 bits, of which the top one is the sign.
		n := int16(uint16(head)<<11|uint16(b[1])<<3) >> 3
		return Element{Int: int64(n), IsInt: true}, 2
	case head < 0xf0:
		if len(b) < 2 {
			return Element{}, 0
		}
		return text(b, 2, uint64(head&0x0f)<<8|uint64(b[1]))
	case head == 0xf0:
		if len(b) < 5 {
			return Element{}, 0
		}
		return text(b, 5, uint64(binary.LittleEndian.Uint32(b[1:])))
	case head == 0xf1:
		return integer(b, 2)
	case head == 0xf2:
		return integer(b, 3)
	case head == 0xf3:
		return integer(b, 4)
	case head == 0xf4:
		return integer(b, 8)
	}
	return Element{}, 0
}

// backLength checks that b begins with the backward length of an element of the given size. It returns the number of bytes of the
// backward length, or 0 if it is wrong.
func backLength(b []byte, size int) int {
	// As in Redis, the largest size for two or more bytes is one less than those bytes could hold.
	n := 5
	switch {
	case size < 1<<7:
		n = 1
	case size < 1<<14-1:
		n = 2
	case size < 1<<21-1:
		n = 3
	case size < 1<<28-1:
		n = 4
	}
	if len(b) < n {
		return 0
	}
	for i := n - 1; i >= 0; i-- {
		want := byte(size & 0x7f)
		if i > 0 {
			want |= 0x80
		}
		if b[i] != want {
			return 0
		}
		size >>= 7
	}
	return n
}
