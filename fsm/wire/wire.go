// Package wire reads and writes the two basic types that make up commands in the log, fields in snapshots and messages between
// nodes. A number is a uvarint as in encoding/binary. A byte string is its length, as a number, followed by the bytes.
package wire

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// AppendBytes appends a byte string to dst.
func AppendBytes[T string | []byte](dst []byte, s T) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(s)))
	return bigcopy.Append(dst, s)
}

// A Reader reads one value after another. When a value is missing or incomplete, the Reader fails: it discards the remaining input, and
// every later read returns the zero value. So a caller may read all values first, and check for errors once with Done.
type Reader struct {
	rest   []byte
	failed bool
}

// NewReader returns a Reader for b. Byte strings that it returns are slices of b.
func NewReader(b []byte) Reader { return Reader{rest: b} }

// Uvarint reads a number.
func (r *Reader) Uvarint() uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 {
		r.fail()
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

// Bytes reads a byte string.
func (r *Reader) Bytes() []byte { return r.Next(r.Uvarint()) }

// Next reads n bytes.
func (r *Reader) Next(n uint64) []byte {
	if n > uint64(len(r.rest)) {
		r.fail()
		return nil
	}
	s := r.rest[:n:n]
	r.rest = r.rest[n:]
	return s
}

// Byte reads a single byte.
func (r *Reader) Byte() byte {
	if len(r.rest) == 0 {
		r.fail()
		return 0
	}
	b := r.rest[0]
	r.rest = r.rest[1:]
	return b
}

// Uint64 reads eight bytes as a little-endian number.
func (r *Reader) Uint64() uint64 {
	const size = 8
	if len(r.rest) < size {
		r.fail()
		return 0
	}
	n := binary.LittleEndian.Uint64(r.rest)
	r.rest = r.rest[size:]
	return n
}

// Rest reads everything that is left.
func (r *Reader) Rest() []byte {
	rest := r.rest
	r.rest = nil
	return rest
}

// Len returns the number of bytes that are left.
func (r *Reader) Len() int { return len(r.rest) }

// Failed reports whether a value was missing or incomplete.
func (r *Reader) Failed() bool { return r.failed }

// Done reports whether all reads succeeded, and no input is left.
func (r *Reader) Done() bool { return !r.failed && len(r.rest) == 0 }

func (r *Reader) fail() {
	r.rest = nil
	r.failed = true
}
