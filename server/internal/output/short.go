package output

import "github.com/redraftdb/redraft/server/internal/bigbuf"

// This file writes the short elements of replies. Such elements add up to a large reply only when there are millions of them, so the output
// limit and package bigbuf apply only once the buffer is large.

// fitsShort is the variant of fits for a number, a null or the header of an aggregate.
func (o *Buffer) fitsShort() bool { return len(o.Buf) <= bigbuf.Small || o.reserve(0) }

// Int implements reply.Sink.
func (o *Buffer) Int(n int64) {
	if o.fitsShort() {
		o.Writer.Int(n)
	}
}

// Double implements reply.Sink.
func (o *Buffer) Double(f float64) {
	if o.fitsShort() {
		o.Writer.Double(f)
	}
}

// Decimal implements reply.Sink.
func (o *Buffer) Decimal(digits []byte) {
	if o.fitsShort() {
		o.Writer.Decimal(digits)
	}
}

// Bool implements reply.Sink.
func (o *Buffer) Bool(b bool) {
	if o.fitsShort() {
		o.Writer.Bool(b)
	}
}

// Null implements reply.Sink.
func (o *Buffer) Null() {
	if o.fitsShort() {
		o.Writer.Null()
	}
}

// NullArray implements reply.Sink.
func (o *Buffer) NullArray() {
	if o.fitsShort() {
		o.Writer.NullArray()
	}
}

// Array implements reply.Sink.
func (o *Buffer) Array(n int) {
	if o.fitsShort() {
		o.Writer.Array(n)
		o.forecast.begin(n, len(o.Buf))
	}
}

// Map implements reply.Sink.
func (o *Buffer) Map(n int) {
	if o.fitsShort() {
		o.Writer.Map(n)
		o.forecast.begin(2*n, len(o.Buf))
	}
}

// Set implements reply.Sink.
func (o *Buffer) Set(n int) {
	if o.fitsShort() {
		o.Writer.Set(n)
		o.forecast.begin(n, len(o.Buf))
	}
}
