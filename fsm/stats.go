package fsm

import "slices"

// Stats contains figures about a machine for INFO.
type Stats struct {
	Databases     []DatabaseStats // those that have keys
	Hits, Misses  uint64          // lookups of reading commands, since the process began
	Expired       uint64          // keys deleted because they had expired, since the cluster was created
	ExpiredActive uint64          // expired keys that were deleted before a command met them, since the process began
	Evicted       uint64          // keys evicted, since the cluster was created
	LazyFreed     uint64          // deleted large values, and keys of flushed databases, whose memory was freed after the deletion
	LazyPending   uint64          // deleted large values whose memory is not free yet
	Changes       uint64          // since the last snapshot
	Loaded        uint64          // keys of the snapshot that was restored last
	ExpireCapped  uint64          // entries that left expired keys to the next one, since the process began
	ExpireNanos   uint64          // ns spent on deleting expired keys, since the process began; 0 if Machine.Time was not called
	ExpiredStale  int             // keys that have expired by the machine's clock, and are not deleted yet
	PayloadChecks uint64          // payloads that RESTORE has validated, since the process began
	KeysToSave    int64           // keys of the snapshot or export that is being written; 0 if there is none
	KeysSaved     int64           // how many of them are written
	Mapped        int64           // bytes of the arenas, unused cells included
	Live          int64           // bytes of cells in use
	Memory        MemoryUse
	Scripts       int // in the script cache
	ScriptBytes   int // of their sources

	EvictedScripts      uint64 // scripts of EVAL that have made room for others, since the process began
	ExpiredFields       uint64 // fields of hashes deleted because they had expired, since the process began
	ExpiredFieldsActive uint64 // those of them that no command has deleted

	Indexes IndexStats
}

// IndexStats are the figures of the search indexes.
type IndexStats struct {
	Count    int
	Building bool  // one of them is not complete yet
	Bytes    int64 // their part of MemoryUse.Data
}

// DatabaseStats are the figures of one database.
type DatabaseStats struct {
	Number     int
	Keys       int
	Expires    int   // keys with a deadline
	AverageTTL int64 // ms, an estimate
	Memory     MemoryUse

	ExpiringHashes int // hashes in which a field has a deadline
}

// Stats returns the figures as they are now.
func (m *Machine) Stats() Stats {
	m.mu.RLock()
	defer m.mu.RUnlock()
	st := m.state
	loadedScripts, evaluatedScripts := st.scripts.Counts()
	s := Stats{Hits: m.hits.Load(), Misses: m.misses.Load(), Expired: st.expired, Evicted: st.evicted,
		LazyFreed: m.lazyFreed, Changes: m.changes.Load(), ExpiredActive: m.activeExpired.Load(), Memory: st.memory(),
		Scripts: loadedScripts + evaluatedScripts, ScriptBytes: st.scripts.Bytes(), EvictedScripts: m.evictedScripts,
		Loaded: m.loaded.Load(), ExpireCapped: m.capped.Load(), ExpireNanos: m.expireNanos.Load(), PayloadChecks: m.payloadChecks.Load()}
	s.ExpiredFields = m.expiredFields.active + m.expiredFields.byCommands
	s.ExpiredFieldsActive = m.expiredFields.active
	if v := m.frozen; v != nil {
		s.KeysToSave, s.KeysSaved = v.keys, m.keysSaved.Load()
	}
	s.Memory.Pending += m.backlogOfSenders() // not part of Used: evicting other keys would not free it
	s.Indexes = IndexStats{len(st.indexes.All()), st.indexes.Building(), st.indexes.Bytes() + st.indexes.DefinitionBytes()}
	s.Databases = st.databaseStats()
	for _, db := range st.Databases {
		a := db.Memory().Arena.Stats()
		s.Mapped += a.Mapped
		s.Live += a.Live
		s.ExpiredStale += db.CountExpired(st.Clock)
		s.LazyPending += uint64(db.Unfreed())
	}
	return s
}

// databaseStats returns the figures of the databases that have keys.
func (st *state) databaseStats() (list []DatabaseStats) {
	if st.unloaded != nil {
		return slices.Clone(st.unloaded.databases)
	}
	for i, db := range st.Databases {
		if db.Len() > 0 {
			list = append(list, DatabaseStats{i, db.Len(), db.Expires(), db.AverageTTL(st.Clock), db.MemoryUse(), db.ExpiringHashes()})
		}
	}
	return list
}

// FunctionCounts returns the numbers of libraries and of functions.
func (m *Machine) FunctionCounts() (libraries, functions int) { return m.functions.Load().Counts() }
