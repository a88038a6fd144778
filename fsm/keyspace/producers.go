package keyspace

import (
	"github.com/redraftdb/redraft/fsm/value/stream"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// indexProducers updates Database.producers after the value at ref was added or changed.
func (db *Database) indexProducers(ref Ref) {
	if ref.Type() != TypeStream {
		return
	}
	if at := db.StreamAt(ref).Producers.NextDeadline(); at != db.producers.of(ref.cell) {
		db.producers.set(ref.position, ref.cell, at)
	}
}

// NextProducerDeadline returns when ExpireProducers has something to do, in ms since the epoch, or 0 if there is no such time.
func (db *Database) NextProducerDeadline() int64 {
	d, _ := db.producers.order.Min()
	return d.at
}

// ExpireProducers removes the records of idempotent producers that have expired at the time now. It handles one stream at a time, and calls
// changed after each stream. It counts the removed records and the consumer groups of these streams, stops once that count reaches limit,
// and returns the count. It skips paused slots.
func (db *Database) ExpireProducers(now int64, limit int, changed func(key []byte, s *stream.Stream, records int)) (n int) {
	for n < limit {
		d, ok := db.producers.order.Min()
		if !ok || d.at > now {
			break
		}
		if db.pauses(d.slot) {
			db.producers.order.Delete(d)
			db.producers.parked.Set(d)
			continue
		}
		ref := db.refOf(d)
		key := bigcopy.Clone(db.Key(ref))
		records := 0
		s := db.changeStream(key, ref, func(s *stream.Stream) { records = s.Producers.Expire(now) })
		n += records + s.Groups()
		changed(key, s, records)
	}
	return n
}
