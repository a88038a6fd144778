package snapshot

// This file reads and writes the parts that were added to streams after version 10.

// LaterStreamParts is a StreamParts that also receives the parts that were added to streams after Redis 7.0. Active is called after
// Consumer. The other methods are called after the last group, in this order:
//
//	Retention, for each producer: Producer, Message …, then EndProducers
//
// With a LaterStreamParts, Reader.Stream also accepts a stream whose stored length is too high, which a bug in early versions of Redis left
// in some files. Totals then gets the number of entries that exist.
type LaterStreamParts interface {
	StreamParts
	// Active is called with the time at which the consumer last got an entry, in ms since the epoch, or with -1 if it never has.
	Active(at int64)
	// Retention is called with the number of seconds for which the stream remembers the messages of idempotent producers, and the number of
	// messages that it remembers per producer.
	Retention(seconds, messages uint64) error
	// Producer begins an idempotent producer.
	Producer(name []byte)
	// Message is called with the producer's name for a message, and the id of its entry. The oldest message comes first.
	Message(name []byte, id StreamID)
	// EndProducers is called with two totals: the number of messages that the stream has ever remembered, and the number of duplicates.
	EndProducers(added, duplicates uint64)
}

// streamProducers reads what a stream remembers about idempotent producers. skipProducers shows the layout.
func (r *Reader) streamProducers(visitor LaterStreamParts) error {
	var seconds, messages, added, duplicates uint64
	err := r.numbers(&seconds, &messages)
	if err == nil {
		err = r.visited(visitor.Retention(seconds, messages))
	}
	if err == nil {
		err = r.repeat(func() error { return r.streamProducer(visitor) })
	}
	if err == nil {
		err = r.numbers(&added, &duplicates)
	}
	if err == nil {
		visitor.EndProducers(added, duplicates)
	}
	return err
}

func (r *Reader) streamProducer(visitor LaterStreamParts) error {
	name, _, err := r.scratch(&r.value)
	if err != nil {
		return err
	}
	visitor.Producer(name)
	return r.repeat(func() error {
		var id StreamID
		message, _, err := r.scratch(&r.value)
		if err == nil {
			err = r.numbers(&id.MS, &id.Seq)
		}
		if err == nil {
			visitor.Message(message, id)
		}
		return err
	})
}

// HasProducers reports whether an RDB version can store the idempotent producers of streams.
func HasProducers(version int) bool { return VersionProducers <= version && version < VersionValkey }

// StreamKey writes the key of a stream, and returns the type that it chose. The caller must then write the parts of that type. activeTimes
// says whether any consumer was last active at a different time than it was last seen. If the type cannot store the stream's idempotent
// producers, they are counted as left out, except in Raft's snapshots.
func (w *Writer) StreamKey(key []byte, activeTimes bool, producers int) Type {
	t := TypeStreamListpacks2
	switch {
	case HasProducers(w.version):
		t, producers = TypeStreamListpacks4, 0
	case activeTimes && w.version >= VersionActiveTimes:
		t = TypeStreamListpacks3
	}
	if !w.snapshot {
		w.leftOut.Producers += int64(producers)
	}
	w.Key(t, key)
	return t
}
