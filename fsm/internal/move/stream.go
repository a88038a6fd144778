package move

import (
	"github.com/redraftdb/redraft/fsm/value/stream"
	"github.com/redraftdb/redraft/snapshot"
)

// A stream is cut into its nodes and then, for each group, into the consumers and the pending entries. Its stream.Extras come last.

// successor returns the smallest name that is greater than name.
func successor(name string) string { return name + "\x00" }

func cutStream(s *stream.Stream) *cutter {
	var from stream.ID
	return &cutter{kind: kindStream, then: func() *cutter { return cutGroup(s, s.NextGroup("")) }, add: func(p *Page) (more bool) {
		var slice *stream.Stream
		slice, from, more = s.Slice(from, int(p.room()))
		p.records = snapshot.AppendPayload(p.records, snapshot.Version, func(w *snapshot.Writer) {
			w.Key(snapshot.TypeStreamListpacks2, nil)
			slice.Encode(w)
		})
		return more
	}}
}

func loadStream(r *record) bool {
	size := uint64(r.Len())
	payload, typ, ok := snapshot.OpenPayload(r.Rest())
	if !ok || typ != snapshot.TypeStreamListpacks2 {
		return false
	}
	payload.AllowStrings(size)
	slice, err := stream.Decode(payload, typ, r.db.Memory())
	if err != nil {
		return false
	}
	r.work += int64(slice.Len())
	if !r.ref.Found() {
		r.db.PutStream(r.key, slice, r.deadline)
		return true
	}
	return r.changeStream(func(s *stream.Stream) bool { return s.AppendSlice(slice) == nil })
}

// changeStream makes the stream at the record's key writable, passes it to the change callback, and returns the callback's result. It
// returns false if the key does not exist.
func (r *record) changeStream(change func(*stream.Stream) bool) bool {
	if !r.ref.Found() {
		return false
	}
	old := r.db.StreamAt(r.ref)
	s := old.Writable(r.db.Memory())
	ok := change(s)
	r.work += int64(s.Groups())
	if s != old { // PutStream and Resized both visit the groups, which is the work counted above
		r.db.PutStream(r.key, s, r.deadline)
	} else {
		r.db.Resized(r.ref)
	}
	return ok
}

// cutGroup returns the cutter for a consumer group and the rest of the stream after it. g is nil after the last group.
func cutGroup(s *stream.Stream, g *stream.Group) *cutter {
	if g == nil {
		return cutExtras(s)
	}
	c := g.NextConsumer("")
	return &cutter{kind: kindGroup, then: func() *cutter { return cutPending(s, g) }, add: func(p *Page) bool {
		p.text(g.Name())
		p.numbers(g.LastID.MS, g.LastID.Seq, uint64(g.EntriesRead))
		for room := true; room && c != nil; c = g.NextConsumer(successor(c.Name())) {
			p.text(c.Name())
			p.numbers(uint64(c.SeenTime))
			room = p.stored()
		}
		p.used += int64(s.Groups()) // see changeStream
		return c != nil
	}}
}

func (r *record) streamID() stream.ID { return stream.ID{MS: r.Uvarint(), Seq: r.Uvarint()} }

func loadGroup(r *record) bool {
	return r.changeStream(func(s *stream.Stream) bool {
		m, name := r.db.Memory(), r.Bytes()
		s.CreateGroup(m, name, r.streamID(), int64(r.Uvarint()))
		g := s.WritableGroup(m, name)
		return r.each(func() bool {
			_, created := g.EnsureConsumer(m, r.Bytes(), int64(r.Uvarint()))
			return created
		})
	})
}

func cutPending(s *stream.Stream, g *stream.Group) *cutter {
	var from stream.ID
	then := func() *cutter { return cutGroup(s, s.NextGroup(successor(g.Name()))) }
	if g.PendingCount() == 0 {
		return then()
	}
	return &cutter{kind: kindPending, then: then, add: func(p *Page) (more bool) {
		p.text(g.Name())
		room := true
		g.EachPending(nil, from, func(e stream.Pending) bool {
			from = e.ID
			more = !room
			if room {
				p.text(e.Consumer())
				p.numbers(e.ID.MS, e.ID.Seq, uint64(e.DeliveryTime), e.DeliveryCount)
				room = p.stored()
			}
			return !more
		})
		return more
	}}
}

func loadPending(r *record) bool {
	return r.changeStream(func(s *stream.Stream) bool {
		m := r.db.Memory()
		g := s.WritableGroup(m, r.Bytes())
		var c *stream.Consumer
		return g != nil && r.each(func() bool {
			if name := r.Bytes(); c == nil || c.Name() != string(name) {
				c = g.Consumer(name)
				if c == nil {
					return false
				}
				c, _ = g.EnsureConsumer(m, name, c.SeenTime)
			}
			g.Assign(m, c, stream.Pending{ID: r.streamID(), DeliveryTime: int64(r.Uvarint()), DeliveryCount: r.Uvarint()})
			return true
		})
	})
}

// workOfExtras is the work of loading a byte of stream.Extras.
const workOfExtras = 3

// cutExtras returns the cutter for the extras of a stream, or nil if it has none.
func cutExtras(s *stream.Stream) *cutter {
	extras := s.Extras()
	if !extras.More() {
		return nil
	}
	return &cutter{kind: kindStreamExtras, add: func(p *Page) bool {
		before := len(p.records)
		p.records = extras.Append(p.records, int(p.room()/(1+workOfExtras)))
		p.used += workOfExtras*int64(len(p.records)-before) + int64(s.Groups())
		return extras.More()
	}}
}

func loadExtras(r *record) bool {
	r.work += workOfExtras * int64(r.Len())
	return r.changeStream(func(s *stream.Stream) bool { return s.ReadExtras(r.db.Memory(), r.Rest()) == nil })
}
