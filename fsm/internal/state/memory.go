package state

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/keyspace"
)

// DataBytes returns the size of the data. Between two commands it is the same on all nodes.
func (st *State) DataBytes() (size int64) {
	for i := range st.schema.Sections {
		if bytes := st.schema.Sections[i].Bytes; bytes != nil {
			size += bytes(st)
		}
	}
	for _, db := range st.Databases {
		if db.Stored() > 0 {
			size += db.DataBytes()
		}
	}
	return size
}

// ExpiringBytes returns the share of DataBytes that the keys with a TTL take.
func (st *State) ExpiringBytes() (size int64) {
	for _, db := range st.Databases {
		if db.Stored() > 0 {
			size += db.ExpiringBytes()
		}
	}
	return size
}

// PassingBytes returns the share of DataBytes for which no keys are evicted; see Section.PassingBytes.
func (st *State) PassingBytes() (size int64) {
	for i := range st.schema.Sections {
		if bytes := st.schema.Sections[i].PassingBytes; bytes != nil {
			size += bytes(st)
		}
	}
	return size
}

// EstimatedBytes returns the share of DataBytes that is only an estimate.
func (st *State) EstimatedBytes() (size int64) {
	for i := range st.schema.Sections {
		if bytes := st.schema.Sections[i].EstimatedBytes; bytes != nil {
			size += bytes(st)
		}
	}
	return size
}

// MeasureMemory sets *usage to the memory that the databases and the sections take.
func (st *State) MeasureMemory(usage *keyspace.MemoryUse) {
	if st.Unloaded != nil {
		*usage = st.Unloaded.memory
		return
	}
	*usage = keyspace.MemoryUse{}
	for i := range st.schema.Sections {
		s := &st.schema.Sections[i]
		switch {
		case s.AddMemory != nil:
			s.AddMemory(st, usage)
		case s.Bytes != nil:
			usage.Data += s.Bytes(st)
		}
	}
	for _, db := range st.Databases {
		usage.Add(db.MemoryUse())
	}
}

// DatabaseStats are the figures of one database.
type DatabaseStats struct {
	Number     int
	Keys       int
	Expires    int   // keys with a deadline
	AverageTTL int64 // ms, an estimate
	Memory     keyspace.MemoryUse

	ExpiringHashes int // hashes in which a field has a deadline
}

// DatabaseStats returns the figures of the databases that have keys.
func (st *State) DatabaseStats() (list []DatabaseStats) {
	if st.Unloaded != nil {
		return slices.Clone(st.Unloaded.databases)
	}
	for i, db := range st.Databases {
		if db.Len() > 0 {
			list = append(list, DatabaseStats{i, db.Len(), db.Expires(), db.AverageTTL(st.Clock), db.MemoryUse(), db.ExpiringHashes()})
		}
	}
	return list
}

// Dropped describes keys that were dropped to make room for a snapshot. INFO goes on showing these figures until the snapshot is loaded.
type Dropped struct {
	databases []DatabaseStats
	memory    keyspace.MemoryUse
}

// Unload drops all keys, and remembers their figures in st.Unloaded.
func (st *State) Unload() {
	dropped := &Dropped{databases: st.DatabaseStats()}
	st.MeasureMemory(&dropped.memory)
	st.Unloaded = dropped
	st.Clear()
	st.Guarded = true // so that every read is checked, and refused
}
