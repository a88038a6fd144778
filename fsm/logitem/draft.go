package logitem

import (
	"encoding/binary"
	"iter"
	"math/bits"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// A Draft is an item that is not encoded yet. It refers to its arguments, so a large item can be encoded part by part, without a copy
// of the whole.
type Draft struct {
	Header Header
	Args   [][]byte // the command's name first
	Inner  []Draft  // nested items, each encoded as one more argument after Args
}

// headerRoom is a buffer size, in bytes, that is enough for most encoded headers.
const headerRoom = 96

// Len returns the length of the encoded item.
func (d *Draft) Len() int {
	var room [headerRoom]byte
	n := len(d.appendHead(room[:0]))
	for _, a := range d.Args {
		n += prefixedSize(len(a))
	}
	for i := range d.Inner {
		n += prefixedSize(d.Inner[i].Len())
	}
	return n
}

// prefixedSize returns the encoded size of a byte string of n bytes, including the uvarint that holds its length.
func prefixedSize(n int) int { return (bits.Len(uint(n)|1)+6)/7 + n }

func (d *Draft) appendHead(dst []byte) []byte {
	return d.Header.appendHeader(dst, uint64(len(d.Args)+len(d.Inner)))
}

// Encode returns the encoded item.
func (d *Draft) Encode() []byte {
	n := d.Len()
	e := encoder{buf: make([]byte, 0, n), limit: n}
	e.item(d)
	return e.buf
}

// Parts yields the item in parts of size bytes. Only the last one may be shorter. A part is valid until the next one is
// yielded.
func (d *Draft) Parts(size int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		e := encoder{buf: make([]byte, 0, size), limit: size, yield: yield}
		e.item(d)
		if !e.stopped {
			yield(e.buf)
		}
	}
}

// An encoder writes items to a buffer. When the buffer holds limit bytes and there is more to write, it passes the buffer to yield.
type encoder struct {
	buf     []byte
	limit   int
	yield   func([]byte) bool
	stopped bool // yield has returned false
}

func (e *encoder) item(d *Draft) {
	var room [headerRoom]byte
	e.write(d.appendHead(room[:0]))
	for _, a := range d.Args {
		e.write(binary.AppendUvarint(room[:0], uint64(len(a))))
		e.write(a)
	}
	for i := range d.Inner {
		e.write(binary.AppendUvarint(room[:0], uint64(d.Inner[i].Len())))
		e.item(&d.Inner[i])
	}
}

func (e *encoder) write(b []byte) {
	for !e.stopped {
		n := min(len(b), e.limit-len(e.buf))
		e.buf = bigcopy.Append(e.buf, b[:n])
		b = b[n:]
		if len(b) == 0 {
			return
		}
		e.stopped = !e.yield(e.buf)
		e.buf = e.buf[:0]
	}
}
