package snapshot

import (
	"encoding/binary"
	"hash/maphash"
	"io"
	"math"
)

// NoExpiry is the value of Entry.ExpireMS for a key without a deadline. As in Redis, a deadline of -1 in a file means the same.
const NoExpiry = -1

// Limits are the largest lengths that a Reader accepts. Even without them, a wrong length cannot exhaust memory, because memory is
// allocated only as bytes arrive. For a compressed string, memory is allocated after the Reader has checked that the string expands to its
// stated length, which is at most 88 times the compressed size.
type Limits struct {
	// String is the maximum size of any string, in bytes: a key, a value, an element, a compact form such as a listpack, or an auxiliary
	// field. 0 means 512 MiB, Redis' default.
	String uint64
	// Elements is the largest count that Reader.Length returns. 0 means 2^32 - 1. A caller must not allocate memory based on a count
	// without applying its own limit.
	Elements uint64
}

// Entry is one entry of a file. Its slices are valid until the next call of Reader.Next.
type Entry struct {
	// Op is the kind of the entry: OpAux, OpSelectDB, OpResizeDB, OpFunction2, OpCommand, OpKey or OpEOF.
	Op Op
	// Key is the key of OpKey and the name of OpAux.
	Key []byte
	// Value is the value of OpAux and the source of OpFunction2.
	Value []byte
	// Args are the name and the arguments of OpCommand. The caller must run the command in the selected database, on the keys that it has
	// read so far.
	Args [][]byte

	// Type is the type of OpKey. The caller must read the value next.
	Type Type
	// ExpireMS is the deadline of OpKey in milliseconds since the epoch, or NoExpiry.
	ExpireMS int64
	// Idle is the time in seconds since the key of OpKey was last used, or -1 if the file does not contain it.
	Idle int64
	// Freq is the access frequency (LFU) of the key of OpKey, or -1 if the file does not contain it.
	Freq int

	// DB is the database of OpSelectDB, from 0 to 2^31 - 1.
	DB int
	// Keys and Expires are the operands of OpResizeDB: the number of keys in the database, and how many of them have a deadline. They may
	// be wrong.
	Keys, Expires uint64
}

// Reader reads a file of any version. Next returns the next entry. If that is an OpKey, the caller must read
// the complete value, with the methods for its type, before it calls Next again.
//
// After an error, all methods return the same error. A Reader may read more from the underlying reader than the file contains.
// Only one goroutine may use it at a time.
type Reader struct {
	input
	limits  Limits
	version int // 0 before the header has been read
	small   [8]byte

	// Reusable buffers. None is longer than a chunk: longer strings get their own memory.
	key, field, value, packed []byte
	pairs                     pairCheck

	progress    func(bytes int) // see Progress
	expanding   func(bytes int) // see BeforeExpanding
	peekedUntil int64           // the offset up to which PeekKeys has looked

	templates  map[uint64]fieldNames // by id; never iterated
	compressed bool
	skips      bool                    // see SkipUnsupported
	onSkip     func(*UnsupportedError) // may be nil
	modules    moduleState
	skipped    Skipped
}

// Progress sets a function that is called for each string that is read, and for each id of a pending entry of a stream, with the length in
// bytes. It is also called with 0 for other small steps: each string that is skipped, each item of a module's value and, in the types that
// came after version 10, each member or field in a listpack. The function may panic to stop reading. The Reader must not be used after
// that.
func (r *Reader) Progress(read func(bytes int)) { r.progress = read }

// BeforeExpanding sets a function that is called before memory is allocated for a compressed string, with its expanded length. The function
// may panic like that of Progress.
func (r *Reader) BeforeExpanding(expand func(bytes int)) { r.expanding = expand }

// AllowStrings raises Limits.String to at least the given number of bytes. It is meant for the Reader of a DUMP payload, which always
// starts with the default limit.
func (r *Reader) AllowStrings(bytes uint64) { r.limits.String = max(r.limits.String, bytes) }

// countElement reports an element to the function set by Progress. It passes a length of 0, because the element's bytes have already been
// reported, or are skipped.
func (r *Reader) countElement() {
	if r.progress != nil {
		r.progress(0)
	}
}

// NewReader returns a Reader for the file at the beginning of r.
func NewReader(r io.Reader, limits Limits) *Reader { return newReader(newInput(r), limits) }

func newReader(in input, limits Limits) *Reader {
	if limits.String == 0 {
		limits.String = 512 << 20
	}
	if limits.Elements == 0 {
		limits.Elements = math.MaxUint32
	}
	return &Reader{input: in, limits: limits, pairs: pairCheck{seed: maphash.MakeSeed()}}
}

// Offset returns how many bytes of the file have been consumed. In a compressed file it counts the bytes after decompression, as
// the offsets in errors do.
func (r *Reader) Offset() int64 {
	return r.offset()
}

// Version returns the version of the file or payload. For a file it is 0 until Next has read the header.
func (r *Reader) Version() int { return r.version }

