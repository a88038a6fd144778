package fsm

import (
	"github.com/redraftdb/redraft/fsm/eviction"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// MemoryUse contains how much memory the data take, in bytes, and for what.
type MemoryUse = keyspace.MemoryUse

// memory returns how much memory the databases take. Uploads, tokens and search indexes count as data.
func (st *state) memory() MemoryUse {
	if st.unloaded != nil {
		return st.unloaded.memory
	}
	u := MemoryUse{Data: st.uploads.Bytes() + st.indexes.Bytes() + st.tokens.Bytes(), Tokens: int64(st.tokens.Len()), TokenBytes: st.tokens.Bytes()}
	u.Data += st.indexes.DefinitionBytes()
	for _, db := range st.Databases {
		u.Add(db.MemoryUse())
	}
	return u
}

// measure updates the values that Used, Room and Tidy read without the lock.
func (m *Machine) measure() {
	untidy, room := false, m.capacity
	for _, db := range m.state.Databases {
		untidy = untidy || db.Unfreed() > 0 || db.Fragmented()
		room = min(room, roomIn(db, m.capacity))
	}
	m.room.Store(room)
	m.used.Store(m.state.memory().Used())
	m.tokenBytes.Store(m.state.tokens.Bytes())
	m.uploaded.Store(m.state.uploads.Bytes())
	m.untidy.Store(untidy)
}

// Used returns how many bytes the data took after the last entry. Deleted data do not count, even if their memory has not been
// freed yet.
func (m *Machine) Used() int64 { return m.used.Load() }

// UploadedBytes returns how many bytes of Used are parts of items that have not run yet.
func (m *Machine) UploadedBytes() int64 { return m.uploaded.Load() }

// MaxMemory returns how many bytes the leader may use, 0 for no limit.
func (m *Machine) MaxMemory() int64 { return m.parameters.Load().maxMemory }

// EvictionPolicy returns maxmemory-policy, or eviction.NoEviction in import mode.
func (m *Machine) EvictionPolicy() eviction.Policy {
	if p := &m.parameters.Load().data; !p.ImportMode {
		return p.Eviction.Policy
	}
	return eviction.NoEviction
}

// Tenacity returns maxmemory-eviction-tenacity.
func (m *Machine) Tenacity() int { return m.parameters.Load().tenacity }

// Tidy frees at least the given number of cells of deleted values, if there are so many, and defragments memory. It reports
// whether there is more to free. Apply does the same with each entry, so Tidy is for times without entries.
func (m *Machine) Tidy(cells int) (more bool) {
	if !m.untidy.Load() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, db := range m.state.Databases {
		m.lazyFreed += uint64(db.FreeSome(cells))
		more = db.Compact(min(cells, defragPerEntry*8)) || more || db.Unfreed() > 0
	}
	m.measure()
	return more
}
