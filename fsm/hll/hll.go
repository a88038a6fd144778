// Package hll implements HyperLogLog sketches, which estimate the number of distinct elements in little memory. A sketch is a
// string in Redis' format.
//
//	sketch, changed, err := hll.Add(sketch, element, maxSparse)
//	n, err := hll.Count(sketch)
//
// A sketch consists of a header of 16 bytes and 16384 registers of 6 bits. The low 14 bits of an element's hash select a register. The
// value of the element is the number of trailing zeros in the other 50 bits, plus one. A register contains the largest value of its
// elements.
//
//	"HYLL" | encoding u8 | unused, 3 bytes | cached count u64 | registers
//
// The cached count is little-endian. If its highest bit is set, the sketch has changed since the count was stored. There are two
// encodings. In the dense encoding (0) the registers follow one another, beginning at the lowest bit of the first byte. In the
// sparse encoding (1) there are runs of equal registers:
//
//	00nnnnnn           n+1 registers with 0
//	01nnnnnn nnnnnnnn  the same, with the high bits of n first
//	1vvvvvnn           n+1 registers with v+1
//
// Sketches come from clients, so functions trust only what IsSketch has checked.
package hll

import (
	"encoding/binary"
	"errors"
	"math/bits"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/murmur"
)

// ErrCorrupt means that the runs of a sparse sketch do not add up to the number of registers.
var ErrCorrupt = errors.New("the registers of a sketch are not all there")

const (
	magic      = "HYLL"
	formAt     = len(magic)
	countAt    = 8
	headerSize = 16

	dense  = 0
	sparse = 1

	indexBits       = 14
	hashBits        = 64 - indexBits
	registerBits    = 6
	denseSize       = headerSize + (Registers*registerBits+7)/8
	maxShortZeroRun = 1 << 6 // the longest run of zero registers that fits in one byte
	maxValueRun     = 1 << 2
	maxSparseValue  = 1 << 5 // the largest register value that the sparse encoding can hold
)

// Registers is the number of registers of a sketch.
const Registers = 1 << indexBits

// New returns an empty sketch.
func New() []byte {
	b := make([]byte, headerSize, headerSize+2)
	copy(b, magic)
	b[formAt] = sparse
	return appendRun(b, 0, Registers)
}

// IsSketch reports whether b is a sketch, as far as its header shows. The other functions accept only such
// strings.
func IsSketch(b []byte) bool {
	if len(b) < headerSize || string(b[:len(magic)]) != magic {
		return false
	}
	return b[formAt] == sparse || (b[formAt] == dense && len(b) == denseSize)
}

// TooLong reports whether a sparse sketch is longer than any valid sequence of runs, which means that it is corrupt.
func TooLong(b []byte) bool { return len(b) > headerSize+2*Registers }

// IsDense reports whether a sketch has the dense encoding.
func IsDense(b []byte) bool { return b[formAt] == dense }

// CachedCount returns the count in the header. ok is false if the sketch has changed since the count was stored.
func CachedCount(b []byte) (n uint64, ok bool) {
	n = binary.LittleEndian.Uint64(b[countAt:])
	return n, n>>63 == 0
}

// SetCachedCount writes a count to the header.
func SetCachedCount(b []byte, n uint64) { binary.LittleEndian.PutUint64(b[countAt:], n) }

// InvalidateCount marks the count in the header as outdated.
func InvalidateCount(b []byte) { b[headerSize-1] |= 0x80 }

// Add adds an element and reports whether a register has changed. It may modify the sketch in place. The result is
// dense if a sparse one would be longer than maxSparse bytes.
func Add(b, element []byte, maxSparse int) (sketch []byte, changed bool, err error) {
	hash := murmur.Sum64(element, seed)
	return RaiseRegister(b, int(hash%Registers), byte(bits.TrailingZeros64(hash>>indexBits|1<<hashBits)+1), maxSparse)
}

// RaiseRegister sets a register to n if its value is less than n. n must not be 0. In all other respects it behaves like Add.
func RaiseRegister(b []byte, index int, n byte, maxSparse int) (sketch []byte, changed bool, err error) {
	if IsDense(b) {
		return b, raiseDense(b, index, n), nil
	}
	return raiseSparse(b, index, n, maxSparse)
}

// register returns a register of a dense sketch.
func register(b []byte, index int) byte {
	at, shift := denseAt(index)
	n := b[at] >> shift
	if shift > 8-registerBits {
		n |= b[at+1] << (8 - shift)
	}
	return n & (1<<registerBits - 1)
}

// denseAt returns the byte and the bit at which a register begins.
func denseAt(index int) (at, shift int) {
	bit := index * registerBits
	return headerSize + bit/8, bit % 8
}

