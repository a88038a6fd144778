package server

import "github.com/redraftdb/redraft/server/resp"

// output is the reply buffer of a session: a resp.Writer that counts errors and respects client-output-buffer-limit.
//
// While the writes of a session are being applied, their replies are written to the output by the goroutine that applies the
// entry. If the session stops waiting for the entry, that can still happen at any later time. The session then abandons the
// output and continues with a new one.
type output struct {
	resp.Writer
	errors int
	times  durations // execution times of the items whose replies were written here

	// overLimit reports whether the client may not have so many bytes of replies; nil means that there is no limit. After it has
	// reported true, overflowed is set and replies are incomplete: nothing may be sent, and the connection is to be closed.
	overLimit  func(bytes int64) bool
	overflowed bool
}

// alwaysAllowed is the number of bytes up to which overLimit is not called.
const alwaysAllowed = 16 << 10

// newOutput returns an output that appends to buf, in version 2 or 3 of the protocol.
func newOutput(protocol int, buf []byte) *output {
	o := &output{}
	o.Buf = buf
	o.SetProtocol(protocol)
	return o
}

func (o *output) protocol() int {
	if o.RESP3() {
		return 3
	}
	return 2
}

// Took implements fsm.Timed.
func (o *output) Took(ns int64) { o.times = append(o.times, ns) }

// Reset discards the replies.
func (o *output) Reset() {
	o.Writer.Reset()
	o.overflowed = false
}

// truncate discards the replies after the first n bytes.
func (o *output) truncate(n int) {
	o.Buf = o.Buf[:min(n, len(o.Buf))]
	o.overflowed = false
}

// append appends the replies of another output.
func (o *output) append(other *output) {
	o.WriteRaw(other.Buf)
	o.errors += other.errors
	o.overflowed = o.overflowed || other.overflowed
}

// fits reports whether n more bytes are within the limit. It is called before a string is copied, since a few short commands can
// ask for a large value many times. It is not called for numbers, arrays and the like: the limit on the work of a command bounds
// those.
func (o *output) fits(n int) bool {
	size := len(o.Buf) + n
	if size <= alwaysAllowed || o.overLimit == nil {
		return true
	}
	o.overflowed = o.overflowed || o.overLimit(int64(size))
	return !o.overflowed
}

// Error writes an error and counts it.
func (o *output) Error(text string) {
	o.errors++
	if o.fits(len(text)) {
		o.Writer.Error(text)
	}
}

// slotRefusal stands in the place of the reply to a command that a machine has refused (fsm.SlotRefuser). No command can produce it,
// because errors never contain a line break. Clients never get it.
const slotRefusal = "-\r\r\n"

// isRefusal reports whether replies begin with slotRefusal.
func isRefusal(replies []byte) bool {
	return len(replies) >= len(slotRefusal) && string(replies[:len(slotRefusal)]) == slotRefusal
}

// RefuseSlot implements fsm.SlotRefuser.
func (o *output) RefuseSlot() {
	o.errors++
	o.Buf = append(o.Buf, slotRefusal...)
}

// Status implements reply.Sink.
func (o *output) Status(s string) {
	if o.fits(len(s)) {
		o.Writer.Status(s)
	}
}

// Bulk implements reply.Sink.
func (o *output) Bulk(b []byte) {
	if o.fits(len(b)) {
		o.Writer.Bulk(b)
	}
}

// Text implements reply.Sink.
func (o *output) Text(s string) {
	if o.fits(len(s)) {
		o.Writer.Text(s)
	}
}

// BigNumber implements reply.Sink.
func (o *output) BigNumber(digits string) {
	if o.fits(len(digits)) {
		o.Writer.BigNumber(digits)
	}
}

// Verbatim implements reply.Sink.
func (o *output) Verbatim(format, text string) {
	if o.fits(len(text)) {
		o.Writer.Verbatim(format, text)
	}
}

// WriteRaw appends encoded replies.
func (o *output) WriteRaw(b []byte) {
	if o.fits(len(b)) {
		o.Writer.WriteRaw(b)
	}
}
