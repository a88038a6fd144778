package fsm

import (
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/capture"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/fsm/slots"
)

// This file connects the machine to its change feed. Package capture makes the records, and package changefeed has their format.

const (
	paramFeedBytes   = "changes-keep-bytes"
	paramFeedSeconds = "changes-keep-seconds"

	auxFeed = "redraft-changes" // the field of a snapshot with the capture.Extent
)

func feedParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: paramFeedBytes, Kind: parameter.Memory, Default: "0", Max: 1 << 50, Level: call.LevelOnce,
			Help: "bytes of the change feed that each group keeps on the disks of its members; 0 switches the feed off"},
		{Name: paramFeedSeconds, Kind: parameter.Int, Default: "86400", Min: 1, Max: 1<<31 - 1, Level: call.LevelOnce,
			Help: "seconds for which the change feed keeps a change, unless changes-keep-bytes is reached first"},
	}
}

// switchFeed lets the feed follow changes-keep-bytes and the feature level. It is called after each entry, with the entry's seed.
func switchFeed(st *state, seed uint64) {
	if on := st.parameters.feed.Bytes > 0; on != st.feed.On {
		st.feed.Switch(on, st.ownership.Owned.IsEmpty() && st.ownership.LastAttempt == 0)
	}
	if st.Level >= call.LevelProduction {
		st.feed.BeginHistory(seed)
	}
}

func feedHead(st *state) changefeed.Head {
	return changefeed.Head{On: st.feed.On, Start: st.feed.Start(), End: st.feed.End, History: st.feed.History,
		Seed: st.Seed, UsersAt: st.shared.usersAt}
}

// A ChangeFeed gives access to the change feed of a machine. Any goroutine may use it.
type ChangeFeed struct{ machine *Machine }

// ChangeFeedOf returns the change feed of a machine.
func ChangeFeedOf(m *Machine) ChangeFeed { return ChangeFeed{m} }

// SetSink sets who keeps the feed. It must be called before anything is applied.
func (f ChangeFeed) SetSink(s changefeed.Sink) { f.machine.feed.Sink = s }

// Sync has the sink make the feed durable, as far as entries were applied. It waits for the disk.
func (f ChangeFeed) Sync() {
	if sink := f.machine.feed.Sink; sink != nil {
		sink.Sync()
	}
}

// KeepMillis returns for how long changes are kept, and 0 if the feed is off. It takes no lock.
func (f ChangeFeed) KeepMillis() int64 {
	if keep := f.machine.parameters.Load().feed; keep.Bytes > 0 {
		return keep.Millis
	}
	return 0
}

// Position returns the end of the feed.
func (f ChangeFeed) Position() changefeed.Position {
	f.machine.mu.RLock()
	defer f.machine.mu.RUnlock()
	st := f.machine.state
	o := st.ownership
	p := changefeed.Position{Head: feedHead(st), Given: o.LastAttempt, Map: st.clusterMap}
	if o.Stage == ownership.Leaving || o.Stage == ownership.Frozen {
		p.Given--
	}
	for i := range o.Arrivals {
		move := changefeed.Move{Group: o.Arrivals[i].From, Attempt: o.Arrivals[i].Number}
		if o.Arrivals[i].Outcome != ownership.Taken {
			move.Attempt-- // the arrival has replaced what the group knew of earlier ones
		}
		p.Taken = append(p.Taken, move)
	}
	return p
}

// Page copies about count of the keys that wants accepts, from a place on. It reads a view, so entries do not wait for it. ok is false if
// the place is not in this group, or the machine is unloaded.
func (f ChangeFeed) Page(from changefeed.Place, count int, wants changefeed.Chooser) (p changefeed.Page, ok bool) {
	return f.PageBySize(from, count, wants, func([]byte, int64) bool { return true })
}

// PageBySize is Page for a caller that must know the size of a key before it is copied.
func (f ChangeFeed) PageBySize(from changefeed.Place, count int, wants changefeed.Chooser,
	fits changefeed.SizeChooser) (p changefeed.Page, ok bool) {
	var view *keyspace.View
	var db *keyspace.Database
	m, now := f.machine, int64(0)
	locked(m.mu.RLocker(), func() {
		if st := m.state; hasPlace(st, from) {
			p = changefeed.Page{Group: m.group, Offset: st.feed.End, Next: changefeed.Place{DB: nextUsedDatabase(st, from.DB)}}
			now = st.Clock
			locked(&m.freezing, func() { view, db = st.Databases[from.DB].FreezeReadable() })
		}
	})
	if view == nil {
		return p, false
	}
	defer m.releaseDatabase(view)
	var more bool
	p.Frames, from.Cursor, more = capture.CopyKeys(db, from, count, now, wants, fits)
	if more {
		p.Next = from
	}
	return p, true
}

func hasPlace(st *state, p changefeed.Place) bool {
	valid := 0 <= p.DB && p.DB < len(st.Databases) && p.Cursor>>32 < slots.Count
	return valid && st.unloaded == nil && st.hasDatabase(p.DB) && (p.DB != 0 || st.ownership.Owned.Has(int(p.Cursor>>32)))
}

// nextUsedDatabase returns the first database behind db that may have keys, or the number of databases.
func nextUsedDatabase(st *state, db int) int {
	for db++; db < len(st.Databases) && st.hasDatabase(db) && st.Databases[db].Len() == 0; {
		db++
	}
	return db
}
