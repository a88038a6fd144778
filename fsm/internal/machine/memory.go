package machine

import (
	"fmt"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// The arena of a database has a fixed capacity, and a node stops if an entry needs more. How full an arena is differs between nodes,
// because of snapshots and fragmentation. So Apply cannot refuse a command for this reason. Instead, the leader refuses commands well
// before that point, as it does when memory runs low. The rest of the capacity is for the writes that it has admitted already; see
// headroom.Growth.

// memory holds the results of Machine.measure.
type memory struct {
	use    keyspace.MemoryUse // guarded by the write lock
	used   atomic.Int64       // bytes
	data   atomic.Int64       // bytes
	room   atomic.Int64       // bytes
	untidy atomic.Bool        // there is work for Tidy

	charged     atomic.Int64 // bytes
	unallocated atomic.Int64 // bytes
	latent      atomic.Int64 // bytes
	expiring    atomic.Int64 // bytes
	overdraft   atomic.Int64 // bytes; see Machine.Overdraft
}

// roomIn returns how many more bytes of cells an arena of the given capacity can safely take. The cells may fill 7/8 of the
// capacity, and the slabs that hold them may fill 15/16.
func roomIn(db *keyspace.Database, capacity int64) int64 {
	s := db.Memory().Arena.Stats()
	return min(capacity/8*7-s.Live, capacity/16*15-s.Mapped)
}

// CheckRoom returns an error if a database that is being loaded is full.
func (m *Machine) CheckRoom(db *keyspace.Database) error {
	limit := m.capacity / 32 * 31 // more than roomIn allows, so that a backup of a full cluster loads
	if mapped := db.Memory().Arena.Stats().Mapped; mapped > limit {
		return fmt.Errorf("a database has %d bytes of keys and small values, and the limit is %d", mapped, limit)
	}
	return nil
}

// SetCapacity lowers the capacity of each database, in bytes, so that tests need not fill an arena of the real size.
func (m *Machine) SetCapacity(bytes int64) { m.capacity = bytes }

// measure updates the values that Used, Room and Tidy read without the lock.
func (m *Machine) measure() {
	untidy := false
	room := m.capacity
	var unallocated, latent int64
	for _, db := range m.state.Databases {
		untidy = untidy || db.Unfreed() > 0 || db.Fragmented()
		room = min(room, roomIn(db, m.capacity))
		unallocated += db.Unallocated()
		latent += db.Latent()
	}
	m.state.MeasureMemory(&m.memory.use)
	m.memory.room.Store(room)
	used, passing := m.memory.use.Used(), int64(0)
	if headroom.Evicts(m.state) {
		passing = m.state.PassingBytes()
	}
	m.memory.data.Store(m.state.DataBytes() - passing)
	m.memory.used.Store(used)
	m.memory.charged.Store(used - passing)
	m.memory.unallocated.Store(unallocated)
	m.memory.latent.Store(latent)
	m.memory.expiring.Store(m.state.ExpiringBytes())
	m.memory.overdraft.Store(m.state.Overdraft)
	m.memory.untidy.Store(untidy)
}

// Room returns by how many bytes the fullest database may grow. If that is negative, the leader must refuse commands that need memory.
// It takes no lock.
func (m *Machine) Room() int64 { return m.memory.room.Load() }

// Used returns how many bytes the data took after the last entry. Deleted data does not count, even if its memory has not been
// freed yet. It takes no lock.
func (m *Machine) Used() int64 { return m.memory.used.Load() }

// Charged returns the part of Used that counts toward maxmemory. While keys are evicted, it leaves out state.State.PassingBytes. It takes no
// lock.
func (m *Machine) Charged() int64 { return m.memory.charged.Load() }

// DataBytes is like Charged, but returns the size that Apply compares with the leader's limits (state.State.DataBytes).
func (m *Machine) DataBytes() int64 { return m.memory.data.Load() }

// ExpiringBytes returns the part of Used that the keys with a TTL take. It takes no lock.
func (m *Machine) ExpiringBytes() int64 { return m.memory.expiring.Load() }

// Unallocated returns the part of Used that takes no memory on this node yet; see value.Sparse. It takes no lock.
func (m *Machine) Unallocated() int64 { return m.memory.unallocated.Load() }

// Latent returns the size of the caches that this node has not built yet; see keyspace.Database.Latent. It takes no lock.
func (m *Machine) Latent() int64 { return m.memory.latent.Load() }

// Tidy frees at least the given number of cells of deleted values, if there are that many, and defragments memory. It reports
// whether there is more to free. Apply does the same with each entry, so Tidy is needed only while no entries arrive.
func (m *Machine) Tidy(cells int) (more bool) {
	if !m.memory.untidy.Load() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, db := range m.state.Databases {
		m.counters.lazyFreed += uint64(db.FreeSome(cells))
		fragmented := db.Compact(min(cells, defragPerEntry*8))
		more = more || fragmented || db.Unfreed() > 0
	}
	m.measure()
	return more
}
