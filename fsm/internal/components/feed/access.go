package feed

import (
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/internal/capture"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A ChangeFeed gives a node access to the change feed of a machine. Any goroutine may use it.
type ChangeFeed struct{ machine *machine.Machine }

// Access returns the ChangeFeed of a machine.
func Access(m *machine.Machine) ChangeFeed { return ChangeFeed{m} }

// SetSink sets the sink that stores the feed. It must be called before anything is applied.
func (f ChangeFeed) SetSink(s changefeed.Sink) { Of(f.machine).recorder.Sink = s }

// Sync tells the sink to make the feed durable, up to the last entry that was applied. It waits for the disk.
// It ignores errors.
func (f ChangeFeed) Sync() { _ = f.TrySync() }

// TrySync is like Sync, but returns an error if the feed is not durable. The log must then be kept.
func (f ChangeFeed) TrySync() error { return Of(f.machine).sync() }

// KeepMillis returns how long changes are kept, or 0 if the feed is off. It takes no lock.
func (f ChangeFeed) KeepMillis() int64 {
	if keep := retention(f.machine.Settings()); keep.Bytes > 0 {
		return keep.Millis
	}
	return 0
}

// Position returns the end of the feed.
func (f ChangeFeed) Position() changefeed.Position {
	f.machine.RLock()
	defer f.machine.RUnlock()
	st := f.machine.State()
	o := st.Ownership
	p := changefeed.Position{Head: headOf(st), Given: o.LastAttempt, Serial: extentOf(st).Serial, Map: st.ClusterMap}
	if o.Stage == ownership.Leaving || o.Stage == ownership.Frozen {
		p.Given--
	}
	for i := range o.Arrivals {
		move := changefeed.Move{Group: o.Arrivals[i].From, Attempt: o.Arrivals[i].Number}
		if o.Arrivals[i].Outcome != ownership.Taken {
			move.Attempt-- // this attempt was not taken, but earlier ones may have been, and their record is gone
		}
		p.Taken = append(p.Taken, move)
	}
	return p
}

// Page copies about count keys, beginning at start. The function wants chooses the keys. Page reads a view, so it does not block entries.
// ok is false if start is not in this group, or the machine is unloaded.
func (f ChangeFeed) Page(start changefeed.Place, count int, wants changefeed.Chooser) (p changefeed.Page, ok bool) {
	return f.PageBySize(start, count, wants, func([]byte, int64) bool { return true })
}

// PageBySize is like Page, but for a caller that must know the size of a key before it is copied.
func (f ChangeFeed) PageBySize(start changefeed.Place, count int, wants changefeed.Chooser,
	fits changefeed.SizeChooser) (p changefeed.Page, ok bool) {
	src, ok := f.freeze(start)
	if !ok {
		return p, false
	}
	defer f.machine.ReleaseDatabase(src.view)
	p = src.page
	var more bool
	p.Frames, start.Cursor, more = capture.CopyKeys(src.db, start, count, src.now, wants, fits)
	if more {
		p.Next = start
	}
	return p, true
}

// A pageSource is a database as it was at one offset of the feed.
type pageSource struct {
	page changefeed.Page // has no keys yet, and its Next assumes that it reaches the end of the database
	view *keyspace.View
	db   *keyspace.Database
	now  int64
}

// freeze takes a view of the database that start points into. ok is false if this machine does not hold that place.
func (f ChangeFeed) freeze(start changefeed.Place) (src pageSource, ok bool) {
	m := f.machine
	m.RLock()
	defer m.RUnlock()
	st := m.State()
	if !hasPlace(st, start) {
		return src, false
	}
	src.page = changefeed.Page{Group: m.Group(), Offset: extentOf(st).End, Next: changefeed.Place{DB: nextUsedDatabase(st, start.DB)}}
	src.now = st.Clock
	m.Freezing(func() { src.view, src.db = st.Databases[start.DB].FreezeReadable() })
	return src, true
}

func hasPlace(st *state.State, p changefeed.Place) bool {
	slot := p.Cursor >> 32
	valid := 0 <= p.DB && p.DB < len(st.Databases) && slot < slots.Count
	if !valid || st.Unloaded != nil || !st.HasDatabase(p.DB) {
		return false
	}
	return p.DB != 0 || st.Ownership.Owned.Has(int(slot))
}

// nextUsedDatabase returns the first database after db that may have keys, or the number of databases.
func nextUsedDatabase(st *state.State, db int) int {
	for db++; db < len(st.Databases) && st.HasDatabase(db) && st.Databases[db].Len() == 0; {
		db++
	}
	return db
}
