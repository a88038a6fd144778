package fsm

import (
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/watch"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// watchesPerEntry is the maximum number of watched keys that an entry compares when databases are emptied or swapped.
const watchesPerEntry = 5_000_000

// Watch adds keys of a database to those that w watches. A key that the machine does not own counts as changed.
func (m *Machine) Watch(w *watch.Watcher, db int, keys [][]byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, key := range keys {
		m.watchers.Add(w, watch.Key{DB: db, Name: bigcopy.String(key)}, m.state.lookup)
		if !m.state.serves(db, key, false) {
			m.watchers.KeyChanged(watch.Key{DB: db, Name: bigcopy.String(key)})
		}
	}
}

// Unwatch resets w: it watches no keys, and Marked returns false.
func (m *Machine) Unwatch(w *watch.Watcher) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.watchers.Remove(w)
}

// Marked reports whether a key that w watches has changed.
func (m *Machine) Marked(w *watch.Watcher) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return w.Marked()
}

// CountWatched returns how many keys w watches.
func (m *Machine) CountWatched(w *watch.Watcher) int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return w.Len()
}

// Vouch returns the keys that w watches, encoded for Transaction. same is false if one of them has changed or expired.
func (m *Machine) Vouch(w *watch.Watcher) (watched []byte, same bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if !w.Unchanged(m.state.lookup) {
		return nil, false
	}
	return w.AppendKeys(nil, m.state.index, m.state.lookup), true
}

// lookup implements watch.Lookup.
func (st *state) lookup(db int, name []byte) (exists, expired bool) {
	if db >= len(st.Databases) {
		return false, false
	}
	if st.unloaded != nil { // the safe answer: every deletion then counts as a change
		return true, false
	}
	return st.lookupIn(st.Databases[db], name)
}

func (st *state) lookupIn(db *keyspace.Database, name []byte) (exists, expired bool) {
	ref, exists := db.Find(name)
	return exists, exists && st.HasExpired(ref)
}

// readWatched reads the watched keys of a transaction.
func (st *state) readWatched(b []byte) (watch.Keys, bool) {
	return watch.ReadKeys(b, len(st.Databases), st.Seed)
}