func raiseDense(b []byte, index int, n byte) bool {
	if n <= register(b, index) {
		return false
	}
	at, shift := denseAt(index)
	const ones = 1<<registerBits - 1
	b[at] = b[at]&^(ones<<shift) | n<<shift
	if shift > 8-registerBits {
		b[at+1] = b[at+1]&^(ones>>(8-shift)) | n>>(8-shift)
	}
	return true
}

// run is a run of the sparse encoding: length registers with the same value, in size bytes.
type run struct {
	value  byte
	length int
	size   int
}

// runAt returns the run at a position. As in Redis, a missing second byte counts as 0.
func runAt(b []byte, at int) run {
	c := b[at]
	switch c >> 6 {
	case 0:
		return run{0, int(c) + 1, 1}
	case 1:
		low := byte(0)
		if at+1 < len(b) {
			low = b[at+1]
		}
		return run{0, int(c&0x3f)<<8 + int(low) + 1, 2}
	default:
		return run{c>>2&0x1f + 1, int(c&3) + 1, 1}
	}
}

// appendRun appends a run of n registers, which must fit into one run.
func appendRun(dst []byte, value byte, n int) []byte {
	switch {
	case value > 0:
		return append(dst, 0x80|(value-1)<<2|byte(n-1))
	case n > maxShortZeroRun:
		return append(dst, 0x40|byte((n-1)>>8), byte(n-1))
	default:
		return append(dst, byte(n-1))
	}
}

func raiseSparse(b []byte, index int, n byte, maxSparse int) ([]byte, bool, error) {
	if n > maxSparseValue {
		return raiseAsDense(b, index, n)
	}
	first := 0           // the first register of the current run
	at := headerSize     // where the current run begins in b
	before := headerSize // where the previous run begins
	var old run
	for {
		if at >= len(b) {
			return b, false, ErrCorrupt
		}
		old = runAt(b, at)
		if index < first+old.length {
			break
		}
		first += old.length
		before = at
		at += old.size
	}
	switch {
	case at+old.size > len(b):
		return b, false, ErrCorrupt
	case n <= old.value:
		return b, false, nil
	}
	var room [5]byte
	replacement := room[:0]
	if head := index - first; head > 0 {
		replacement = appendRun(replacement, old.value, head)
	}
	replacement = appendRun(replacement, n, 1)
	if tail := first + old.length - index - 1; tail > 0 {
		replacement = appendRun(replacement, old.value, tail)
	}
	if more := len(replacement) - old.size; more > 0 && len(b)+more > maxSparse {
		return raiseAsDense(b, index, n)
	}
	b = mergeRuns(slices.Replace(b, at, at+old.size, replacement...), before)
	InvalidateCount(b)
	return b, true, nil
}

func raiseAsDense(b []byte, index int, n byte) ([]byte, bool, error) {
	d, err := ToDense(b)
	if err != nil {
		return b, false, err
	}
	raiseDense(d, index, n)
	return d, true, nil
}

// mergeRuns merges adjacent runs with the same nonzero value if the result fits into one run. It makes five attempts, beginning with the
// run at b[at].
func mergeRuns(b []byte, at int) []byte {
	for left := 5; left > 0 && at < len(b); left-- {
		r := runAt(b, at)
		if r.value > 0 && at+1 < len(b) {
			if next := runAt(b, at+1); next.value == r.value && r.length+next.length <= maxValueRun {
				appendRun(b[:at], r.value, r.length+next.length) // overwrites b[at]
				b = slices.Delete(b, at+1, at+2)
				continue
			}
		}
		at += r.size
	}
	return b
}

// ToDense returns the sketch in the dense encoding: b itself if it is already dense, and otherwise a new sketch.
func ToDense(b []byte) ([]byte, error) {
	if IsDense(b) {
		return b, nil
	}
	d := make([]byte, denseSize)
	copy(d, b[:headerSize])
	d[formAt] = dense
	err := runs(b, func(first int, r run) {
		for i := range r.length {
			raiseDense(d, first+i, r.value)
		}
	})
	return d, err
}

// runs calls visit for the runs of a sparse sketch. It returns ErrCorrupt if the runs do not cover exactly all registers, and does not
// visit a run that extends past the last register.
func runs(b []byte, visit func(first int, r run)) error {
	first := 0
	for at := headerSize; at < len(b); {
		r := runAt(b, at)
		if first+r.length > Registers {
			return ErrCorrupt
		}
		visit(first, r)
		first += r.length
		at += r.size
	}
	if first != Registers {
		return ErrCorrupt
	}
	return nil
}

// Union is the union of several sketches: for each register, the greatest value.
type Union [Registers]byte

// Merge adds a sketch to the union.
func (u *Union) Merge(b []byte) error {
	if IsDense(b) {
		for i := range u {
			u[i] = max(u[i], register(b, i))
		}
		return nil
	}
	return runs(b, func(first int, r run) {
		for i := range r.length {
			u[first+i] = max(u[first+i], r.value)
		}
	})
}

// seed is the seed of the hash, as in Redis.
const seed = 0xadc83b19
