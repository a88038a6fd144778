package fsm

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/scripts"
)

// viewWorkPerByte is the budget of a read on a view, in units for each byte of the data, beyond max-command-work. It is enough to sort all
// of them in one step.
const viewWorkPerByte = 32

// A readView is a copy-on-write copy of the state, on which the handlers of reads run without the machine's lock. It belongs to one
// goroutine. It keeps its own databases, so FLUSHALL, SWAPDB, Restore and moves of slots do not affect it.
type readView struct {
	state     *state
	databases []*keyspace.View
	work      int64 // the budget of its reads, in units
	observed  bool  // the machine had an Observer
	reader    *reader
}

// newReadView returns a view with all that the pending commands of r may read. r holds the read lock. It returns nil if a database has used
// up the epochs for reads, after two billion views; the others are left to snapshots.
func newReadView(r *reader) *readView {
	m, calls := r.ctx.machine, r.pending
	m.freezing.Lock()
	defer m.freezing.Unlock()
	st := m.state
	if slices.ContainsFunc(st.Databases, func(db *keyspace.Database) bool { return db.Memory().Epoch > math.MaxInt32 }) {
		return nil
	}
	m.viewing.RLock()
	v := &readView{work: st.readWork() + viewWorkPerByte*m.Used(), observed: m.observer != nil, reader: r}
	v.state = &state{
		State:      call.State{Clock: st.Clock, Level: st.Level, Seed: st.Seed, Guarded: st.Guarded},
		parameters: st.parameters, users: st.users, functions: st.functions, clusterMap: st.clusterMap, ownership: st.ownership,
		source: st.source, scripts: st.scriptsOf(calls), view: v,
	}
	if slices.ContainsFunc(calls, func(c Call) bool { return c.Spec.Script != 0 || c.Spec.InModule() && !c.Spec.HasKeys() }) {
		v.state.indexes = st.indexes.Freeze()
	}
	used, all := make([]bool, len(st.Databases)), false
	for i := range calls {
		used[calls[i].DB], all = true, all || calls[i].Spec.Script != 0
	}
	v.state.Databases = slices.Repeat([]*keyspace.Database{keyspace.New(st.Seed)}, len(st.Databases))
	for i, db := range st.Databases {
		if used[i] || all && (i == 0 || db.Stored() > 0) { // even without keys, database 0 knows which slots are hidden
			view, frozen := db.FreezeReadable()
			v.databases, v.state.Databases[i] = append(v.databases, view), frozen
		}
	}
	return v
}

// scriptsOf returns a cache with those of the cached scripts that the calls name.
func (st *state) scriptsOf(calls []Call) scripts.Cache {
	var digests [][]byte
	for i := range calls {
		switch c := &calls[i]; {
		case c.Spec.Script == command.BySource:
			digests = append(digests, ScriptDigest(c.Args[1]))
		case c.Spec.Script == command.ByDigest:
			digests = append(digests, c.Args[1])
		case c.Spec.Script == 0 && c.Spec.Group == "scripting":
			digests = append(digests, c.Args[1:]...)
		}
	}
	return st.scripts.Subset(digests)
}

// releaseDatabase frees the memory that was kept for the view of a database. It unlocks the machine between small steps.
func (m *Machine) releaseDatabase(v *keyspace.View) {
	step := func() (more bool) {
		m.lock()
		defer m.mu.Unlock()
		defer m.measure() // there may be room again, or memory to compact
		return v.Release(releaseAtOnce)
	}
	for step() {
	}
}
