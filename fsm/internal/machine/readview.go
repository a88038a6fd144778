package machine

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// ViewWorkPerByte is the work, in units per byte of data, that a read on a view may do in addition to state.State.ReadWork. It is enough to
// sort all the data in one step.
const ViewWorkPerByte = 32

// A readView is a copy-on-write copy of the state, on which the handlers of reads run without the machine's lock. It belongs to one
// goroutine. It keeps its own databases, so FLUSHALL, SWAPDB, Restore and moves of slots do not affect it.
type readView struct {
	state     *state.State
	databases []*keyspace.View
	work      int64 // the budget of its reads, in units
	observed  bool  // the machine had an Observer
}

// newReadView returns a view of everything that the calls may read. The caller holds the read lock. Each view uses up one epoch of its
// database. newReadView returns nil once a database has reached about two billion, because the remaining epochs are reserved for snapshots.
func (m *Machine) newReadView(calls []Call) *readView {
	m.freezing.Lock()
	defer m.freezing.Unlock()
	st := m.state
	if slices.ContainsFunc(st.Databases, func(db *keyspace.Database) bool { return db.Memory().Epoch > math.MaxInt32 }) {
		return nil
	}
	m.reads.viewing.RLock()
	v := &readView{state: st.Fork(), work: st.ReadWork() + ViewWorkPerByte*m.Used(), observed: m.events.observer != nil}
	for i := range m.hooks {
		if fork := m.hooks[i].Fork; fork != nil {
			fork(v.state, calls)
		}
	}

	selected := make([]bool, len(st.Databases))
	scripted := false
	for i := range calls {
		selected[calls[i].DB] = true
		scripted = scripted || calls[i].Spec.Script != 0
	}
	v.state.Databases = slices.Repeat([]*keyspace.Database{keyspace.New(st.Seed)}, len(st.Databases))
	for i, db := range st.Databases {
		// A script may select any database. Even without keys, database 0 knows which slots are hidden.
		scriptMayRead := scripted && (i == 0 || db.Stored() > 0)
		if selected[i] || scriptMayRead {
			view, frozen := db.FreezeReadable()
			v.databases = append(v.databases, view)
			v.state.Databases[i] = frozen
		}
	}
	return v
}

// ReleaseDatabase frees the memory that was kept for the view of a database. It unlocks the machine between small steps.
func (m *Machine) ReleaseDatabase(v *keyspace.View) {
	step := func() (more bool) {
		m.lockForEntry()
		defer m.mu.Unlock()
		defer m.measure() // there may be room again, or memory to compact
		return v.Release(state.ReleaseAtOnce)
	}
	for step() { // each step releases some memory, and reports whether more is left
	}
}
