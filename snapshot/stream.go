package snapshot

import (
	"cmp"
	"encoding/binary"
)

// StreamID identifies an entry of a stream. MS is the time at which the entry was added, in ms since the epoch. Seq distinguishes
// entries that were added in the same ms.
type StreamID struct{ MS, Seq uint64 }

// streamIDLen is the size of an id in binary: both numbers, big-endian.
const streamIDLen = 16

// Compare returns -1 if id comes before o, 0 if they are equal, and 1 if id comes after o.
func (id StreamID) Compare(o StreamID) int {
	if c := cmp.Compare(id.MS, o.MS); c != 0 {
		return c
	}
	return cmp.Compare(id.Seq, o.Seq)
}

// Binary returns the id in binary. Comparing the bytes gives the same order as Compare.
func (id StreamID) Binary() (b [streamIDLen]byte) {
	binary.BigEndian.PutUint64(b[:], id.MS)
	binary.BigEndian.PutUint64(b[8:], id.Seq)
	return b
}

func streamIDOf(b []byte) StreamID {
	return StreamID{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])}
}

// StreamTotals contains the totals that a file records for a whole stream.
type StreamTotals struct {
	Length            uint64   // entries
	Last              StreamID // the highest id that an entry has ever had
	First, MaxDeleted StreamID // the id of the first entry, and the highest id of a deleted entry
	Added             uint64   // entries that were ever added
	// Old is set for TypeStreamListpacks. This type does not contain First, MaxDeleted, Added, and the numbers of entries that
	// groups have read.
	Old bool
}

// StreamParts receives the parts of a stream in file order:
//
//	Node …
//	Totals
//	for each group:  Group, Pending …, for each consumer: Consumer, Owned …, then Released …, EndGroup
//
// Slices are valid during the call. If a method returns an error, reading stops.
type StreamParts interface {
	// Node is called with a node: its id, and a listpack of entries, which Reader.Stream has checked. If the listpack is larger than 1 MiB,
	// Node may keep it after the call.
	Node(id StreamID, pack []byte) error
	// Totals is called once, after the nodes.
	Totals(t StreamTotals) error
	// Group begins a consumer group. entriesRead is the number of entries that the group has read, or -1 if that is unknown.
	Group(name []byte, lastID StreamID, entriesRead int64) error
	// Pending is called with a pending entry of the group: the time of its last delivery, in ms since the epoch, and the number
	// of deliveries. Ids are in ascending order.
	Pending(id StreamID, delivered int64, count uint64) error
	// Consumer begins a consumer of the group. seenAt is the time at which the consumer last asked for entries, in ms since the epoch.
	Consumer(name []byte, seenAt int64) error
	// Owned is called with the id of an entry that is pending for the consumer. Ids are in ascending order.
	Owned(id StreamID) error
	// Released is called with the id of a pending entry that has no consumer, because the consumer has released it with XNACK.
	Released(id StreamID) error
	// EndGroup ends the group.
	EndGroup() error
}

// Stream reads the value of a stream of any of its types, and passes its parts to the methods of visitor. It checks that
//
//   - each node is a valid listpack, and all numbers in it are correct
//   - the ids of nodes are in ascending order
//   - the ids of entries that are not deleted are in ascending order, not below the id of their node, and below the id of the next node
//   - the length and the last id of the totals agree with the nodes
//
// Stream does not check whether the parts of a group agree with each other. Unless visitor is a LaterStreamParts, Stream skips what streams
// of Redis 7.0 do not have: the time at which a consumer last got an entry, and what the stream remembers about idempotent producers.
func (r *Reader) Stream(t Type, visitor StreamParts) error {
	if t.Kind() != KindStream {
		return r.corrupt("a %s where a stream is wanted", t)
	}
	totals := StreamTotals{Old: t == TypeStreamListpacks}
	if err := r.streamNodes(&totals, visitor); err != nil {
		return err
	}
	groups, err := r.Length()
	for ; err == nil && groups > 0; groups-- {
		err = r.streamGroup(t, visitor)
	}
	if err != nil || t < TypeStreamListpacks4 {
		return err
	}
	if later, ok := visitor.(LaterStreamParts); ok {
		return r.streamProducers(later)
	}
	return r.skipProducers()
}

// skipProducers skips what a stream remembers about idempotent producers:
//
//	duration | maximum | number of producers | producer … | entries added | duplicates
//	producer:  name | number of entries | for each: the producer's id of the entry as a string, ms, seq
func (r *Reader) skipProducers() error {
	var unused, producers uint64
	if err := r.numbers(&unused, &unused, &producers); err != nil {
		return err
	}
	if producers > 0 {
		r.skipped.Attributes++
	}
	entry := func() error { return r.skipLayout("sll") }
	for ; producers > 0; producers-- {
		if err := r.skipString(); err != nil {
			return err
		}
		if err := r.repeat(entry); err != nil {
			return err
		}
	}
	return r.skipLayout("ll")
}

