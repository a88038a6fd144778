package resp

import (
	"math"
	"strconv"

	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// maxKeptBuffer is the largest buffer that Reset keeps.
const maxKeptBuffer = 16 << 10

// Writer is a reply.Sink that encodes replies as RESP2 or RESP3. It only appends to Buf; the owner sends the bytes. Once Buf has
// grown to its usual size, a reply costs no allocation. The zero Writer is ready to use and writes RESP2. Only one goroutine may
// use it at a time.
type Writer struct {
	Buf   []byte // the encoded replies; the owner may change it between replies
	resp3 bool
	kept  int // the length of Buf at BeginTentative
}

var _ reply.Sink = (*Writer)(nil)

// SetProtocol sets the version of the protocol, 2 or 3, for the replies that follow.
func (w *Writer) SetProtocol(version int) { w.resp3 = version == 3 }

// Reset discards the replies. It keeps the buffer unless a long reply has made it large.
func (w *Writer) Reset() {
	if cap(w.Buf) > maxKeptBuffer {
		w.Buf = make([]byte, 0, maxKeptBuffer)
		return
	}
	w.Buf = w.Buf[:0]
}

// BeginTentative implements reply.Sink.
func (w *Writer) BeginTentative() { w.kept = len(w.Buf) }

// Retract implements reply.Sink.
func (w *Writer) Retract() { w.Buf = w.Buf[:w.kept] }

// WriteRaw appends replies that are already encoded, for example by another node.
func (w *Writer) WriteRaw(b []byte) { w.Buf = bigcopy.Append(w.Buf, b) }

// writeHeader appends the header of a string or an aggregate.
func (w *Writer) writeHeader(kind byte, n int) {
	if uint(n) < 10 {
		w.Buf = append(w.Buf, kind, '0'+byte(n), '\r', '\n')
		return
	}
	if uint(n) < 100 {
		w.Buf = append(w.Buf, kind, '0'+byte(n/10), '0'+byte(n%10), '\r', '\n')
		return
	}
	w.Buf = append(w.Buf, kind)
	w.Buf = strconv.AppendInt(w.Buf, int64(n), 10)
	w.Buf = append(w.Buf, '\r', '\n')
}

// Status implements reply.Sink.
func (w *Writer) Status(s string) {
	w.Buf = append(w.Buf, '+')
	w.Buf = append(w.Buf, s...)
	w.Buf = append(w.Buf, '\r', '\n')
}

// Error implements reply.Sink.
func (w *Writer) Error(text string) { w.Buf = AppendError(w.Buf, text) }

// AppendError appends an error reply. Line breaks in text become spaces, because a line break would start a new reply.
func AppendError(dst []byte, text string) []byte {
	dst = append(dst, '-')
	at := len(dst)
	dst = bigcopy.Append(dst, text)
	for i, c := range dst[at:] {
		if c == '\r' || c == '\n' {
			dst[at+i] = ' '
		}
	}
	return append(dst, '\r', '\n')
}

// Int implements reply.Sink.
func (w *Writer) Int(n int64) {
	if uint64(n) < 10 {
		w.Buf = append(w.Buf, ':', '0'+byte(n), '\r', '\n')
		return
	}
	w.Buf = append(w.Buf, ':')
	w.Buf = strconv.AppendInt(w.Buf, n, 10)
	w.Buf = append(w.Buf, '\r', '\n')
}

// Bulk implements reply.Sink.
func (w *Writer) Bulk(b []byte) {
	w.writeHeader('$', len(b))
	w.Buf = bigcopy.Append(w.Buf, b)
	w.Buf = append(w.Buf, '\r', '\n')
}

// Text implements reply.Sink.
func (w *Writer) Text(s string) {
	w.writeHeader('$', len(s))
	w.Buf = bigcopy.Append(w.Buf, s)
	w.Buf = append(w.Buf, '\r', '\n')
}

// Double implements reply.Sink. It writes 17 significant digits without trailing zeros, as Redis 7.0 does.
func (w *Writer) Double(f float64) {
	var room [32]byte
	digits := appendDouble(room[:0], f)
	if w.resp3 {
		w.Buf = append(w.Buf, ',')
	} else {
		w.writeHeader('$', len(digits))
	}
	w.Buf = append(w.Buf, digits...)
	w.Buf = append(w.Buf, '\r', '\n')
}

// Decimal implements reply.Sink.
func (w *Writer) Decimal(digits []byte) {
	if !w.resp3 {
		w.Bulk(digits)
		return
	}
	w.Buf = append(w.Buf, ',')
	w.Buf = append(w.Buf, digits...)
	w.Buf = append(w.Buf, '\r', '\n')
}

// appendDouble appends f as C's %.17g prints it.
func appendDouble(dst []byte, f float64) []byte {
	switch {
	case math.IsInf(f, 1):
		return append(dst, "inf"...)
	case math.IsInf(f, -1):
		return append(dst, "-inf"...)
	case math.IsNaN(f):
		return append(dst, "nan"...)
	}
	n := int64(f)
	isSmallInteger := f == float64(n) && n > -1e15 && n < 1e15
	isNegativeZero := n == 0 && math.Signbit(f)
	if isSmallInteger && !isNegativeZero {
		return strconv.AppendInt(dst, n, 10)
	}
	return strconv.AppendFloat(dst, f, 'g', 17, 64)
}

// BigNumber implements reply.Sink.
func (w *Writer) BigNumber(digits string) {
	if !w.resp3 {
		w.Text(digits)
		return
	}
	w.Buf = append(w.Buf, '(')
	w.Buf = append(w.Buf, digits...)
	w.Buf = append(w.Buf, '\r', '\n')
}

// Bool implements reply.Sink.
func (w *Writer) Bool(b bool) {
	switch {
	case w.resp3 && b:
		w.Buf = append(w.Buf, "#t\r\n"...)
	case w.resp3:
		w.Buf = append(w.Buf, "#f\r\n"...)
	case b:
		w.Buf = append(w.Buf, ":1\r\n"...)
	default:
		w.Buf = append(w.Buf, ":0\r\n"...)
	}
}

// Verbatim implements reply.Sink. The protocol has three bytes for the format, so it is truncated or padded with spaces.
func (w *Writer) Verbatim(format, text string) {
	if !w.resp3 {
		w.Text(text)
		return
	}
	w.writeHeader('=', len(text)+4)
	for i := range 3 {
		c := byte(' ')
		if i < len(format) {
			c = format[i]
		}
		w.Buf = append(w.Buf, c)
	}
	w.Buf = append(w.Buf, ':')
	w.Buf = append(w.Buf, text...)
	w.Buf = append(w.Buf, '\r', '\n')
}

// Null implements reply.Sink.
func (w *Writer) Null() {
	if w.resp3 {
		w.Buf = append(w.Buf, "_\r\n"...)
		return
	}
	w.Buf = append(w.Buf, "$-1\r\n"...)
}

// NullArray implements reply.Sink.
func (w *Writer) NullArray() {
	if w.resp3 {
		w.Buf = append(w.Buf, "_\r\n"...)
		return
	}
	w.Buf = append(w.Buf, "*-1\r\n"...)
}

// Array implements reply.Sink.
func (w *Writer) Array(n int) { w.writeHeader('*', n) }

// Map implements reply.Sink.
func (w *Writer) Map(n int) {
	if w.resp3 {
		w.writeHeader('%', n)
		return
	}
	w.writeHeader('*', 2*n)
}

// Set implements reply.Sink.
func (w *Writer) Set(n int) { w.writeAggregate('~', n) }

// Push implements reply.Sink.
func (w *Writer) Push(n int) { w.writeAggregate('>', n) }

// Attribute starts n attribute pairs, which describe the reply after them. Only RESP3 has them.
func (w *Writer) Attribute(n int) { w.writeHeader('|', n) }

// writeAggregate writes the header of an aggregate that RESP2 encodes as an array.
func (w *Writer) writeAggregate(kind byte, n int) {
	if !w.resp3 {
		kind = '*'
	}
	w.writeHeader(kind, n)
}

// RESP3 implements reply.Sink.
func (w *Writer) RESP3() bool { return w.resp3 }
