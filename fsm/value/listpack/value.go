package listpack

import (
	"bytes"
	"strconv"

	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Value is the text of an element, held as bytes or as an integer. A listpack stores every string that is
// the canonical decimal form of a 64-bit integer as that integer; a Value keeps it that way, so that reading
// one neither formats nor allocates. Both forms stand for the same text, and no caller has to tell them apart.
//
// The bytes point into the memory that the value was read from. They are valid until that memory changes. The zero
// Value is the number 0.
type Value struct {
	text   []byte // nil if the value is held in the field number
	number int64
}

// Text returns a Value that refers to b without copying it.
func Text(b []byte) Value {
	if b == nil {
		b = []byte{}
	}
	return Value{text: b}
}

// Number returns the Value whose text is the decimal form of n.
func Number(n int64) Value { return Value{number: n} }

// Int returns the integer that the value is held as. ok is false if it is held as bytes, even if those bytes
// are digits.
func (v Value) Int() (n int64, ok bool) { return v.number, v.text == nil }

// ParseInt returns the value as an integer, whichever way it is held. ok is false unless its text is a canonical decimal integer.
func (v Value) ParseInt() (n int64, ok bool) {
	if v.text == nil {
		return v.number, true
	}
	return number.ParseInt(v.text)
}

// Bytes returns the value's text. The result aliases the memory that the value was read from or, for an integer, is written to
// scratch[:0]. With 20 bytes of capacity in scratch, Bytes does not allocate.
func (v Value) Bytes(scratch []byte) []byte {
	if v.text != nil {
		return v.text
	}
	return strconv.AppendInt(scratch[:0], v.number, 10)
}

// AppendValue appends the value's text to dst.
func (v Value) AppendValue(dst []byte) []byte {
	if v.text != nil {
		return bigcopy.Append(dst, v.text)
	}
	return strconv.AppendInt(dst, v.number, 10)
}

// String returns a copy of the value's text.
func (v Value) String() string {
	if v.text != nil {
		return bigcopy.String(v.text)
	}
	return strconv.FormatInt(v.number, 10)
}

// Len returns the length of the value's text in bytes.
func (v Value) Len() int {
	if v.text != nil {
		return len(v.text)
	}
	n, u := 1, uint64(v.number)
	if v.number < 0 {
		n = 2
		u = -u
	}
	for ; u >= 10; u /= 10 {
		n++
	}
	return n
}

// Equal reports whether the value's text is b.
func (v Value) Equal(b []byte) bool {
	if v.text != nil {
		return bytes.Equal(v.text, b)
	}
	n, ok := number.ParseInt(b)
	return ok && n == v.number
}

// Matcher returns a function that reports whether a value's text is b, like Equal. It parses b once, for many values.
func Matcher(b []byte) func(v Value) bool {
	n, ok := number.ParseInt(b)
	return func(v Value) bool { return v.equalParsed(b, n, ok) }
}

// equalParsed is like Equal. n and isInt must be the results of number.ParseInt(b).
func (v Value) equalParsed(b []byte, n int64, isInt bool) bool {
	if v.text != nil {
		return bytes.Equal(v.text, b)
	}
	return isInt && v.number == n
}
