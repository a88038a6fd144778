package agreement

import (
	"encoding/binary"
	"errors"
	"iter"

	"github.com/redraftdb/redraft/fsm/wire"
)

// A message goes from one participant of a transaction to another. docs/internals/formats/cross-group.md describes its encoding.
type message struct {
	kind kind
	id   ID
	// pieces is how many pieces of data the sender has sent to the receiver before this message. If the receiver has fewer, it has been rolled
	// back.
	pieces uint64

	report       // for kindReport
	grace  int64 // for kindReport; see Part.Grace

	data []byte // for kindData
	more bool   // for kindData: the next piece continues this one
}

type kind uint8

// The kinds of messages. Their numbers are part of the format.
const (
	kindReport kind = 1
	kindData   kind = 2
	kindClosed kind = 3 // the sender has no part of the transaction, or no longer has one
)

// MaxGrace limits Part.Grace, in ms.
const MaxGrace = 3_600_000

// ErrFormat is returned for messages or a queue that this version cannot read.
var ErrFormat = errors.New("the state or the messages of cross-group transactions are not in the form that this version writes")

// Closed returns the message with which a group says that it will never propose a transaction. Any node that knows this may send the
// message on the group's behalf.
func Closed(id ID) []byte { return (&message{kind: kindClosed, id: id}).append(nil) }

// Append appends the encoding of the ID to dst.
func (id ID) Append(dst []byte) []byte {
	return binary.LittleEndian.AppendUint64(binary.AppendUvarint(dst, id.Serial), id.Coordinator)
}

// ReadID reads what ID.Append has written.
func ReadID(r *wire.Reader) ID { return ID{Serial: r.Uvarint(), Coordinator: r.Uint64()} }

func (m *message) append(dst []byte) []byte {
	dst = m.id.Append(append(dst, byte(m.kind)))
	switch m.kind {
	case kindReport:
		dst = binary.AppendUvarint(dst, m.pieces)
		dst = binary.AppendUvarint(dst, uint64(m.grace))
		dst = m.report.append(dst)
	case kindData:
		dst = binary.AppendUvarint(dst, m.pieces)
		dst = wire.AppendBytes(appendFlags(dst, m.more), m.data)
	}
	return dst
}

// read replaces m with the next message, and reports whether that is valid.
func (m *message) read(r *wire.Reader) (ok bool) {
	*m = message{kind: kind(r.Byte()), id: ReadID(r)}
	switch m.kind {
	case kindReport:
		m.pieces = r.Uvarint()
		m.grace = int64(min(r.Uvarint(), MaxGrace))
		m.report = readReport(r)
		return !r.Failed() && m.timestamp != 0
	case kindData:
		m.pieces = r.Uvarint()
		readFlags(r, &m.more)
		m.data = r.Bytes()
		return !r.Failed()
	}
	return !r.Failed() && m.kind == kindClosed
}

// CheckMessages returns an error unless b is a sequence of messages.
func CheckMessages(b []byte) error {
	var m message
	r := wire.NewReader(b)
	for r.Len() > 0 {
		if !m.read(&r) {
			return ErrFormat
		}
	}
	return nil
}

// LastMessages returns the last n messages of a sequence that CheckMessages has accepted, or all of them if there are fewer.
func LastMessages(b []byte, n uint64) []byte {
	count := uint64(0)
	for range readMessages(b) {
		count++
	}
	var m message
	r := wire.NewReader(b)
	for ; count > n; count-- {
		m.read(&r)
	}
	return r.Rest()
}

// readMessages yields the messages in b, up to the first invalid one. Each is valid until the next one is yielded.
func readMessages(b []byte) iter.Seq[*message] {
	return func(yield func(*message) bool) {
		var m message
		r := wire.NewReader(b)
		for r.Len() > 0 {
			if !m.read(&r) || !yield(&m) {
				return
			}
		}
	}
}

func (rep *report) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, rep.timestamp)
	dst = appendFlags(dst, rep.placed, rep.failed)
	return appendList(dst, rep.after, ID.Append)
}

func readReport(r *wire.Reader) (rep report) {
	rep.timestamp = r.Uvarint()
	readFlags(r, &rep.placed, &rep.failed)
	rep.after = readList(r, ReadID)
	return rep
}

// appendFlags appends a byte with up to eight flags, the first one in the lowest bit.
func appendFlags(dst []byte, flags ...bool) []byte {
	var b byte
	for i, set := range flags {
		if set {
			b |= 1 << i
		}
	}
	return append(dst, b)
}

func readFlags(r *wire.Reader, flags ...*bool) {
	b := r.Byte()
	for i, flag := range flags {
		*flag = b&(1<<i) != 0
	}
}

// appendList appends the length of a list, and its elements.
func appendList[T any](dst []byte, list []T, appendOne func(T, []byte) []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, element := range list {
		dst = appendOne(element, dst)
	}
	return dst
}

// readList reads what appendList has written. readOne must read at least one byte, so that the input limits the length of the result.
func readList[T any](r *wire.Reader, readOne func(*wire.Reader) T) (list []T) {
	for n := r.Uvarint(); n > 0 && !r.Failed(); n-- {
		list = append(list, readOne(r))
	}
	return list
}
