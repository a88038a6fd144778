package stream

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/internal/idempotence"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Extras encodes, a piece at a time, the parts of a stream that RDB version 10 cannot store: its idempotent producers, and the active times
// of its consumers. Snapshots and slot moves carry the pieces after the stream. The stream must not change while it is being encoded.
//
// A piece is a sequence of sections, each with a kind, a name and a body. docs/internals/formats/snapshot.md describes them.
type Extras struct {
	s        *Stream
	totals   bool // sectionTotals is still to come
	producer string
	records  []idempotence.Record // records of the producer that are still to come
	group    *Group
	consumer *Consumer // the next consumer with its own active time; nil if there is none
}

// The kinds of sections. The numbers are part of the format.
const (
	sectionTotals = iota + 1
	sectionRecords
	sectionActiveTimes
)

// successor returns the smallest name that is greater than name.
func successor(name string) string { return bigcopy.Concat(name, "\x00") }

// Extras returns the encoder of the stream's extras. It may be called on a view.
func (s *Stream) Extras() *Extras {
	x := &Extras{s: s, totals: !s.Producers.IsZero()}
	x.producer, x.records = s.Producers.Next("")
	x.group, x.consumer = s.nextWithActiveTime("")
	return x
}

// More reports whether there is another piece.
func (x *Extras) More() bool { return x.totals || len(x.records) > 0 || x.consumer != nil }

// Append appends the next piece to dst. The piece has about size bytes, but is never empty while More reports true.
func (x *Extras) Append(dst []byte, size int) []byte {
	for end := len(dst) + max(size, 1); x.More() && len(dst) < end; {
		t := &x.s.Producers
		switch {
		case x.totals:
			body := appendNumbers(nil, uint64(t.Retention().Seconds), uint64(t.Retention().Records), t.Added, t.Duplicates)
			dst = appendSection(dst, sectionTotals, "", body)
			x.totals = false
		case len(x.records) > 0:
			dst = x.appendRecords(dst, end-len(dst))
		default:
			dst = x.appendActiveTimes(dst, end-len(dst))
		}
	}
	return dst
}

func appendSection(dst []byte, kind byte, name string, body []byte) []byte {
	return wire.AppendBytes(wire.AppendBytes(append(dst, kind), name), body)
}

func appendNumbers(dst []byte, all ...uint64) []byte {
	for _, n := range all {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

// appendRecords appends a section with about size bytes of the current producer's records. If the producer's name is longer than size, the
// body may be as long as the name, so that repeating the name in each section at most doubles the total size.
func (x *Extras) appendRecords(dst []byte, size int) []byte {
	var body []byte
	for ; len(x.records) > 0 && len(body) < max(size, len(x.producer)); x.records = x.records[1:] {
		r := x.records[0]
		body = appendNumbers(wire.AppendBytes(body, r.Message), r.ID.MS, r.ID.Seq)
	}
	dst = appendSection(dst, sectionRecords, x.producer, body)
	if len(x.records) == 0 {
		x.producer, x.records = x.s.Producers.Next(successor(x.producer))
	}
	return dst
}

// appendActiveTimes appends a section with active times of the current group's consumers. It treats a long group name as appendRecords
// treats a long producer name.
func (x *Extras) appendActiveTimes(dst []byte, size int) []byte {
	var body []byte
	for x.consumer != nil && len(body) < max(size, len(x.group.name)) {
		body = appendNumbers(wire.AppendBytes(body, x.consumer.Name()), uint64(x.consumer.ActiveTime()))
		x.consumer = x.group.nextWithActiveTime(successor(x.consumer.Name()))
	}
	dst = appendSection(dst, sectionActiveTimes, x.group.name, body)
	if x.consumer == nil {
		x.group, x.consumer = x.s.nextWithActiveTime(successor(x.group.name))
	}
	return dst
}

// ReadExtras adds to the stream a piece that Extras has encoded. After an error the stream is valid, but may contain part of the piece.
func (s *Stream) ReadExtras(m *value.Memory, piece []byte) error {
	for r := wire.NewReader(piece); r.Len() > 0; {
		kind := r.Byte()
		name := r.Bytes()
		body := wire.NewReader(r.Bytes())
		valid := !r.Failed() && s.readSection(m, kind, name, &body)
		if !valid || !body.Done() {
			return formatError("damaged producers or active times")
		}
	}
	return nil
}

// readSection reads the body of one section into the stream, and reports whether it is valid.
func (s *Stream) readSection(m *value.Memory, kind byte, name []byte, body *wire.Reader) bool {
	switch kind {
	case sectionTotals:
		retention, ok := idempotence.NewRetention(body.Uvarint(), body.Uvarint())
		if ok {
			s.Producers.SetRetention(retention)
			s.Producers.Added = body.Uvarint()
			s.Producers.Duplicates = body.Uvarint()
		}
		return ok
	case sectionRecords:
		var records []idempotence.Record
		for body.Len() > 0 {
			records = append(records, idempotence.Record{Message: bigcopy.String(body.Bytes()), ID: ID{MS: body.Uvarint(), Seq: body.Uvarint()}})
		}
		s.Producers.Append(bigcopy.String(name), records...)
		return true
	case sectionActiveTimes:
		g := s.WritableGroup(m, name)
		for g != nil && body.Len() > 0 {
			c := g.Consumer(body.Bytes())
			if c == nil {
				return false
			}
			g.writableConsumer(m, c).SetActiveTime(int64(body.Uvarint()))
		}
		return g != nil
	}
	return false
}
