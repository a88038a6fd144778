package inspect

import (
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/snapshot"
)

// DebugDigest returns the digest of all keys, as DEBUG DIGEST does, in hexadecimal.
func DebugDigest(m *machine.Machine) string {
	m.RLock()
	defer m.RUnlock()
	s := m.State().Sum()
	return hex.EncodeToString(s[:])
}

// DebugDigestPart returns this group's share of the digest of all keys. It covers the keys of database 0 in the machine's slots.
func DebugDigestPart(m *machine.Machine) []byte {
	m.RLock()
	defer m.RUnlock()
	var share keyspace.Digest
	m.State().Digester().AddAll(&share, m.State().Databases[0])
	return share[:]
}

// DebugDigestWith is like DebugDigest, but for a cluster whose database 0 is in several groups. shares has each group's DebugDigestPart.
// The digest does not depend on where the slots are.
func DebugDigestWith(m *machine.Machine, shares [][]byte) string {
	var keys, all keyspace.Digest
	for _, share := range shares {
		keys.Xor(share)
	}
	if keys != (keyspace.Digest{}) { // database 0 has keys
		all.Mix(make([]byte, 4)) // the number of the database
		all.Xor(keys[:])
	}
	m.RLock()
	defer m.RUnlock()
	all = m.State().SumFrom(1, all)
	return hex.EncodeToString(all[:])
}

// DebugDigestValue returns the digest of the value at a key, as DEBUG DIGEST-VALUE does: zeros if the key does not exist.
func DebugDigestValue(m *machine.Machine, db int, key []byte) string {
	var s keyspace.Digest
	visitKey(m, db, key, func(database *keyspace.Database, ref keyspace.Ref) { s = m.State().Digester().Value(database, ref) })
	return hex.EncodeToString(s[:])
}

// DebugObject describes the value at a key, as DEBUG OBJECT does. found is false if the key does not exist. In the text, the
// address is the position of the record in this node's arena. The lru field has Redis' format: seconds since the epoch in 24 bits or,
// with an LFU policy, minutes in 16 bits and the counter in 8.
func DebugObject(m *machine.Machine, db int, key []byte, elapsed int64) (text string, found bool) {
	found = visitKey(m, db, key, func(database *keyspace.Database, ref keyspace.Ref) {
		const tail = 2 + 8                                                         // bytes at the end of a payload that Redis does not count
		size := len(database.AppendPayload(nil, ref, snapshot.Version)) - tail - 1 // nor does it count the type byte
		now := m.State().Clock + m.Elapsed(elapsed)
		idle := ref.Access().Idle(now)
		lru := uint64(now-idle) / 1000 & (1<<24 - 1)
		if word := ref.Access(); word.IsLFU() {
			lru = uint64(word & (1<<24 - 1))
		}
		text = fmt.Sprintf("Value at:0x%x refcount:1 encoding:%s serializedlength:%d lru:%d lru_seconds_idle:%d",
			ref.Address(), m.State().Settings.Data.EncodingName(database, ref), size, lru, idle/1000)
	})
	return text, found
}

// visitKey calls visit with a key, under the read lock, and reports whether the key exists. An expired key exists until it is
// deleted. INFO does not count the lookup.
func visitKey(m *machine.Machine, db int, key []byte, visit func(database *keyspace.Database, ref keyspace.Ref)) (found bool) {
	m.RLock()
	defer m.RUnlock()
	database := m.State().Databases[db]
	ref, found := database.Find(key)
	found = found && !database.Hidden(ref)
	if found {
		visit(database, ref)
	}
	return found
}

// ErrReloadTwice is returned by Reload if noFlush is set and the state is not empty.
var ErrReloadTwice = errors.New("the snapshot has keys or libraries that are there already")

// Reload writes the state to a snapshot in memory and reads it back, as DEBUG RELOAD does. It is for tests: like a restart, it must not
// change any data.
//
// If noFlush is set, the snapshot is added to the current state, as by DEBUG RELOAD NOFLUSH. That fails with ErrReloadTwice unless the
// state is empty, because everything in the snapshot exists already.
func Reload(m *machine.Machine, noFlush bool) error {
	return m.Reload(func(st *state.State) error {
		empty := st.Keys() == 0 && len(scripting.Libraries(st).All()) == 0
		if noFlush && !empty {
			return ErrReloadTwice
		}
		return nil
	})
}