// streamNodes reads the nodes and the totals.
func (r *Reader) streamNodes(totals *StreamTotals, visitor StreamParts) error {
	var check streamCheck
	nodes, err := r.Length()
	if err != nil {
		return err
	}
	for range nodes {
		key, _, err := r.scratch(&r.field)
		if err != nil {
			return err
		}
		if len(key) != streamIDLen {
			return r.corrupt("a stream's node under an id of %d bytes", len(key))
		}
		pack, _, err := r.scratch(&r.value)
		if err != nil {
			return err
		}
		id := streamIDOf(key)
		if err := check.node(id, pack); err != nil {
			return r.badValue(err)
		}
		if err := visitor.Node(id, pack); err != nil {
			return r.badValue(err)
		}
	}
	if err := r.streamTotals(totals); err != nil {
		return err
	}
	if _, later := visitor.(LaterStreamParts); later && nodes > 0 {
		totals.Length = min(totals.Length, check.live)
	}
	if totals.Length != check.live || (check.live > 0 && totals.Last.Compare(check.last) < 0) {
		return r.corrupt("a stream whose totals are not those of its entries")
	}
	if err := visitor.Totals(*totals); err != nil {
		return r.badValue(err)
	}
	return nil
}

func (r *Reader) streamTotals(t *StreamTotals) error {
	parts := []*uint64{&t.Length, &t.Last.MS, &t.Last.Seq, &t.First.MS, &t.First.Seq, &t.MaxDeleted.MS, &t.MaxDeleted.Seq, &t.Added}
	if t.Old {
		parts = parts[:3]
	}
	return r.numbers(parts...)
}

// numbers reads numbers that are written as lengths.
func (r *Reader) numbers(into ...*uint64) (err error) {
	const noLimit = 1<<64 - 1
	for _, n := range into {
		*n, err = r.number(noLimit)
		if err != nil {
			return err
		}
	}
	return nil
}

// time reads a time in ms since the epoch.
func (r *Reader) time() (int64, error) {
	b, err := r.take(8)
	if err != nil {
		return 0, err
	}
	return int64(binary.LittleEndian.Uint64(b)), nil
}

func (r *Reader) streamGroup(t Type, visitor StreamParts) error {
	name, _, err := r.scratch(&r.value)
	if err != nil {
		return err
	}
	var last StreamID
	read := ^uint64(0) // -1 as an int64, which means unknown
	parts := []*uint64{&last.MS, &last.Seq, &read}
	if t == TypeStreamListpacks {
		parts = parts[:2]
	}
	if err := r.numbers(parts...); err != nil {
		return err
	}
	if err := visitor.Group(name, last, int64(read)); err != nil {
		return r.badValue(err)
	}
	err = r.streamPending(visitor)
	if err == nil {
		err = r.repeat(func() error { return r.streamConsumer(t, visitor) })
	}
	if err == nil && t >= TypeStreamListpacks5 {
		err = r.repeat(func() error { return r.streamReleased(visitor) })
	}
	if err != nil {
		return err
	}
	if err := visitor.EndGroup(); err != nil {
		return r.badValue(err)
	}
	return nil
}

func (r *Reader) streamPending(visitor StreamParts) error {
	return r.ids(func(id StreamID) error {
		var count uint64
		at, err := r.time()
		if err == nil {
			err = r.numbers(&count)
		}
		if err != nil {
			return err
		}
		return visitor.Pending(id, at, count)
	})
}

// streamReleased reads the id of a pending entry without a consumer. These ids are in the order in which they were released.
func (r *Reader) streamReleased(visitor StreamParts) error {
	var b [streamIDLen]byte
	if err := r.full(b[:]); err != nil {
		return err
	}
	r.countElement()
	if err := visitor.Released(streamIDOf(b[:])); err != nil {
		return r.badValue(err)
	}
	return nil
}

func (r *Reader) streamConsumer(t Type, visitor StreamParts) error {
	name, _, err := r.scratch(&r.value)
	if err != nil {
		return err
	}
	seen, err := r.time()
	active := seen
	if err == nil && t >= TypeStreamListpacks3 {
		active, err = r.time()
	}
	if err != nil {
		return err
	}
	if err := visitor.Consumer(name, seen); err != nil {
		return r.badValue(err)
	}
	if later, ok := visitor.(LaterStreamParts); ok {
		later.Active(active)
	}
	return r.ids(visitor.Owned)
}

// ids reads a count and that many ids, and calls visit for each id. They must be in ascending order.
func (r *Reader) ids(visit func(id StreamID) error) error {
	n, err := r.Length()
	if err != nil {
		return err
	}
	var last StreamID
	for i := range n {
		var b [streamIDLen]byte
		if err := r.full(b[:]); err != nil {
			return err
		}
		id := streamIDOf(b[:])
		if i > 0 && id.Compare(last) <= 0 {
			return r.corrupt("pending entries out of order")
		}
		last = id
		if r.progress != nil {
			r.progress(streamIDLen)
		}
		if err := visit(id); err != nil {
			return r.badValue(err)
		}
	}
	return nil
}

// StreamNode writes a node of a stream: its id and its listpack.
func (w *Writer) StreamNode(id StreamID, pack []byte) {
	b := id.Binary()
	w.String(b[:])
	w.String(pack)
}

// StreamID writes an id as two numbers. This is for all ids except those of nodes and pending entries.
func (w *Writer) StreamID(id StreamID) {
	w.Length(id.MS)
	w.Length(id.Seq)
}

// PendingID writes the id of a pending entry, in sixteen bytes.
func (w *Writer) PendingID(id StreamID) {
	b := id.Binary()
	w.bytes(b[:])
}

// Time writes a time in ms since the epoch, in eight bytes.
func (w *Writer) Time(ms int64) {
	w.room(8)
	w.buf = binary.LittleEndian.AppendUint64(w.buf, uint64(ms))
}