// Next reads the next entry. At the end of the file it checks the checksum and returns OpEOF, and after that io.EOF. A checksum
// of 0 means that the file has none.
//
// Next returns only keys whose values can be read. For others the error is an *UnsupportedError, unless SkipUnsupported was called.
func (r *Reader) Next() (Entry, error) {
	if r.version == 0 {
		if err := r.header(); err != nil {
			return Entry{}, err
		}
	}
	for {
		e := Entry{ExpireMS: NoExpiry, Idle: -1, Freq: -1}
		wanted, err := r.entry(&e)
		switch {
		case err != nil:
			return Entry{}, err
		case wanted:
			return e, nil
		}
	}
}

// entry reads an entry into e. wanted is false if the Reader has dealt with the entry itself.
func (r *Reader) entry(e *Entry) (wanted bool, err error) {
	// qualified is true once an opcode that describes the next key, such as its deadline, has been read.
	for qualified := false; ; qualified = true {
		b, err := r.byte()
		if err != nil {
			return false, err
		}
		if t, ok := typeIn(r.version, b); ok {
			return r.keyEntry(t, e)
		}
		op := Op(b)
		switch {
		case op == OpExpireTimeMS || op == OpExpireTime || op == OpIdle || op == OpFreq:
			err = r.qualifier(op, e)
		case r.isAttribute(op):
			err = r.skipAttribute(op)
		case op == opRAMUse:
			err = r.skipLayout("l")
		case op == opSlotNumber:
			err = r.skipLayout("l")
			if !qualified {
				return false, err // no key has to follow
			}
		case qualified:
			return false, r.corrupt("opcode %d between a key and what qualifies it", op)
		default:
			e.Op = op
			return r.operands(e)
		}
		if err != nil {
			return false, err
		}
	}
}

// keyEntry reads the name of a key whose type byte has just been read.
func (r *Reader) keyEntry(t Type, e *Entry) (wanted bool, err error) {
	at := r.offset() - 1
	e.Op, e.Type = OpKey, t
	e.Key, _, err = r.scratch(&r.key)
	if err != nil {
		return false, err
	}
	if t.Kind() != KindUnsupported {
		return true, nil
	}
	problem, err := r.describeKey(at, t, e.Key)
	if err != nil || problem == nil {
		return true, err
	}
	return false, r.skipOrFail(problem, r.skipper(t), &r.skipped.Keys)
}

func (r *Reader) header() error {
	var h [headerLen]byte
	if err := r.full(h[:]); err != nil {
		return err
	}
	if isCompressed(h[:]) {
		if err := r.decompress(h[:]); err != nil {
			return r.fail(err)
		}
		if err := r.full(h[:]); err != nil {
			return err
		}
	}
	version, err := parseHeader(h[:])
	if err != nil {
		return r.fail(err)
	}
	r.version = version
	return nil
}

// qualifier reads the operand of an opcode that belongs to the next key.
func (r *Reader) qualifier(op Op, e *Entry) error {
	switch op {
	case OpExpireTimeMS:
		b, err := r.take(8)
		if err != nil {
			return err
		}
		e.ExpireMS = int64(binary.LittleEndian.Uint64(b))
	case OpExpireTime:
		b, err := r.take(4)
		if err != nil {
			return err
		}
		e.ExpireMS = int64(int32(binary.LittleEndian.Uint32(b))) * 1000
	case OpIdle:
		n, err := r.number(math.MaxInt64)
		if err != nil {
			return err
		}
		e.Idle = int64(n)
	case OpFreq:
		b, err := r.byte()
		if err != nil {
			return err
		}
		e.Freq = int(b)
	}
	return nil
}

// operands reads the operands of the opcode e.Op. wanted is false if the Reader has dealt with the entry itself.
func (r *Reader) operands(e *Entry) (wanted bool, err error) {
	switch e.Op {
	case OpAux:
		e.Key, _, err = r.scratch(&r.key)
		if err == nil {
			e.Value, _, err = r.scratch(&r.value)
		}
	case OpFunction2:
		e.Value, _, err = r.scratch(&r.value)
	case OpFunctionPreGA:
		e.Op = OpFunction2
		e.Value, err = r.earlyFunction()
	case OpSelectDB:
		var n uint64
		n, err = r.number(math.MaxInt32)
		e.DB = int(n)
	case OpResizeDB:
		err = r.numbers(&e.Keys, &e.Expires)
	case OpEOF:
		err = r.end()
	case OpModuleAux:
		return false, r.moduleAux()
	default:
		return r.laterOperands(e)
	}
	return true, err
}

// end reads and checks the checksum, if the version has one.
func (r *Reader) end() error {
	if r.version >= checksumSince {
		sum, at := r.checksum(), r.offset()
		b, err := r.take(8)
		if err != nil {
			return err
		}
		if want := binary.LittleEndian.Uint64(b); want != 0 && want != sum {
			return r.fail(checksumError(at, want, sum))
		}
	}
	if r.compressed {
		if err := r.endCompressed(); err != nil {
			return err
		}
	}
	r.err = io.EOF
	return nil
}

// take consumes n bytes, at most 8. They are valid until the next call.
func (r *Reader) take(n int) ([]byte, error) {
	b := r.small[:n]
	return b, r.full(b)
}
