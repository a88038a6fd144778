package stream

import (
	"github.com/redraftdb/redraft/fsm/internal/idempotence"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// EncodeKey writes a key with the stream, and as much of its Extras as the writer's RDB version can store. It may be called on a view.
func (s *Stream) EncodeKey(w *snapshot.Writer, key []byte) {
	producers, _ := s.Producers.Len()
	t := w.StreamKey(key, s.HasActiveTimes(), producers)
	s.encode(w, t)
	if t < snapshot.TypeStreamListpacks4 {
		return
	}
	w.Length(uint64(s.Producers.Retention().Seconds))
	w.Length(uint64(s.Producers.Retention().Records))
	w.Length(uint64(producers))
	for name, records := s.Producers.Next(""); len(records) > 0; name, records = s.Producers.Next(successor(name)) {
		w.Text(name)
		w.Length(uint64(len(records)))
		for _, r := range records {
			w.Text(r.Message)
			w.StreamID(r.ID)
		}
	}
	w.Length(s.Producers.Added)
	w.Length(s.Producers.Duplicates)
}

// DecodeAll is like Decode, but keeps the Extras, and corrects a stored length that exceeds the number of entries. The stream gets the
// given retention if type t does not store a retention.
func DecodeAll(r *snapshot.Reader, t snapshot.Type, m *value.Memory, retention idempotence.Retention) (*Stream, error) {
	b := laterBuilder{m: m, s: New(m)}
	b.s.Producers.SetRetention(retention)
	if err := r.Stream(t, &b); err != nil {
		return nil, err
	}
	return b.s, nil
}

// laterBuilder is a builder that also keeps the Extras, which the stream types after RDB version 10 contain.
type laterBuilder struct {
	builder
	producer string
	records  []idempotence.Record // records of the producer that are not stored yet
}

var _ snapshot.LaterStreamParts = (*laterBuilder)(nil)

func (b *laterBuilder) Active(at int64) { b.last.SetActiveTime(at) }

func (b *laterBuilder) Retention(seconds, messages uint64) error {
	r, ok := idempotence.NewRetention(seconds, messages)
	if !ok {
		return formatError("limits for idempotent producers that are out of range")
	}
	b.s.Producers.SetRetention(r)
	return nil
}

func (b *laterBuilder) Producer(name []byte) {
	b.s.Producers.Append(b.producer, b.records...)
	b.producer = bigcopy.String(name)
	b.records = b.records[:0]
}

func (b *laterBuilder) Message(name []byte, id ID) {
	b.records = append(b.records, idempotence.Record{Message: bigcopy.String(name), ID: id})
}

func (b *laterBuilder) EndProducers(added, duplicates uint64) {
	b.s.Producers.Append(b.producer, b.records...)
	b.s.Producers.Added = added
	b.s.Producers.Duplicates = duplicates
}
