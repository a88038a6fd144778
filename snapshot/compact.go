package snapshot

import (
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Element is an element of a listpack or ziplist. It represents a string. If the string is the decimal form of an integer, the element may
// contain the integer instead.
type Element struct {
	Text  []byte // the string, if IsInt is false; it refers to the listpack or ziplist
	Int   int64  // the integer, if IsInt is true
	IsInt bool
}

// AppendTo appends the string that the element represents.
func (e Element) AppendTo(dst []byte) []byte {
	if e.IsInt {
		return strconv.AppendInt(dst, e.Int, 10)
	}
	return bigcopy.Append(dst, e.Text)
}

// compactError returns the error for an invalid compact form, such as a listpack. at is the offset within the form.
func compactError(form string, at int, what string) error {
	return fmt.Errorf("%w: byte %d of a %s: %s", ErrFormat, at, form, what)
}

// text decodes a string element at the beginning of b: a header of headerSize bytes, followed by textSize bytes of text. It returns the
// element and its total size, which is 0 if b is too short.
func text(b []byte, headerSize int, textSize uint64) (e Element, size int) {
	if headerSize > len(b) || textSize > uint64(len(b)-headerSize) {
		return Element{}, 0
	}
	size = headerSize + int(textSize)
	return Element{Text: b[headerSize:size:size]}, size
}

// integer decodes an integer element at the beginning of b: a one-byte header, and then a little-endian number of width bytes. It returns
// the element and its total size, which is 0 if b is too short.
func integer(b []byte, width int) (e Element, size int) {
	if len(b) < 1+width {
		return Element{}, 0
	}
	return Element{Int: littleInt(b[1 : 1+width]), IsInt: true}, 1 + width
}

// pairing receives elements and combines them into pairs: a field and its value.
type pairing struct {
	visit  func(field, value []byte) error
	first  Element
	half   bool // the first element of a pair has been received, but not the second
	digits [2][maxDigits]byte
}

func (p *pairing) add(e Element) error {
	p.half = !p.half
	if p.half {
		p.first = e
		return nil
	}
	return p.visit(p.first.view(&p.digits[0]), e.view(&p.digits[1]))
}

// view returns the string that the element represents. An integer is formatted in the digits buffer. A string is returned without a copy.
func (e Element) view(digits *[maxDigits]byte) []byte {
	if e.IsInt {
		return strconv.AppendInt(digits[:0], e.Int, 10)
	}
	return e.Text
}
