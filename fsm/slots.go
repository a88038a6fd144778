package fsm

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/keyspace"
)

// The methods in this file serve cluster mode, in which clients use only database 0. They change nothing. Keys that have expired and are not
// deleted yet count, as for DBSIZE.

// CountKeysInSlot returns the number of keys of database 0 in a hash slot.
func (m *Machine) CountKeysInSlot(slot uint16) int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.Databases[0].SlotLen(slot)
}

// slotPage is about how many keys KeysInSlot copies under one lock.
const slotPage = 1024

// KeysInSlot returns at most limit keys of database 0 in a hash slot, in the order of SCAN. Entries may be applied after every slotPage
// keys. No key is returned twice, and no key is missed that exists during the whole call.
func (m *Machine) KeysInSlot(slot uint16, limit int) (keys []string) {
	for from, more := uint32(0), true; more && len(keys) < limit; {
		locked(m.mu.RLocker(), func() {
			db := m.state.Databases[0]
			from, more = db.ScanSlot(slot, from, min(slotPage, limit-len(keys)), func(ref keyspace.Ref) { keys = append(keys, string(db.Key(ref))) })
		})
	}
	return keys[:min(len(keys), limit)]
}

// BytesInSlot returns the memory of the keys of database 0 in a hash slot. Entries may be applied after every slotPage keys.
func (m *Machine) BytesInSlot(slot uint16) (bytes int64) {
	for from, more := uint32(0), true; more; {
		locked(m.mu.RLocker(), func() {
			db := m.state.Databases[0]
			from, more = db.ScanSlot(slot, from, slotPage, func(ref keyspace.Ref) { bytes += db.Size(ref) })
		})
	}
	return bytes
}

// UsesOtherDatabases reports whether a database other than 0 has keys.
func (m *Machine) UsesOtherDatabases() bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.ContainsFunc(m.state.Databases[1:], func(db *keyspace.Database) bool { return db.Len() > 0 })
}
