package once

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/slots"
)

// A View has the records of a Store at one moment. One goroutine may read it while the Store changes. It need not be released.
type View struct{ blocks [][]byte }

// Freeze returns a View. That is cheap: it copies only one slice header per block, and a block typically holds several hundred records.
func (s *Store) Freeze() View { return View{slices.Clone(s.blocks)} }

// Encode passes all records to write, in pieces that Store.Load accepts. The pieces are the same on all nodes. Each piece is valid only
// until write returns.
func (v View) Encode(write func(records []byte)) {
	const pieceSize = 64 << 10
	v.blocks = slices.Clone(v.blocks)
	all := func(record) bool { return true }
	for piece := v.take(nil, pieceSize, all); len(piece) > 0; piece = v.take(piece[:0], pieceSize, all) {
		write(piece)
	}
}

// take removes records from the front, and appends the wanted ones to dst until dst has at least size bytes.
func (v *View) take(dst []byte, size int, wanted func(record) bool) []byte {
	for len(v.blocks) > 0 && len(dst) < size {
		rest := v.blocks[0]
		for len(rest) > 0 && len(dst) < size {
			var r record
			r, rest = cut(rest)
			if wanted(r) {
				dst = append(dst, r...)
			}
		}
		v.blocks[0] = rest
		if len(rest) == 0 {
			v.blocks[0] = nil
			v.blocks = v.blocks[1:]
		}
	}
	return dst
}

// An Outbox holds the records that the target of a slot move has not received yet. A move sends them in rounds. The backlog is the records
// that were waiting when the current round began, and the fresh records are those that have been added since. TakeBacklog may run in
// parallel with Add. No other methods may run concurrently.
type Outbox struct {
	slots      slots.Set
	cutoff     int64
	backlog    View
	fresh      View
	unsent     int64 // bytes of the backlog; an estimate in the first round
	freshBytes int64
}

// Outbox returns an Outbox whose backlog has those records in the given slots that are newer than the time cutoff.
func (s *Store) Outbox(set slots.Set, cutoff int64) *Outbox {
	o := &Outbox{slots: set, cutoff: cutoff}
	if n := s.count(&set); n > 0 {
		o.backlog = s.Freeze()
		o.unsent = s.bytes / int64(s.Len()) * int64(n)
	}
	return o
}

// Add adds a fresh record, unless its token belongs to a slot that is not moving. It is called after Store.Add, with the same arguments.
func (o *Outbox) Add(t *Token, createdAt int64, encoded []byte) {
	if !t.in(&o.slots) {
		return
	}
	if n := len(o.fresh.blocks); n == 0 || len(o.fresh.blocks[n-1]) >= blockSize {
		o.fresh.blocks = append(o.fresh.blocks, nil)
	}
	last := &o.fresh.blocks[len(o.fresh.blocks)-1]
	before := len(*last)
	*last = appendRecord(*last, t, createdAt, encoded)
	o.freshBytes += int64(len(*last) - before)
}

func (o *Outbox) wants(r record) bool { return r.token().in(&o.slots) && r.createdAt() > o.cutoff }

// TakeBacklog removes about size bytes of the backlog, and returns them. It returns nil if the backlog is empty.
func (o *Outbox) TakeBacklog(size int) []byte {
	records := o.backlog.take(nil, max(1, size), o.wants)
	o.unsent = max(0, o.unsent-int64(len(records)))
	if len(o.backlog.blocks) == 0 {
		o.unsent = 0
	}
	return records
}

// TakeFresh is like TakeBacklog, but for the fresh records.
func (o *Outbox) TakeFresh(size int) []byte {
	records := o.fresh.take(nil, max(1, size), o.wants)
	o.freshBytes -= int64(len(records))
	return records
}

// EndRound adds the fresh records to the backlog.
func (o *Outbox) EndRound() {
	o.backlog.blocks = append(o.backlog.blocks, o.fresh.blocks...)
	o.unsent += o.freshBytes
	o.fresh, o.freshBytes = View{}, 0
}

// Pending returns roughly how many bytes are waiting to be sent.
func (o *Outbox) Pending() int64 { return o.unsent + o.freshBytes }
