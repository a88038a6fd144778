package machine

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/seeded"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/replication"
)

// A limit that Redis does not have must not cut a script or a transaction in half. So these run inside a savepoint:
//
//  1. The handler calls [Machine.BeginSavepoint]. A script in a transaction belongs to the transaction's savepoint.
//  2. Before each command, the databases that it may change open their own savepoints.
//  3. A component that is about to change its state, or to tell the node something, calls [Machine.Join]. It then either remembers how to
//     undo the change, or holds the news back.
//  4. Whatever exceeds a limit calls [Machine.ExceedLimit]. The handler notices that after the command, and runs no further one.
//  5. [Machine.EndSavepoint] commits, or rolls everything back if a limit was exceeded.
//
// docs/internals/decisions/savepoints.md gives the reasons.

// A Participant has changes that depend on how the savepoint ends. The savepoint is closed by the time that its methods are called.
type Participant interface {
	// Commit makes the changes final, and passes on what was held back.
	Commit()
	// Rollback undoes the changes, and drops what was held back. The keys have been restored already.
	Rollback()
}

// savepoint is the state of the machine's savepoint.
type savepoint struct {
	open         bool
	exceeded     string // the error of the first limit that was exceeded
	journalLimit int    // see value.JournalLimit

	included     []*keyspace.Database // those that have opened their savepoints
	participants []Participant

	// The core's own state when the savepoint began.
	databases   []*keyspace.Database // nil unless a database has been flushed or swapped
	ownership   *ownership.State
	replication replication.Stream
	shared      state.SharedCounters
	expired     uint64
	changes     uint64
	lastTime    int64
	scriptTime  int64
	ready       int // the number of keys that were ready for blocked commands
}

// SetJournalLimit replaces value.JournalLimit, so that tests reach both phases of a savepoint with little data.
func (m *Machine) SetJournalLimit(bytes int) { m.savepoint.journalLimit = bytes }

// BeginSavepoint opens a savepoint for the running item, and reports whether it did. If so, the caller must call EndSavepoint. It does
// nothing if a savepoint is open already, or below call.LevelDefaults.
func (m *Machine) BeginSavepoint() (began bool) {
	s, st := &m.savepoint, m.state
	if s.open || st.Level < call.LevelDefaults {
		return false
	}
	s.open = true
	s.ownership = st.Ownership
	s.shared = st.Shared
	s.expired = st.Expired
	s.lastTime = st.LastTime
	s.scriptTime = st.ScriptTime
	s.changes = m.counters.changes.Load()
	s.ready = st.Blocked.Ready.Len()
	if st.Replication.On() {
		s.replication = st.Replication
	}
	return true
}

// InSavepoint reports whether a savepoint is open. The caller holds the lock.
func (m *Machine) InSavepoint() bool { return m.savepoint.open }

// Join makes p a participant of the open savepoint. It returns true if p has just become one, and false if it was one already or there is no
// savepoint.
func (m *Machine) Join(p Participant) (joined bool) {
	s := &m.savepoint
	if !s.open || slices.Contains(s.participants, p) {
		return false
	}
	s.participants = append(s.participants, p)
	return true
}

// ExceedLimit says that the running command has failed with the error text, because of a limit that Redis does not have. That dooms the
// open savepoint, if there is one. An empty text has no effect.
func (m *Machine) ExceedLimit(text string) {
	if s := &m.savepoint; s.open && s.exceeded == "" {
		s.exceeded = text
	}
}

// ExceededLimit returns the error that has doomed the open savepoint, or an empty string.
func (m *Machine) ExceededLimit() string { return m.savepoint.exceeded }

// EndSavepoint closes the savepoint. If a limit was exceeded, it undoes everything since BeginSavepoint, and returns the limit's error.
func (m *Machine) EndSavepoint() (exceeded string) {
	exceeded = m.savepoint.exceeded
	m.closeSavepoint(exceeded == "" || seeded.Bug == seeded.NoRollback)
	return exceeded
}

// Rollback is like EndSavepoint, but always undoes everything.
func (m *Machine) Rollback() { m.closeSavepoint(false) }

func (m *Machine) closeSavepoint(commits bool) {
	s := &m.savepoint
	s.open = false
	s.exceeded = ""
	if commits {
		m.commit()
	} else {
		m.rollback()
	}
	clear(s.included)
	s.included = s.included[:0]
	s.participants = s.participants[:0]
	s.databases = nil
	if s.replication.On() {
		s.replication = replication.Stream{}
	}
}

func (m *Machine) commit() {
	s := &m.savepoint
	for _, db := range s.included {
		db.Commit()
	}
	if m.state.Ownership != s.ownership {
		m.publishOwnership()
	}
	for _, p := range s.participants {
		p.Commit()
	}
}

func (m *Machine) rollback() {
	s, st := &m.savepoint, m.state
	for _, db := range s.included {
		db.Rollback()
	}
	if s.databases != nil {
		copy(st.Databases, s.databases)
		m.reportAdded()
	}
	if st.Ownership != s.ownership {
		st.SetOwnership(s.ownership)
	}
	if s.replication.On() {
		st.Replication = s.replication
	}
	st.Shared = s.shared
	st.Expired = s.expired
	st.LastTime = s.lastTime
	st.ScriptTime = s.scriptTime
	m.counters.changes.Store(s.changes)
	m.entry.ScriptWrote = false
	for _, key := range st.Blocked.Ready.Take()[:s.ready] {
		st.Blocked.Ready.Add(key)
	}
	for _, p := range s.participants {
		p.Rollback()
	}
	m.writeHooks.update()
}

// includeFor prepares the open savepoint for the command in ctx.
func (m *Machine) includeFor(ctx *Context) {
	if ctx.Spec.Is(command.Internal) || ctx.Spec.Script != 0 { // it only runs other commands
		return
	}
	if !ctx.Spec.Spread.NamesDatabases && !ctx.Spec.Is(command.WholeDatabase) {
		m.include(ctx.DB)
		return
	}
	for _, db := range m.state.Databases {
		m.include(db)
	}
}

// include opens the savepoint of a database. It skips one that a flush has created, because a rollback simply drops that.
func (m *Machine) include(db *keyspace.Database) {
	s := &m.savepoint
	switch {
	case db.Memory().InSavepoint():
		db.Memory().Expect(1)
	case s.databases == nil || slices.Contains(s.databases, db):
		db.BeginSavepoint(s.journalLimit)
		s.included = append(s.included, db)
	}
}

// replacingDatabases must be called before databases are flushed or swapped.
func (m *Machine) replacingDatabases() {
	if s := &m.savepoint; s.open && s.databases == nil {
		s.databases = slices.Clone(m.state.Databases)
	}
}
