// Package inspect looks at the keys of a machine for INFO, CLUSTER and DEBUG. Its functions take the machine's lock themselves, and change
// no data. Keys that have expired count until they are deleted, as for DBSIZE.
package inspect

import (
	"encoding/hex"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/slots"
)

// slotPage is the approximate number of keys that are visited each time the lock is taken.
const slotPage = 1024

// CountKeysInSlot returns the number of keys of database 0 in a hash slot.
func CountKeysInSlot(m *machine.Machine, slot uint16) int {
	m.RLock()
	defer m.RUnlock()
	return m.State().Databases[0].SlotLen(slot)
}

// scanSlot visits about count keys of database 0 in a hash slot, starting at the cursor from, under the read lock.
func scanSlot(m *machine.Machine, slot uint16, from uint32, count int, visit func(*keyspace.Database, keyspace.Ref)) (next uint32, more bool) {
	m.RLock()
	defer m.RUnlock()
	db := m.State().Databases[0]
	return db.ScanSlot(slot, from, count, func(ref keyspace.Ref) { visit(db, ref) })
}

// KeysInSlot returns at most limit keys of database 0 in a hash slot, in the order of SCAN. Entries may be applied after every slotPage
// keys. No key is returned twice, and a key that exists during the whole call is never missed.
func KeysInSlot(m *machine.Machine, slot uint16, limit int) (keys []string) {
	add := func(db *keyspace.Database, ref keyspace.Ref) { keys = append(keys, string(db.Key(ref))) }
	for from, more := uint32(0), true; more && len(keys) < limit; {
		from, more = scanSlot(m, slot, from, min(slotPage, limit-len(keys)), add)
	}
	return keys[:min(len(keys), limit)]
}

// BytesInSlot returns the memory of the keys of database 0 in a hash slot. Entries may be applied after every slotPage keys.
func BytesInSlot(m *machine.Machine, slot uint16) (bytes int64) {
	add := func(db *keyspace.Database, ref keyspace.Ref) { bytes += db.Size(ref) }
	for from, more := uint32(0), true; more; {
		from, more = scanSlot(m, slot, from, slotPage, add)
	}
	return bytes
}

// SlotBytes returns the number of keys in a slot of database 0, and an estimate of their memory in bytes. The estimate comes from a
// few of the keys. Both are 0 for a slot that is not owned.
func SlotBytes(m *machine.Machine, slot int) (keys int, bytes int64) {
	m.RLock()
	defer m.RUnlock()
	return m.State().EstimateSlot(slot)
}

// DigestSlots returns the digest of the keys of database 0 in a set of slots, with their deadlines, in hexadecimal. It includes the keys
// that are hidden from clients because their slots are arriving or have left. It holds the read lock throughout, so it is for tests and
// DEBUG.
func DigestSlots(m *machine.Machine, set slots.Set) string {
	m.RLock()
	defer m.RUnlock()
	var d keyspace.Digest
	for slot := range set.Slots() {
		m.State().Databases[0].AddSlotTo(&d, slot)
	}
	return hex.EncodeToString(d[:])
}

// UsesOtherDatabases reports whether a database other than 0 has keys.
func UsesOtherDatabases(m *machine.Machine) bool {
	m.RLock()
	defer m.RUnlock()
	return slices.ContainsFunc(m.State().Databases[1:], func(db *keyspace.Database) bool { return db.Len() > 0 })
}
