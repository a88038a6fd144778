// Package output buffers the replies to a client within its output limit, and parses encoded replies.
package output

import (
	"iter"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/server/internal/bigbuf"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Buffer collects replies. It is a resp.Writer that counts errors and respects client-output-buffer-limit. A large Buf is freed
// when it grows (package bigbuf), so slices of it are valid only until the next reply is written.
type Buffer struct {
	resp.Writer
	Mark     int       // offset in Buf of the replies to the current commands
	Errors   int       // number of error replies since SetMark
	Refusals []int     // the offsets in Buf at which commands were refused instead of answered
	Times    Durations // execution times of the items whose replies were written here

	Flushes []Flush // the flushes that those items performed

	timesBefore int // length of Times at the first refusal
	forecast    forecast
	tentative   tentative

	// OverLimit reports whether the given number of reply bytes exceeds the client's limit; nil means that there is no limit. Once it has
	// returned true, Overflowed is set and the replies are incomplete: nothing may be sent, and the connection must be closed.
	OverLimit  func(bytes int64) bool
	Overflowed bool
}

// AlwaysAllowed is the number of bytes up to which OverLimit is not called.
const AlwaysAllowed = 16 << 10

// New returns a Buffer that appends to buf, in version 2 or 3 of the protocol.
func New(protocol int, buf []byte) *Buffer {
	o := &Buffer{}
	o.Buf = buf
	o.SetProtocol(protocol)
	return o
}

// Protocol returns the version of the protocol, 2 or 3.
func (o *Buffer) Protocol() int {
	if o.RESP3() {
		return 3
	}
	return 2
}

// Took implements fsm.Timed.
func (o *Buffer) Took(ns int64) { o.Times = append(o.Times, ns) }

// A Flush is a FLUSHALL, FLUSHDB or SWAPDB that a script called, or that was applied with a RAFT ONCE token.
type Flush struct {
	Command string // as in fsm.Flush, followed by "in a script" or "with a token"
	Index   uint64 // index of the log entry that contains the command
}

// Flushed records a flush in Flushes. The list is limited, because a script may flush in a loop. The machine calls Flushed.
func (o *Buffer) Flushed(command string, index uint64) {
	const maxFlushes = 16
	if f := (Flush{command, index}); len(o.Flushes) < maxFlushes && !slices.Contains(o.Flushes, f) {
		o.Flushes = append(o.Flushes, f)
	}
}

// Reset empties the buffer.
func (o *Buffer) Reset() {
	o.Writer.Reset()
	o.forecast.elements = 0
	o.Flushes = nil
	o.Mark = 0
	o.Errors = 0
	o.Refusals = o.Refusals[:0]
	o.Times = o.Times[:0]
	o.Overflowed = false
}

// Free is like Reset, but for replies that nobody refers to anymore, for example because they have been sent. It frees a large buffer
// immediately.
func (o *Buffer) Free() {
	bigbuf.Free(o.Buf)
	o.Reset()
}

// SetMark marks the start of the replies to the next commands.
func (o *Buffer) SetMark() { o.Mark, o.Errors = len(o.Buf), 0 }

// InsertAtMark inserts messages before the replies to the current commands.
func (o *Buffer) InsertAtMark(messages []byte) {
	if len(o.Buf) > bigbuf.Small && len(messages) > 0 {
		front := bigbuf.Move(bigcopy.Reserve(len(o.Buf)+len(messages)), o.Buf[:o.Mark])
		o.Buf = bigbuf.Move(bigcopy.Append(front, messages), o.Buf[o.Mark:])
	} else {
		o.Buf = slices.Insert(o.Buf, o.Mark, messages...)
	}
	o.Mark += len(messages)
}

// FlushBytes is the size at which pending replies are sent before any more are produced.
const FlushBytes = 1 << 20

// IsLarge reports whether the replies should be sent now.
func (o *Buffer) IsLarge() bool { return len(o.Buf) >= FlushBytes || o.Overflowed }

// Truncate discards the replies after the first n bytes.
func (o *Buffer) Truncate(n int) {
	o.Buf = o.Buf[:min(n, len(o.Buf))]
	o.Overflowed = false
}

// fits reports whether n more bytes are within the limit, and makes room for them in a large buffer. It is called before a string is
// copied, since a few short commands can ask for a large value many times.
func (o *Buffer) fits(n int) bool { return len(o.Buf)+n <= AlwaysAllowed || o.reserve(n) }

// maxFraming is an upper bound on the size of a number, or of a string's header and line ending.
const maxFraming = 64

func (o *Buffer) reserve(n int) bool {
	if !o.allows(n) {
		return false
	}
	if size := len(o.Buf) + n; size > bigbuf.Small && size+maxFraming > cap(o.Buf) {
		o.Buf = bigbuf.Grow(o.Buf, n+maxFraming+o.forecast.rest(len(o.Buf)))
	}
	o.forecast.written++
	return true
}

// allows reports whether n more bytes are within the limit.
func (o *Buffer) allows(n int) bool {
	o.Overflowed = o.Overflowed || (o.OverLimit != nil && o.OverLimit(int64(len(o.Buf)+n)))
	return !o.Overflowed
}

// Error writes an error and counts it.
func (o *Buffer) Error(text string) {
	o.Errors++
	if o.fits(len(text)) {
		o.Writer.Error(text)
	}
}

// Status implements reply.Sink.
func (o *Buffer) Status(s string) {
	if o.fits(len(s)) {
		o.Writer.Status(s)
	}
}

// Bulk implements reply.Sink.
func (o *Buffer) Bulk(b []byte) {
	if o.fits(len(b)) {
		o.Writer.Bulk(b)
	}
}

// BulkPieces writes the concatenation of pieces as one bulk string. size is their total length.
func (o *Buffer) BulkPieces(size int, pieces iter.Seq[[]byte]) {
	if !o.fits(size) {
		return
	}
	o.Buf = append(slices.Grow(o.Buf, size+maxFraming), '$')
	o.Buf = append(strconv.AppendInt(o.Buf, int64(size), 10), "\r\n"...)
	for piece := range pieces {
		o.Writer.WriteRaw(piece)
	}
	o.Buf = append(o.Buf, "\r\n"...)
}

// Text implements reply.Sink.
func (o *Buffer) Text(s string) {
	if o.fits(len(s)) {
		o.Writer.Text(s)
	}
}

// BigNumber implements reply.Sink.
func (o *Buffer) BigNumber(digits string) {
	if o.fits(len(digits)) {
		o.Writer.BigNumber(digits)
	}
}

// Verbatim implements reply.Sink.
func (o *Buffer) Verbatim(format, text string) {
	if o.fits(len(text)) {
		o.Writer.Verbatim(format, text)
	}
}

// WriteRaw appends encoded replies.
func (o *Buffer) WriteRaw(b []byte) {
	if o.fits(len(b)) {
		o.Writer.WriteRaw(b)
	}
}

// MoveRaw is like WriteRaw, but takes ownership of b. A large b becomes the buffer, or is freed while it is copied.
func (o *Buffer) MoveRaw(b []byte) {
	switch {
	case len(b) <= bigbuf.Small:
		o.WriteRaw(b)
	case !o.allows(len(b)):
	case len(o.Buf) == 0:
		o.Buf = slices.Clip(b)
	default:
		o.Buf = bigbuf.Move(o.Buf, b)
	}
}

// WriteReply appends one encoded reply with MoveRaw, and counts it if it is an error.
func (o *Buffer) WriteReply(reply []byte) {
	if len(reply) > 0 && reply[0] == '-' {
		o.Errors++
	}
	o.MoveRaw(reply)
}

var ok, queued = []byte("+OK\r\n"), []byte("+QUEUED\r\n")

// OK returns the encoded OK reply. The caller must not change it.
func OK() []byte { return ok }

// Queued returns the reply to a command in a transaction. The caller must not change it.
func Queued() []byte { return queued }
