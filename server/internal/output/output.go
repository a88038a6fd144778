// Package output buffers the replies to a client within its output limit, and reads the parts of encoded replies.
package output

import "github.com/redraftdb/redraft/server/resp"

// Buffer is the reply buffer of a session: a resp.Writer that counts errors and respects client-output-buffer-limit.
//
// While the writes of a session are being applied, their replies are written to the output by the goroutine that applies the
// entry. If the session stops waiting for the entry, that can still happen at any later time. The session then abandons the
// output and continues with a new one.
type Buffer struct {
	resp.Writer
	Errors int
	Times  Durations // execution times of the items whose replies were written here

	// OverLimit reports whether the client may not have so many bytes of replies; nil means that there is no limit. After it has
	// reported true, Overflowed is set and replies are incomplete: nothing may be sent, and the connection is to be closed.
	OverLimit  func(bytes int64) bool
	Overflowed bool
}

// AlwaysAllowed is the number of bytes up to which OverLimit is not called.
const AlwaysAllowed = 16 << 10

// New returns an output that appends to buf, in version 2 or 3 of the protocol.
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

// Reset discards the replies.
func (o *Buffer) Reset() {
	o.Writer.Reset()
	o.Overflowed = false
}

// Truncate discards the replies after the first n bytes.
func (o *Buffer) Truncate(n int) {
	o.Buf = o.Buf[:min(n, len(o.Buf))]
	o.Overflowed = false
}

// Append appends the replies of another output.
func (o *Buffer) Append(other *Buffer) {
	o.WriteRaw(other.Buf)
	o.Errors += other.Errors
	o.Overflowed = o.Overflowed || other.Overflowed
}

// fits reports whether n more bytes are within the limit. It is called before a string is copied, since a few short commands can
// ask for a large value many times. It is not called for numbers, arrays and the like: the limit on the work of a command bounds
// those.
func (o *Buffer) fits(n int) bool {
	size := len(o.Buf) + n
	if size <= AlwaysAllowed || o.OverLimit == nil {
		return true
	}
	o.Overflowed = o.Overflowed || o.OverLimit(int64(size))
	return !o.Overflowed
}

// Error writes an error and counts it.
func (o *Buffer) Error(text string) {
	o.Errors++
	if o.fits(len(text)) {
		o.Writer.Error(text)
	}
}

// SlotRefusal stands in the place of the reply to a command that a machine has refused (fsm.SlotRefuser). No command can produce it,
// because errors never contain a line break. Clients never get it.
const SlotRefusal = "-\r\r\n"

// IsRefusal reports whether replies begin with SlotRefusal.
func IsRefusal(replies []byte) bool {
	return len(replies) >= len(SlotRefusal) && string(replies[:len(SlotRefusal)]) == SlotRefusal
}

// RefuseSlot implements fsm.SlotRefuser.
func (o *Buffer) RefuseSlot() {
	o.Errors++
	o.Buf = append(o.Buf, SlotRefusal...)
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
