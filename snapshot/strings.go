package snapshot

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// maxDigits is the maximum length of an int64 in decimal, including the sign.
const maxDigits = len("-9223372036854775808")

// Length reads an element count. If it exceeds Limits.Elements, the error is ErrLimit.
func (r *Reader) Length() (uint64, error) {
	return r.number(r.limits.Elements)
}

// wideLength is like Length, but also reports whether the number has the form of Writer.WideLength.
func (r *Reader) wideLength() (n uint64, wide bool, err error) {
	begin := r.offset()
	n, err = r.Length()
	size := r.offset() - begin
	twoBytesForOne := n < 1<<6 && size == 2
	nineBytesForShort := n < 1<<16 && size == 9
	return n, twoBytesForOne || nineBytesForShort, err
}

// number reads a number that is encoded as a length. If it exceeds limit, the error is ErrLimit.
func (r *Reader) number(limit uint64) (uint64, error) {
	n, kind, err := r.length()
	if err != nil {
		return 0, err
	}
	if kind == lengthSpecial {
		return 0, r.corrupt("a string where a length belongs")
	}
	if n > limit {
		return 0, r.over(n, limit)
	}
	return n, nil
}

func (r *Reader) over(n, limit uint64) error {
	return r.fail(fmt.Errorf("%w at byte %d: %d, and the limit is %d", ErrLimit, r.offset(), n, limit))
}

// length reads a length. kind is the value of the two highest bits of its first byte. If that is lengthSpecial, n is not a length
// but the special form of the string that follows.
func (r *Reader) length() (n uint64, kind int, err error) {
	first, err := r.byte()
	if err != nil {
		return 0, 0, err
	}
	kind, n = int(first>>6), uint64(first&0x3f)
	switch {
	case kind == length14Bit:
		var low byte
		low, err = r.byte()
		n = n<<8 | uint64(low)
	case first == length32Bit:
		var b []byte
		b, err = r.take(4)
		n = uint64(binary.BigEndian.Uint32(b))
	case first == length64Bit:
		var b []byte
		b, err = r.take(8)
		n = binary.BigEndian.Uint64(b)
	case kind == lengthOwn:
		err = r.corrupt("no length begins with byte %#x", first)
	}
	return n, kind, err
}

// String reads a string. The bytes are valid until the next call of any method of the Reader. String does not overwrite Entry.Key. Use
// AppendString to get a copy. A string of more than 1 MiB has its own memory, which the caller may keep.
func (r *Reader) String() ([]byte, Form, error) {
	return r.scratch(&r.value)
}

// scratch reads a string into the reusable buffer *buf. A long string gets new memory, which the Reader does not keep.
func (r *Reader) scratch(buf *[]byte) ([]byte, Form, error) {
	b, form, err := r.AppendString((*buf)[:0])
	if cap(b) <= chunk {
		*buf = b
	}
	return b, form, err
}

// AppendString reads a string and appends it to dst. If it is longer than Limits.String, the error is ErrLimit.
func (r *Reader) AppendString(dst []byte) ([]byte, Form, error) {
	b, form, err := r.appendString(dst)
	if r.progress != nil {
		r.progress(len(b) - len(dst))
	}
	return b, form, err
}

func (r *Reader) appendString(dst []byte) ([]byte, Form, error) {
	n, kind, err := r.length()
	if err != nil {
		return dst, 0, err
	}
	if kind == lengthSpecial {
		if n == specialLZF {
			dst, err = r.appendLZF(dst)
			return dst, FormLZF, err
		}
		dst, err = r.appendInt(dst, n)
		return dst, FormInt, err
	}
	if n > r.limits.String {
		return dst, 0, r.over(n, r.limits.String)
	}
	begin := len(dst)
	dst, err = r.append(dst, n)
	return dst, formOf(kind, dst[begin:]), err
}

// stringPieces reads a string, and passes its size and each piece of it to visit. It needs no memory for the whole string, unless that is
// compressed. A piece is valid only during the call.
func (r *Reader) stringPieces(visit func(size uint64, piece []byte)) error {
	size, kind, err := r.length()
	switch {
	case err != nil:
	case kind == lengthSpecial:
		size, err = r.specialPiece(size, visit)
	case size > r.limits.String:
		err = r.over(size, r.limits.String)
	default:
		err = r.input.pieces(size, func(piece []byte) { visit(size, piece) })
	}
	if err != nil {
		size = 0
	}
	if r.progress != nil {
		r.progress(int(size))
	}
	return err
}

// specialPiece reads a string in a special form, and passes it to visit as a single piece.
func (r *Reader) specialPiece(special uint64, visit func(size uint64, piece []byte)) (size uint64, err error) {
	var b []byte
	if special == specialLZF {
		b, err = r.appendLZF(nil)
	} else {
		b, err = r.appendInt(nil, special)
	}
	if err == nil {
		visit(uint64(len(b)), b)
	}
	return uint64(len(b)), err
}

// formOf returns the form of a string whose length is of the given kind; see length.
func formOf(kind int, b []byte) Form {
	switch kind {
	case length6Bit:
		return FormShort
	case length14Bit:
		return FormWide
	}
	if len(b) > 0 && len(b) <= maxDigits && isDecimal(b) {
		return FormInt
	}
	return FormLong
}

// isDecimal reports whether b is the canonical decimal form of an int64.
func isDecimal(b []byte) bool {
	n, err := strconv.ParseInt(string(b), 10, 64)
	if err != nil {
		return false
	}
	var digits [maxDigits]byte
	return string(strconv.AppendInt(digits[:0], n, 10)) == string(b)
}

// appendInt reads an integer in a special form, and appends its digits.
func (r *Reader) appendInt(dst []byte, special uint64) ([]byte, error) {
	if special > specialInt32 {
		return dst, r.corrupt("no string has form %d", special)
	}
	b, err := r.take(1 << special)
	if err != nil {
		return dst, err
	}
	return strconv.AppendInt(dst, littleInt(b), 10), nil
}

// littleInt decodes b, which has 1 to 8 bytes, as a signed little-endian integer.
func littleInt(b []byte) int64 {
	var n uint64
	for i, c := range b {
		n |= uint64(c) << (8 * i)
	}
	unused := 64 - 8*len(b)
	return int64(n<<unused) >> unused
}

// appendLZF reads a compressed string, and appends it decompressed.
func (r *Reader) appendLZF(dst []byte) ([]byte, error) {
	packed, err := r.number(r.limits.String)
	if err != nil {
		return dst, err
	}
	size, err := r.number(r.limits.String)
	if err != nil {
		return dst, err
	}
	src, err := r.append(r.packed[:0], packed)
	if cap(src) <= chunk {
		r.packed = src
	}
	if err != nil {
		return dst, err
	}
	if got, ok := lzfSize(src); !ok || uint64(got) != size {
		return dst, r.corrupt("a compressed string that does not expand to its length, %d", size)
	}
	if r.expanding != nil {
		r.expanding(int(size))
	}
	return lzfExpand(bigcopy.Grow(dst, int(size)), src), nil
}
