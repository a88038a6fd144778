package machine

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// Stats contains figures about a machine for INFO.
type Stats struct {
	Databases     []state.DatabaseStats // those that have keys
	Hits, Misses  uint64                // lookups of reading commands, since the process began
	Expired       uint64                // keys deleted because they had expired, since the cluster was created
	ExpiredActive uint64                // expired keys that were deleted before a command accessed them, since the process began
	Evicted       uint64                // keys evicted, since the cluster was created
	LazyFreed     uint64                // deleted large values, and keys of flushed databases, whose memory was freed after the deletion
	LazyPending   uint64                // deleted large values whose memory is not free yet
	Changes       uint64                // changes to the data since the last snapshot
	Loaded        uint64                // keys of the snapshot that was restored last
	ExpireCapped  uint64                // entries that left expired keys to the next one, since the process began
	ExpireNanos   uint64                // ns spent on deleting expired keys, since the process began; 0 if Machine.Time was not called
	ExpiredStale  int                   // keys that have expired by the machine's clock, and are not deleted yet
	PayloadChecks uint64                // payloads that RESTORE has validated, since the process began
	KeysToSave    int64                 // keys of the snapshot or export that is being written; 0 if there is none
	KeysSaved     int64                 // how many of them are written
	Mapped        int64                 // bytes of the arenas, unused cells included
	Live          int64                 // bytes of cells in use
	Memory        keyspace.MemoryUse
	Scripts       int // in the script cache
	ScriptBytes   int // of their sources

	EvictedScripts      uint64 // EVAL scripts evicted from the script cache, since the process began
	ExpiredFields       uint64 // fields of hashes deleted because they had expired, since the process began
	ExpiredFieldsActive uint64 // the part of ExpiredFields that was deleted by active expiry

	Indexes IndexStats
}

// IndexStats are the figures of the search indexes.
type IndexStats struct {
	Count    int
	Building bool  // one of them is not complete yet
	Bytes    int64 // their part of MemoryUse.Data
}

// counters are this node's statistics. Reads update the atomic ones; the write lock guards the others.
type counters struct {
	lookups       [lookupStripes]lookups
	changes       atomic.Uint64 // writes since the last snapshot
	contexts      atomic.Uint64 // contexts that were created
	payloadChecks atomic.Uint64 // payloads that RESTORE has validated

	loaded    uint64 // keys of the snapshot that was restored last
	lazyFreed uint64 // large values freed after they were deleted

	keysExpiredActively     uint64
	fieldsExpiredActively   uint64
	fieldsExpiredByCommands uint64
	expireCapped            uint64 // entries that did not delete everything that had expired
	expireNanos             uint64
}

const (
	lookupStripes = 16
	cacheLine     = 128 // bytes; some CPUs fetch two lines of 64 bytes together
)

// lookups counts the lookups of some contexts. Reads on different CPUs use different contexts, so they rarely write to the same cache line.
type lookups struct {
	hits, misses atomic.Uint64
	_            [cacheLine]byte
}

// addLookups counts the lookups in the result of a context.
func (c *counters) addLookups(ctx *Context) {
	own := &c.lookups[ctx.number%lookupStripes]
	if ctx.Result.Hits > 0 {
		own.hits.Add(ctx.Result.Hits)
	}
	if ctx.Result.Misses > 0 {
		own.misses.Add(ctx.Result.Misses)
	}
}

// CountChanges adds to what INFO reports as changes since the last snapshot.
func (m *Machine) CountChanges(n uint64) { m.counters.changes.Add(n) }

// Stats returns the figures as they are now.
func (m *Machine) Stats() Stats {
	m.mu.RLock()
	defer m.mu.RUnlock()
	st, c := m.state, &m.counters
	s := Stats{
		Databases:           st.DatabaseStats(),
		Expired:             st.Expired,
		ExpiredActive:       c.keysExpiredActively,
		Evicted:             st.Evicted,
		LazyFreed:           c.lazyFreed,
		Changes:             c.changes.Load(),
		Loaded:              c.loaded,
		ExpireCapped:        c.expireCapped,
		ExpireNanos:         c.expireNanos,
		PayloadChecks:       c.payloadChecks.Load(),
		ExpiredFields:       c.fieldsExpiredActively + c.fieldsExpiredByCommands,
		ExpiredFieldsActive: c.fieldsExpiredActively,
	}
	for i := range c.lookups {
		s.Hits += c.lookups[i].hits.Load()
		s.Misses += c.lookups[i].misses.Load()
	}
	st.MeasureMemory(&s.Memory)
	if v := m.saving.view; v != nil {
		s.KeysToSave = v.Keys
		s.KeysSaved = m.saving.keys.Load()
	}
	for _, db := range st.Databases {
		a := db.Memory().Arena.Stats()
		s.Mapped += a.Mapped
		s.Live += a.Live
		s.ExpiredStale += db.CountExpired(st.Clock)
		s.LazyPending += uint64(db.Unfreed())
	}
	for i := range m.hooks {
		if add := m.hooks[i].Stats; add != nil {
			add(&s)
		}
	}
	return s
}
