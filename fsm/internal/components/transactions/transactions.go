// Package transactions implements MULTI, EXEC and WATCH.
//
// A transaction is one item, so nothing can happen between its commands. Watching takes two steps, because the watching client is known
// only to its own node, but all nodes must make the same decision:
//
//  1. The client's node tracks the watched keys itself (watch.Watchers), up to the index at which it proposes the transaction
//     ([Transactions.Vouch]).
//  2. The item carries the keys and that index. All nodes compare them with the latest changes of keys, which are replicated state
//     (watch.Changes).
package transactions

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/watch"
	"github.com/redraftdb/redraft/snapshot"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

const fieldRecent = "redraft-recent"

// watchesPerEntry is the maximum number of watched keys that an entry compares when databases are emptied or swapped.
const watchesPerEntry = 5_000_000

// Component declares the component.
func Component() machine.Component {
	return machine.Component{
		Name:     "transactions",
		Commands: commands,
		Section: state.Section{
			New:    func(*state.State) any { return new(watch.Changes) },
			Fields: []state.Field{{Name: fieldRecent, Load: func(st *state.State, value []byte) error { return recentOf(st).Read(value) }}},
			Freeze: freeze,
		},
		Attach: func(m *machine.Machine) machine.Instance { return &Transactions{machine: m} },
	}
}

func recentOf(st *state.State) *watch.Changes { return state.Of[watch.Changes](st) }

// ForgetChanges empties the list of the latest changes. It is for the initial state of a new cluster, where no client can be watching a key
// yet.
func ForgetChanges(st *state.State) { *recentOf(st) = watch.Changes{} }

func freeze(st *state.State) state.Frozen {
	recent := recentOf(st).Clone()
	return state.Frozen{Save: func(out *snapshot.Writer) { out.Aux(fieldRecent, recent.Append(nil)) }}
}

// Transactions is the component's instance.
type Transactions struct {
	machine  *machine.Machine
	watchers watch.Watchers // the clients of this node that watch keys

	tentative *watch.Changes // those of the state, while it takes part in a savepoint
}

// Of returns m's Transactions component.
func Of(m *machine.Machine) *Transactions { return machine.Find[*Transactions](m) }

// Hooks implements machine.Instance.
func (t *Transactions) Hooks() machine.Hooks {
	return machine.Hooks{
		BeginEntry:       func() { t.watchers.Budget = watchesPerEntry },
		DatabasesChanged: t.databasesChanged,
		Replacing:        t.replacing,
		Replaced:         t.replaced,
		Writes: &machine.WriteHooks{
			KeyChanged:     t.keyChanged,
			ChangeRepeated: func(n int) { recentOf(t.machine.State()).Repeat(n) },
		},
	}
}

// changing must be called before a change is recorded, so that a rollback can take it back.
func (t *Transactions) changing() {
	joined := t.machine.Join(t)
	if joined {
		t.tentative = recentOf(t.machine.State())
		t.tentative.BeginTentative()
		t.watchers.BeginTentative()
	}
}

// Commit implements machine.Participant.
func (t *Transactions) Commit() {
	t.tentative.Commit()
	t.tentative = nil
	t.watchers.Commit()
}

// Rollback implements machine.Participant.
func (t *Transactions) Rollback() {
	t.tentative.Rollback()
	t.tentative = nil
	t.watchers.Rollback()
}

func (t *Transactions) keyChanged(c machine.KeyChange) {
	t.changing()
	st := t.machine.State()
	switch c.How {
	case call.Written, call.FieldsExpired:
		recentOf(st).KeyChanged(st.Index, st.Seed, c.DB, c.Key)
		if t.watchers.Any() {
			t.watchers.KeyChanged(watch.Key{DB: c.DB, Name: bigcopy.String(c.Key)})
		}
	case call.Expired:
		recentOf(st).KeyExpired(st.Index, st.Seed, c.DB, c.Key)
		if t.watchers.Any() {
			t.watchers.KeyExpired(watch.Key{DB: c.DB, Name: bigcopy.String(c.Key)})
		}
	}
}

func (t *Transactions) databasesChanged(c machine.DatabaseChange) {
	t.changing()
	st := t.machine.State()
	recent := recentOf(st)
	switch c.Kind {
	case machine.Flushing:
		nothing := func(int, []byte) (exists, expired bool) { return false, false }
		t.watchers.DatabaseReplaced(c.DB, keysOf(st).lookup, nothing)
		recent.DatabaseFlushed(st.Index, c.DB)
	case machine.Swapped:
		// Each database now has what the other had before.
		t.watchers.DatabaseReplaced(c.DB, keysOf(st).in(c.Other), keysOf(st).in(c.DB))
		t.watchers.DatabaseReplaced(c.Other, keysOf(st).in(c.DB), keysOf(st).in(c.Other))
		recent.DatabaseSwapped(st.Index, c.DB)
		recent.DatabaseSwapped(st.Index, c.Other)
	case machine.SlotsLost:
		t.markForeignWatchers()
	case machine.SlotsGained:
		if st.Ownership.LastAttempt > 0 {
			// This group may have owned the slots before, and their keys may have changed in another group since. A transaction that
			// watched such keys here must fail, so record a change of the whole database.
			recent.DatabaseSwapped(st.Index, 0)
		}
	}
}

// replacing marks the watchers of keys that have changed, or may have changed, between the machine's state and the next one.
func (t *Transactions) replacing(next *state.State) {
	old := t.machine.State()
	t.watchers.StateReplaced(func(w *watch.Watcher) bool {
		watched, ok := readWatched(next, w.AppendKeys(nil, old.Index, keysOf(old).lookup))
		return ok && watched.Unchanged(recentOf(next), keysOf(next).lookup)
	})
}

func (t *Transactions) replaced() {
	if t.machine.State().Guarded {
		t.markForeignWatchers()
	}
}

// markForeignWatchers marks the watchers of keys that the machine does not own, because it would not see their changes.
func (t *Transactions) markForeignWatchers() {
	st := t.machine.State()
	t.watchers.MarkIf(func(key watch.Key) bool { return !st.Serves(key.DB, []byte(key.Name), false) })
}
