package machine

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/internal/state"
)

// ErrSnapshotRunning is returned by Snapshot while another snapshot is being written.
var ErrSnapshotRunning = errors.New("a snapshot is being written already")

// ErrUnloaded is returned by Snapshot, FreezeVisible and Reload between Unload and Restore.
var ErrUnloaded = errors.New("this node is loading the leader's snapshot")

// saving is the snapshot or the export that is being written.
type saving struct {
	view *state.View  // nil if there is none
	keys atomic.Int64 // how many of its keys have been written
	last uint64       // the index of the latest snapshot that has been begun
}

// Snapshot takes a view of the current state, and returns two functions. The write function writes the view as an RDB file; it may run in
// any goroutine, in parallel with Apply. The release function must be called exactly once, whether write was called or not.
func (m *Machine) Snapshot() (write func(io.Writer) error, release func(), err error) {
	m.lockForEntry()
	defer m.mu.Unlock()
	if err := m.checkFreeze(); err != nil {
		return nil, nil, err
	}
	frozenState := m.state
	changes := m.counters.changes.Load()
	v := frozenState.Freeze()
	m.beginSaving(v)
	m.saving.last = frozenState.Index
	write = func(w io.Writer) error {
		if err := m.prepareSaving(); err != nil {
			return err
		}
		if err := v.Write(w); err != nil {
			return err
		}
		m.saved(frozenState, changes)
		return nil
	}
	return write, func() { m.Release(v) }, nil
}

// prepareSaving calls the hook Saving of each component, until one fails.
func (m *Machine) prepareSaving() error {
	for i := range m.hooks {
		if prepare := m.hooks[i].Saving; prepare != nil {
			if err := prepare(); err != nil {
				return err
			}
		}
	}
	return nil
}

// Saving reports whether a snapshot or an export is being written, and returns the index of the latest snapshot that has been begun.
func (m *Machine) Saving() (running bool, lastIndex uint64) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.saving.view != nil, m.saving.last
}

// FreezeVisible takes a view of the keys that clients can see. It first calls the inspect callback under the write lock, and returns any
// error from it. Such a view counts as a snapshot that is being written, until Release is called.
func (m *Machine) FreezeVisible(inspect func(st *state.State) error) (*state.View, error) {
	m.lockForEntry()
	defer m.mu.Unlock()
	if err := m.checkFreeze(); err != nil {
		return nil, err
	}
	if err := inspect(m.state); err != nil {
		return nil, err
	}
	v := m.state.FreezeVisible()
	m.beginSaving(v)
	return v, nil
}

// checkFreeze returns an error if the state cannot be written now. The caller holds the lock.
func (m *Machine) checkFreeze() error {
	switch {
	case m.state.Unloaded != nil:
		return ErrUnloaded
	case m.saving.view != nil:
		return ErrSnapshotRunning
	}
	return nil
}

// beginSaving makes v the view that is being written, and counts its written keys for Stats. The caller holds the lock.
func (m *Machine) beginSaving(v *state.View) {
	m.saving.view = v
	m.saving.keys.Store(0)
	for _, db := range v.Databases {
		db.Progress = func(keys int) { m.saving.keys.Add(int64(keys)) }
	}
}

// saved subtracts the changes that a snapshot contains from the unsaved changes that INFO reports. It does nothing if Restore has
// replaced the state since, because the count has restarted.
func (m *Machine) saved(frozenState *state.State, changes uint64) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.state == frozenState {
		m.counters.changes.Add(-changes)
	}
}

