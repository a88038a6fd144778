package fsm

import (
	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/watch"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Every change of the keys that clients can see is announced in this file, and only here. Something new that depends on keys
// needs a line in each of these functions:
//
//	keyChanged       one key: writes, expiry, eviction
//	flushDatabases   FLUSHDB and FLUSHALL
//	swapDatabases    SWAPDB
//	slotsLost        slots have moved to another group
//	slotsGained      slots have arrived; their keys were hidden until then
//	replaceState     a snapshot or a file was loaded
//
// They run under the machine's write lock. A value that gets another encoding and stays the same is announced as InPlace. Search
// indexes also follow the keys that clients cannot see, in loadPage and sweep.

// keyChanged informs everything that depends on a key. It is called after the change, but before an expired key is deleted.
// In the table, FieldsExpired counts as Written.
//
//	                                     Written   Expired   Failed   InPlace
//	moves of slots (Sender)              yes       yes       yes      yes
//	search indexes                       yes       yes       yes      yes
//	replicas that are Redis servers      yes       yes       yes
//	the change feed                      yes       yes       yes
//	WATCH, Tracker, blocking commands    yes       yes
//	XREAD BLOCK (Tail)                   yes
func (m *Machine) keyChanged(db int, key []byte, how call.Change) {
	st := m.state
	if db == 0 {
		st.indexes.KeyChanged(key)
	}
	if len(m.senders) > 0 {
		m.changedForSenders(db, key)
	}
	if st.Replicating() && (how == call.Written || how == call.Failed) {
		m.unsent.addKey(db, key)
	}
	if m.feed.On() && (how == call.Written || how == call.Failed) {
		m.feed.Changed(db, key)
	}
	switch how {
	case call.Written, call.FieldsExpired:
		st.recent.KeyChanged(st.index, st.Seed, db, key)
		if m.tracker != nil {
			m.tracker.Changed(m.author, key)
		}
		if m.watchers.Any() {
			m.watchers.KeyChanged(watch.Key{DB: db, Name: bigcopy.String(key)})
		}
		if st.Blocked.Len() > 0 {
			st.signal(blocked.Key{DB: db, Name: bigcopy.String(key)})
		}
		if len(m.tails.all) > 0 {
			m.tails.touched(blocked.Key{DB: db, Name: bigcopy.String(key)})
		}
	case call.Expired:
		m.keyExpired(db, key)
	}
}

// keyExpired is the part of keyChanged for a key that has expired. It also counts the key, and publishes its event.
func (m *Machine) keyExpired(db int, key []byte) {
	st := m.state
	st.expired++
	st.Replication.Command(db, "DEL", key)
	if m.feed.On() {
		m.feed.Expired(db, key)
	}
	st.recent.KeyExpired(st.index, st.Seed, db, key)
	if m.tracker != nil {
		m.tracker.Changed(nil, key)
	}
	if m.watchers.Any() {
		m.watchers.KeyExpired(watch.Key{DB: db, Name: bigcopy.String(key)})
	}
	if st.Blocked.Len() > 0 {
		st.signal(blocked.Key{DB: db, Name: bigcopy.String(key)})
	}
	m.event(EventExpired, "expired", db, key)
}

// flushDatabases empties the databases from from to to, which is excluded, and returns how many keys they had.
func (m *Machine) flushDatabases(from, to int) (keys uint64) {
	st := m.state
	for db := from; db < to; db++ {
		if st.Databases[db].Len() == 0 {
			continue
		}
		keys += uint64(st.Databases[db].Len())
		m.databaseReplaced(db, nil)
		st.recent.DatabaseFlushed(st.index, db)
		if st.Replicating() {
			m.unsent.flushed = append(m.unsent.flushed, db)
		}
		if m.feed.On() {
			m.feed.Flushing(db, db == 0 && !st.hasAllKeys())
		}
		st.Databases[db] = st.newDatabase()
		st.restrict()
		if db == 0 {
			st.indexes.Rebuild(st.Databases[0])
		}
		m.reportAdded()
		st.signalAll(db)
	}
	m.lazyFreed += keys
	if m.tracker != nil {
		m.tracker.Flushed(m.author)
	}
	return keys
}

// swapDatabases swaps the contents of two databases, which may be the same.
func (m *Machine) swapDatabases(a, b int) {
	st, dbs := m.state, m.state.Databases
	m.databaseReplaced(a, dbs[b])
	m.databaseReplaced(b, dbs[a])
	dbs[a], dbs[b] = dbs[b], dbs[a]
	if a != b && m.feed.On() && dbs[a].Len()+dbs[b].Len() > 0 {
		m.feed.Swapped(a, b)
	}
	if (a == 0) != (b == 0) {
		st.indexes.Rebuild(dbs[0])
	}
	m.reportAdded()
	for _, db := range []int{a, b} {
		st.recent.DatabaseSwapped(st.index, db)
		st.signalAll(db)
	}
	m.tails.touchedAll()
	if a != b && m.tracker != nil {
		m.tracker.Flushed(m.author)
	}
}

// slotsLost is called after the machine has given up slots.
func (m *Machine) slotsLost() {
	m.feed.Mark(changefeed.Gave, m.state.ownership.Group, m.state.ownership.LastAttempt)
	m.refuseForeignTails()
	m.markForeignWatchers()
	if m.tracker != nil {
		m.tracker.Flushed(nil) // clients also cache that a key does not exist
	}
}

// slotsGained is called after the machine has taken slots from another group.
func (m *Machine) slotsGained(a Attempt) {
	m.feed.Mark(changefeed.Took, a.From, a.Number)
	if a.Number >= ownership.Fenced { // salvaged keys may be older than the feed says
		m.feed.Interrupt()
	}
	if st := m.state; st.ownership.LastAttempt > 0 {
		// The slots may have been here before, and have changed elsewhere since. A transaction that has watched them here must fail.
		st.recent.DatabaseSwapped(st.index, 0)
	}
}

// replaceState makes st the state, and informs everything that depends on the old one. It takes the lock itself.
func (m *Machine) replaceState(st *state) {
	m.mu.Lock()
	defer m.mu.Unlock()
	st.parameters.version = m.state.parameters.version + 1
	if m.tracker != nil {
		m.tracker.Flushed(nil)
	}
	m.watchersRestored(m.state, st)
	m.waiters.restored(st)
	m.state = st
	if m.Unloaded() {
		m.unloads.Add(1)
	}
	m.loaded.Store(st.keys())
	m.publishNodes(st.nodes)
	m.publishMap()
	m.giveAccess(st.users)
	m.updateObserver()
	if m.replaced != nil {
		m.replaced()
	}
	m.publishOwnership()
	if st.Guarded {
		m.refuseForeignTails()
		m.markForeignWatchers()
	}
	m.tails.touchedAll()
	m.tails.budget = m.state.readWork()
	m.serveTails()
	m.changes.Store(0)
	m.publish()
}

// databaseReplaced marks the watchers of keys that change when the content of a database is replaced by that of another, or
// deleted if with is nil.
func (m *Machine) databaseReplaced(db int, with *keyspace.Database) {
	m.watchers.DatabaseReplaced(db, m.state.lookup, func(_ int, name []byte) (exists, expired bool) {
		if with == nil {
			return false, false
		}
		return m.state.lookupIn(with, name)
	})
}

// watchersRestored marks the watchers of keys that have changed, or may have changed, between the state old and the state now,
// which replaces it.
func (m *Machine) watchersRestored(old, now *state) {
	m.watchers.StateReplaced(func(w *watch.Watcher) bool {
		keys, ok := now.readWatched(w.AppendKeys(nil, old.index, old.lookup))
		return ok && keys.Unchanged(&now.recent, now.lookup)
	})
}

// markForeignWatchers marks the watchers of keys that the machine does not own, because it would not see their changes.
func (m *Machine) markForeignWatchers() {
	m.watchers.MarkIf(func(key watch.Key) bool { return !m.state.serves(key.DB, []byte(key.Name), false) })
}
