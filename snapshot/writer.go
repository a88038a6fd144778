package snapshot

import (
	"encoding/binary"
	"fmt"
	"io"
	"iter"
	"math"
	"strconv"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Writer writes an RDB file. Call Header first, then write the entries, and end with Close.
//
// For each key, call ExpireMS if it has a deadline, then Key, and then write the parts of the value that its type needs. For
// TypeString and TypeHashListpack this is one string. For TypeHash it is the number of fields (Length), and two strings for each
// field. The Writer does not check that the parts are complete.
//
// The caller uses the types of version 10 even when writing version 9: the methods Key, Listpack and ListNode then convert them to the
// older forms.
//
// After an error from the underlying writer, a Writer discards what is written, and Flush and Close return the error. Only one goroutine
// may use it at a time.
type Writer struct {
	w       io.Writer
	buf     []byte // not written to w yet, and not included in crc
	crc     uint64
	written int64 // bytes written to w
	err     error

	version  int
	snapshot bool // see IsSnapshot
	payload  bool // writing a DUMP payload: Key writes only the type. If w is nil, buf grows instead of being flushed
	leftOut  LeftOut
	ziplist  []byte // a reusable buffer
}

// LeftOut counts what a Writer has left out because its RDB version cannot store it.
type LeftOut struct {
	FieldDeadlines int64 // deadlines of hash fields; the fields themselves are written
	Functions      int64 // libraries of functions
	Producers      int64 // idempotent producers of streams; their entries are written
}

// NewWriter returns a Writer that writes one of Raft's snapshots to w. It buffers what it writes.
func NewWriter(w io.Writer) *Writer {
	out := NewWriterFor(w, Version)
	out.snapshot = true
	return out
}

// firstBuffer is the size of a new Writer's buffer. Many Writers write only one small value.
const firstBuffer = 1 << 10

// NewWriterFor returns a Writer that writes a file for other servers to w. It buffers what it writes. The version must be 9 to 13, or 80;
// with any other version, Flush and Close fail with ErrVersion.
func NewWriterFor(w io.Writer, version int) *Writer {
	out := &Writer{w: w, buf: make([]byte, 0, firstBuffer), version: version}
	if !writable(version) {
		out.err = fmt.Errorf("%w %d for writing", ErrVersion, version)
	}
	return out
}

// Version returns the version that the Writer writes.
func (w *Writer) Version() int { return w.version }

// IsSnapshot reports whether the Writer writes one of Raft's snapshots. Such snapshots use auxiliary fields for data that their version
// cannot represent.
func (w *Writer) IsSnapshot() bool { return w.snapshot }

// LeftOut returns what has been left out so far. The caller should warn if that is not the zero value.
func (w *Writer) LeftOut() LeftOut { return w.leftOut }

// Header writes the header of the file.
func (w *Writer) Header() {
	w.room(headerLen)
	if w.version >= VersionValkey {
		w.buf = fmt.Appendf(w.buf, "%s%03d", valkeyMagic, w.version)
		return
	}
	w.buf = fmt.Appendf(w.buf, "%s%04d", magic, w.version)
}

// Aux writes an auxiliary field: a name and a value that are not part of the keyspace. Readers ignore names that they do not
// know.
func (w *Writer) Aux(name string, value []byte) {
	w.op(OpAux)
	w.Text(name)
	w.String(value)
}

// Function writes a library of functions. source includes the first line, "#!lua name=…". Version 9 has no functions, so there the whole
// library is left out.
func (w *Writer) Function(source []byte) {
	if w.version < Version {
		w.leftOut.Functions++
		return
	}
	w.op(OpFunction2)
	w.String(source)
}

// SelectDB writes the number of the database to which the following keys belong.
func (w *Writer) SelectDB(n int) {
	w.op(OpSelectDB)
	w.Length(uint64(n))
}

// ResizeDB writes the number of keys in the selected database, and how many of them have a deadline. Readers use this to allocate
// memory.
func (w *Writer) ResizeDB(keys, expires uint64) {
	w.op(OpResizeDB)
	w.Length(keys)
	w.Length(expires)
}

// ExpireMS writes the deadline of the next key, in milliseconds since the epoch.
func (w *Writer) ExpireMS(ms int64) {
	w.op(OpExpireTimeMS)
	w.room(8)
	w.buf = binary.LittleEndian.AppendUint64(w.buf, uint64(ms))
}

// Key writes the type and the name of a key. The parts of the value must follow.
func (w *Writer) Key(t Type, key []byte) {
	if w.version < Version {
		t = t.inVersion9()
	}
	w.op(Op(t))
	if !w.payload {
		w.String(key)
	}
}

// Listpack writes a valid listpack as the value of a key of type TypeHashListpack or TypeZSetListpack.
func (w *Writer) Listpack(lp []byte) {
	if w.version >= Version {
		w.String(lp)
		return
	}
	z := newZiplist(w.ziplist)
	_ = WalkListpack(lp, z.add) // the listpack is valid
	w.writeZiplist(&z)
}

func (w *Writer) writeZiplist(z *ziplistBuilder) {
	b := z.finish()
	w.String(b)
	if cap(b) <= chunk {
		w.ziplist = b
	}
}

// Length writes a length or a count, in the shortest form.
func (w *Writer) Length(n uint64) {
	switch {
	case n < 1<<6:
		w.room(1)
		w.buf = append(w.buf, byte(n))
	case n < 1<<14:
		w.length14(n)
	case n <= math.MaxUint32:
		w.length32(uint32(n))
	default:
		w.room(9)
		w.buf = append(w.buf, length64Bit)
		w.buf = binary.BigEndian.AppendUint64(w.buf, n)
	}
}

// WideLength writes a count in a form that Length never uses. Redis reads the same number. For redraft, this form marks a list or a set
// that has the listpack encoding, because version 10 has no type for such values.
func (w *Writer) WideLength(n uint16) {
	if n < 1<<6 {
		w.length14(uint64(n))
		return
	}
	w.room(9)
	w.buf = binary.BigEndian.AppendUint64(append(w.buf, length64Bit), uint64(n))
}

// String writes a string: its length in the shortest form, and the bytes without compression.
func (w *Writer) String(b []byte) {
	w.Length(uint64(len(b)))
	w.bytes(b)
}

// StringPieces is like String, but for a string of size bytes that comes in pieces.
func (w *Writer) StringPieces(size int, pieces iter.Seq[[]byte]) {
	w.Length(uint64(size))
	if w.w == nil {
		w.room(size)
	}
	for piece := range pieces {
		w.bytes(piece)
	}
}

// Text is like String, but for a Go string.
func (w *Writer) Text(s string) {
	w.Length(uint64(len(s)))
	if len(s) > chunk {
		w.bytes(bigcopy.Append(nil, s))
		return
	}
	w.room(len(s))
	w.buf = append(w.buf, s...)
}

// WideString is like String, except that a short string has a length of 14 bits. A Reader returns FormWide for it.
func (w *Writer) WideString(b []byte) {
	if len(b) >= 1<<6 {
		w.String(b)
		return
	}
	w.length14(uint64(len(b)))
	w.bytes(b)
}

// Int writes a string that is an integer, in binary if it fits into 32 bits. A Reader returns FormInt for it.
func (w *Writer) Int(n int64) {
	w.room(32)
	switch {
	case n == int64(int8(n)):
		w.buf = append(w.buf, lengthSpecial<<6|specialInt8, byte(n))
	case n == int64(int16(n)):
		w.buf = append(w.buf, lengthSpecial<<6|specialInt16)
		w.buf = binary.LittleEndian.AppendUint16(w.buf, uint16(n))
	case n == int64(int32(n)):
		w.buf = append(w.buf, lengthSpecial<<6|specialInt32)
		w.buf = binary.LittleEndian.AppendUint32(w.buf, uint32(n))
	default:
		var digits [maxDigits]byte
		text := strconv.AppendInt(digits[:0], n, 10)
		w.length32(uint32(len(text)))
		w.buf = append(w.buf, text...)
	}
}

// Written returns the size of the file so far, including buffered bytes.
func (w *Writer) Written() int64 {
	return w.written + int64(len(w.buf))
}

// Flush writes buffered bytes to the underlying writer. It returns the first error of the Writer.
func (w *Writer) Flush() error {
	if w.err == nil && len(w.buf) > 0 {
		w.crc = Checksum(w.crc, w.buf)
		w.send(w.buf)
	}
	w.buf = w.buf[:0]
	return w.err
}

// Close writes the end of the file and flushes the buffer. It returns the first error of the Writer. It does not close the
// underlying writer. Nothing may be written afterwards.
func (w *Writer) Close() error {
	w.op(OpEOF)
	if err := w.Flush(); err != nil {
		return err
	}
	w.buf = binary.LittleEndian.AppendUint64(w.buf, w.crc)
	return w.Flush()
}

func (w *Writer) op(o Op) {
	w.room(1)
	w.buf = append(w.buf, byte(o))
}

func (w *Writer) length14(n uint64) {
	w.room(2)
	w.buf = append(w.buf, length14Bit<<6|byte(n>>8), byte(n))
}

func (w *Writer) length32(n uint32) {
	w.room(5)
	w.buf = append(w.buf, length32Bit)
	w.buf = binary.BigEndian.AppendUint32(w.buf, n)
}

// bytes writes b. If b is long, it is not copied to the buffer.
func (w *Writer) bytes(b []byte) {
	if len(b) <= chunk/2 || w.w == nil {
		w.room(len(b))
		w.buf = bigcopy.Append(w.buf, b)
		return
	}
	if w.Flush() == nil {
		w.crc = Checksum(w.crc, b)
		w.send(b)
	}
}

// room flushes the buffer if n more bytes do not fit. It grows the buffer instead if a file's buffer is smaller than a chunk, or if there
// is no underlying writer. Only in the latter case may n exceed chunk.
func (w *Writer) room(n int) {
	switch {
	case cap(w.buf)-len(w.buf) >= n && w.err == nil:
	case w.w == nil:
		w.buf = bigcopy.Grow(w.buf, n)
	case cap(w.buf) < chunk && !w.payload:
		w.buf = append(make([]byte, 0, min(chunk, 8*cap(w.buf))), w.buf...)
		w.room(n)
	default:
		_ = w.Flush() // the error stays in w.err
	}
}

func (w *Writer) send(b []byte) {
	n, err := w.w.Write(b)
	w.written += int64(n)
	if err == nil && n < len(b) {
		err = io.ErrShortWrite
	}
	w.err = err
}
