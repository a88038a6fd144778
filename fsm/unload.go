package fsm

import (
	"errors"

	"github.com/redraftdb/redraft/fsm/upload"
)

// ErrUnloaded is returned by Snapshot, Export and Reload between Unload and Restore.
var ErrUnloaded = errors.New("this node is loading the leader's snapshot")

// unloadedData describes the keys that Unload has dropped.
type unloadedData struct {
	databases []DatabaseStats
	memory    MemoryUse
}

// Unload drops all keys and uploads, so that Restore does not need memory for two states. Until Restore has succeeded, no entry may be
// applied, and:
//
//   - All commands are refused (Call.Refused). Snapshot, Export and Reload fail, and Senders have ended.
//   - Stats and Used describe the dropped keys.
//   - Blocked clients go on waiting. Restore decides whether watched keys have changed.
//   - The rest of the state stays, such as users, parameters, scripts and the cluster map.
//   - Methods that look at keys and cannot fail, such as KeysInSlot, find none. Call them in WithData.
//
// Unload stops the reads that run on views, and waits for them. They are refused too. A snapshot or an export that is being written stays
// valid, and keeps its memory until it is released.
func (m *Machine) Unload() {
	defer locked(&m.viewing, func() {}) // after mu is unlocked, which the reads need in order to end
	m.lock()
	defer m.mu.Unlock()
	st := m.state
	if st.unloaded != nil {
		return
	}
	m.unloads.Add(1)
	m.feed.Skip()
	st.unloaded = &unloadedData{st.databaseStats(), st.memory()}
	st.uploads = upload.Set{}
	st.clear()
	st.Guarded = true // so that every read asks refusesCall
}

// Unloaded reports whether Unload was called, and Restore has not succeeded since. It does not lock the machine.
func (m *Machine) Unloaded() bool { return m.unloads.Load()%2 == 1 }

// WithData calls look, unless the machine is unloaded. It reports whether the machine had its keys during the whole call. If not, the
// caller must discard what look has found.
func (m *Machine) WithData(look func()) bool {
	before := m.unloads.Load()
	if before%2 == 1 {
		return false
	}
	look()
	return m.unloads.Load() == before
}