// Release frees the memory that was kept for a view. The caller does not hold the lock.
func (m *Machine) Release(v *state.View) {
	for _, db := range v.Databases {
		m.ReleaseDatabase(db.View)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.saving.view = nil
	v.ReleaseSections()
}

// Restore replaces the state with a snapshot. If it returns an error, nothing has changed. It needs memory for both states,
// unless Unload was called.
func (m *Machine) Restore(r io.Reader) error {
	st, err := state.Read(&m.catalog.schema, r)
	if err != nil {
		return err
	}
	for i := range m.hooks {
		check := m.hooks[i].CheckState
		if check == nil {
			continue
		}
		if err := check(st); err != nil {
			return err
		}
	}
	if m.group != 0 && st.Ownership.Group != m.group {
		return fmt.Errorf("the snapshot is that of group %d, and this is group %d", st.Ownership.Group, m.group)
	}
	m.Replace(st)
	return nil
}

// Replace installs newState as the machine's state, and informs everything that depends on the old state. newState must come from a machine
// with the same catalog. Replace takes the lock itself.
func (m *Machine) Replace(newState *state.State) {
	m.mu.Lock()
	defer m.mu.Unlock()
	newState.Settings.Version = m.state.Settings.Version + 1
	for i := range slices.Backward(m.hooks) {
		if replacing := m.hooks[i].Replacing; replacing != nil {
			replacing(newState)
		}
	}
	m.state = newState
	if m.Unloaded() {
		m.published.unloads.Add(1)
	}
	m.counters.loaded = newState.Keys()
	m.publishNodes()
	m.publishMap()
	m.publishAccess()
	m.callHooks(func(h *Hooks) func() { return h.ParametersChanged })
	if m.listeners.restored != nil {
		m.listeners.restored()
	}
	m.publishOwnership()
	m.callHooks(func(h *Hooks) func() { return h.Replaced })
	m.counters.changes.Store(0)
	m.publish()
}

// Reload writes the state to a snapshot in memory, and replaces the state with what it reads from there. That must not change any data,
// so nobody is informed. Reload first calls the check callback, and returns any error from it. It holds the lock throughout.
func (m *Machine) Reload(check func(st *state.State) error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := check(m.state); err != nil {
		return err
	}
	if err := m.checkFreeze(); err != nil {
		return err
	}
	v := m.state.Freeze()
	var image bytes.Buffer
	err := v.Write(&image)
	v.ReleaseAll()
	if err != nil {
		return err
	}
	st, err := state.Read(&m.catalog.schema, &image)
	if err != nil {
		return err
	}
	st.Settings.Version = m.state.Settings.Version + 1
	m.state = st
	m.publish()
	return nil
}

// Unload drops all keys and uploads, so that Restore does not need memory for two states. Until Restore has succeeded, no entry may be
// applied, and:
//
//   - All commands are refused (Call.Refused). Snapshots, exports and Reload fail, and moves of slots have ended.
//   - Stats and Used still describe the dropped keys.
//   - Blocked clients go on waiting. Restore decides whether watched keys have changed.
//   - The rest of the state stays, such as users, parameters, scripts and the cluster map.
//   - Functions that inspect keys and return no error find no keys. Call them in WithData.
//
// Unload stops the reads that run on views, and waits for them. They are refused too. A snapshot or an export that is being written stays
// valid, and keeps its memory until it is released.
func (m *Machine) Unload() {
	defer m.awaitViews() // after mu is unlocked, because the reads need mu in order to finish
	m.lockForEntry()
	defer m.mu.Unlock()
	if m.state.Unloaded != nil {
		return
	}
	m.published.unloads.Add(1)
	m.state.Unload()
	m.callHooks(func(h *Hooks) func() { return h.Unloaded })
}

// awaitViews waits until no read runs on a view.
func (m *Machine) awaitViews() {
	m.reads.viewing.Lock()
	defer m.reads.viewing.Unlock()
}

// Unloaded reports whether Unload was called, and Restore has not succeeded since. It does not lock the machine.
func (m *Machine) Unloaded() bool { return m.published.unloads.Load()%2 == 1 }

// WithData calls the inspect callback, unless the machine is unloaded. It reports whether the machine had its keys during the whole call.
// If not, the caller must discard whatever the callback has found.
func (m *Machine) WithData(inspect func()) bool {
	before := m.published.unloads.Load()
	if before%2 == 1 {
		return false
	}
	inspect()
	return m.published.unloads.Load() == before
}
