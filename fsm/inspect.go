package fsm

import (
	"github.com/redraftdb/redraft/fsm/hll"
	"github.com/redraftdb/redraft/fsm/internal/inspect"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/slots"
)

// Stats contains figures about a machine for INFO.
type Stats = machine.Stats

// IndexStats contains figures about the search indexes.
type IndexStats = machine.IndexStats

// DatabaseStats contains figures about one database.
type DatabaseStats = state.DatabaseStats

// Stats returns the current figures. It waits for the read lock.
func (m *Machine) Stats() Stats { return m.core().Stats() }

// ScanLengths visits about a thousand keys of a database, starting at a SCAN cursor, and returns the next cursor. visit gets the type and
// the length of each string, list, set, sorted set and hash; other types are left out. It runs under the machine's lock.
func (m *Machine) ScanLengths(db int, cursor uint64, visit func(typ string, length int)) uint64 {
	return inspect.ScanLengths(m.core(), db, cursor, visit)
}

// AwaitedKeys returns three counts of distinct keys: how many are WATCHed, how many the given node's clients are blocked on with a write
// command such as BLPOP, and how many of the latter would unblock a client if they were deleted.
func (m *Machine) AwaitedKeys(node string) (watched, awaited, needed int) {
	return inspect.AwaitedKeys(m.core(), node)
}

// CountKeysInSlot returns the number of keys of database 0 in a hash slot.
func (m *Machine) CountKeysInSlot(slot uint16) int { return inspect.CountKeysInSlot(m.core(), slot) }

// KeysInSlot returns at most limit keys of database 0 in a hash slot, in the order of SCAN.
func (m *Machine) KeysInSlot(slot uint16, limit int) (keys []string) {
	return inspect.KeysInSlot(m.core(), slot, limit)
}

// BytesInSlot measures the memory of the keys of database 0 in a hash slot. It visits every key; SlotBytes is a cheaper estimate.
func (m *Machine) BytesInSlot(slot uint16) (bytes int64) { return inspect.BytesInSlot(m.core(), slot) }

// SlotBytes returns the number of keys in a slot of database 0, and an estimate of their memory in bytes. Unlike BytesInSlot, it samples
// only a few keys.
func (m *Machine) SlotBytes(slot int) (keys int, bytes int64) {
	return inspect.SlotBytes(m.core(), slot)
}

// UsesOtherDatabases reports whether a database other than 0 has keys.
func (m *Machine) UsesOtherDatabases() bool { return inspect.UsesOtherDatabases(m.core()) }

// TakeDigest returns a log item that, when applied, makes every node calculate a digest of its data.
func TakeDigest() []byte { return machine.TakeDigest() }

// Digest returns the result of the last RAFT DIGEST, and the index of its entry. The index is 0 if there was none.
func (m *Machine) Digest() (index uint64, hex string) {
	d := m.core().Digest()
	return d.Index, d.Hex
}

// StateDigest is like Machine.Digest, but covers all replicated state, including TTLs, users and tokens. The digest is empty if the machine
// has loaded a snapshot since the last RAFT DIGEST. Different versions of redraft may calculate different digests.
func StateDigest(m *Machine) (index uint64, hex string) {
	d := m.core().Digest()
	return d.Index, d.OfState
}

// DigestSlots returns the digest of the keys of database 0 in a set of slots, including their TTLs, in hexadecimal.
func (m *Machine) DigestSlots(set slots.Set) string { return inspect.DigestSlots(m.core(), set) }

// DebugDigest returns the digest of all keys, as DEBUG DIGEST does, in hexadecimal.
func (m *Machine) DebugDigest() string { return inspect.DebugDigest(m.core()) }

// DebugDigestPart returns this group's contribution to the digest of database 0; see DebugDigestWith.
func (m *Machine) DebugDigestPart() []byte { return inspect.DebugDigestPart(m.core()) }

// DebugDigestWith is like DebugDigest, but for a sharded cluster. parts are the results of DebugDigestPart in all groups.
func (m *Machine) DebugDigestWith(parts [][]byte) string {
	return inspect.DebugDigestWith(m.core(), parts)
}

// DebugDigestValue returns the digest of the value at a key, as DEBUG DIGEST-VALUE does: zeros if the key does not exist.
func (m *Machine) DebugDigestValue(db int, key []byte) string {
	return inspect.DebugDigestValue(m.core(), db, key)
}

// DebugObject describes the value at a key, as DEBUG OBJECT does. elapsed is the time in ms to add to the machine's clock when calculating
// the key's idle time. It is ignored after SetClockLag.
func (m *Machine) DebugObject(db int, key []byte, elapsed int64) (text string, found bool) {
	return inspect.DebugObject(m.core(), db, key, elapsed)
}

// ErrReloadTwice is returned by Reload if noFlush is set and the state is not empty, because the existing data would then be loaded a
// second time.
var ErrReloadTwice = inspect.ErrReloadTwice

// Reload writes the state to a snapshot in memory and reads it back, as DEBUG RELOAD does. noFlush corresponds to the NOFLUSH option.
func (m *Machine) Reload(noFlush bool) error { return inspect.Reload(m.core(), noFlush) }

// TestSketches runs the HyperLogLog self-test (PFSELFTEST), with elements that depend on seed.
func (m *Machine) TestSketches(seed uint64) error {
	return hll.SelfTest(seed, m.core().Settings().Data.HLLSparse)
}
