package capture

import (
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// A page ends when it has this many bytes, or has looked at this many keys.
const (
	pageBytes  = 4 << 20
	pageVisits = 100_000
)

// CopyKeys returns the frames of a page with about count keys, and the cursor after them. The function wants chooses the keys. more is
// false at the end of the database. The page ends before a slot of another group, and before a key that does not fit. An expired key is
// included if it has not been deleted yet.
//
// A page repeats the earlier keys that feed its own (module.Feeds). The target has dropped their links if they have changed in between,
// because it lacked the other ends.
func CopyKeys(db *keyspace.Database, from changefeed.Place, count int, now int64, wants changefeed.Chooser,
	fits changefeed.SizeChooser) (frames []byte, next uint64, more bool) {
	page := newPageWriter(db, from.DB, now)
	keys := selection{page: page, start: from.Cursor, wants: wants, fits: fits, left: count, repeated: map[string]bool{}}
	for at, visits := from.Cursor, 1; ; at, visits = next, visits+1 {
		before := len(page.out.Frames)
		next = db.ScanToHidden(at, 1, keys.visit)
		if keys.refused { // no cursor lies between the keys of one step, so leave the whole step to the next page
			return page.out.Frames[:before], at, true
		}
		if next == 0 || next == at || keys.left <= 0 || visits == pageVisits || len(page.out.Frames) >= pageBytes {
			return page.out.Frames, next, next != 0
		}
	}
}

// A selection decides which keys go into a page.
type selection struct {
	page  *pageWriter
	start uint64 // the cursor at which the page begins
	wants changefeed.Chooser
	fits  changefeed.SizeChooser

	left     int             // how many more keys the page should get
	refused  bool            // a key did not fit
	repeated map[string]bool // the keys of earlier pages that have been offered again
}

// visit offers a key, and then the keys of earlier pages that feed it.
func (s *selection) visit(ref keyspace.Ref) {
	added := s.offer(ref)
	if !added {
		return
	}
	db := s.page.db
	for _, key := range db.LinksAt(ref) {
		other, found := db.Find([]byte(key))
		if found && !s.repeated[key] && other.Cursor() < s.start && !db.Hidden(other) && module.Feeds(db.ModuleAt(other)) {
			s.repeated[key] = true
			s.offer(other)
		}
	}
}

// offer adds a key to the page, if it is wanted and fits.
func (s *selection) offer(ref keyspace.Ref) (added bool) {
	key := s.page.db.Key(ref)
	wanted, more := s.wants(key)
	if !more {
		s.left = 0
	}
	if !wanted || s.refused {
		return false
	}
	size := s.page.measure(ref)
	if !s.fits(key, size) {
		s.refused = true
		return false
	}
	s.page.add(ref, size)
	s.left--
	return true
}

// A pageWriter collects the frames of a page. It measures each key first, because a key's size in memory is only an estimate of the size of
// its frames.
type pageWriter struct {
	db     *keyspace.Database
	number int

	out, discarded   changefeed.Writer
	values, measured valueWriter // write to out and to discarded
}

func newPageWriter(db *keyspace.Database, number int, now int64) *pageWriter {
	writerTo := func(out *changefeed.Writer) valueWriter {
		return valueWriter{replacesFeeders: true, write: func(change *changefeed.Record, rest stream) {
			change.Time = now
			out.WriteStreamed(change, rest)
		}}
	}
	w := &pageWriter{db: db, number: number}
	w.discarded.Spill = func(uint64, []byte) {}
	w.values = writerTo(&w.out)
	w.measured = writerTo(&w.discarded)
	return w
}

// measure returns the size of a key's frames, in bytes.
func (w *pageWriter) measure(ref keyspace.Ref) int64 {
	start := w.discarded.End()
	w.measured.whole(changefeed.Copy, w.number, w.db, ref)
	w.discarded.Flush()
	return int64(w.discarded.End() - start)
}

// add adds a key whose frames have size bytes. It grows the page's buffer once, in advance.
func (w *pageWriter) add(ref keyspace.Ref, size int64) {
	w.out.Frames = bigcopy.Grow(w.out.Frames, int(size)+changefeed.MaxFrame)
	w.values.whole(changefeed.Copy, w.number, w.db, ref)
}
