// Package tokens implements RAFT ONCE: a write with a token is applied at most once, however often a client retries it.
//
// The client's node wraps the write in an item with a [Token]. The first such item runs the write, and stores its reply under the token.
// Retries get that reply. Tokens expire after once-keep-seconds. A token belongs to the slot of the write's first key, and moves with it.
//
// Package once has the store and its format.
package tokens

import (
	"math"
	"slices"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/once"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/snapshot"
)

const (
	paramKeep   = "once-keep-seconds"
	fieldTokens = "redraft-tokens"

	// slack is the time in ms for which an expired token may stay in memory. It limits the log entries that
	// exist only to expire tokens to about one per second.
	slack = 1000
)

// Component declares the component.
func Component() machine.Component {
	return machine.Component{
		Name:       "tokens",
		Commands:   commands,
		Parameters: parameters,
		Section: state.Section{
			New:       func(st *state.State) any { return new(once.New(st.Seed)) },
			Cleared:   func(st *state.State) { *storeOf(st) = once.New(st.Seed) },
			Fields:    []state.Field{{Name: fieldTokens, Load: func(st *state.State, value []byte) error { return Load(st, value, nil) }}},
			Freeze:    freeze,
			Bytes:     func(st *state.State) int64 { return storeOf(st).Bytes() },
			AddMemory: addMemory,
		},
		Attach: func(m *machine.Machine) machine.Instance { return &Tokens{machine: m} },
	}
}

func parameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: paramKeep, Kind: parameter.Int, Default: "300", Min: 1, Max: math.MaxInt32, Level: call.LevelOnce,
			Help: "seconds for which a RAFT ONCE token and its reply are kept"},
	}
}

func storeOf(st *state.State) *once.Store { return state.Of[once.Store](st) }

func freeze(st *state.State) state.Frozen {
	view := storeOf(st).Freeze()
	return state.Frozen{Save: func(out *snapshot.Writer) {
		view.Encode(func(records []byte) { out.Aux(fieldTokens, records) })
	}}
}

// Load adds tokens that a snapshot or an Outbox has encoded. If allowedSlots is not nil, every token must belong to one of those slots.
func Load(st *state.State, records []byte, allowedSlots *slots.Set) error {
	return storeOf(st).Load(records, allowedSlots)
}

func addMemory(st *state.State, use *keyspace.MemoryUse) {
	store := storeOf(st)
	use.Data += store.Bytes()
	use.Tokens = int64(store.Len())
	use.TokenBytes = store.Bytes()
}

// Tokens is the component's instance.
type Tokens struct {
	machine  *machine.Machine
	run      firstRun       // reused for each new token
	outboxes []*once.Outbox // one for each move of slots that this node is sending
	bytes    atomic.Int64   // see Bytes
}

// Of returns m's Tokens component.
func Of(m *machine.Machine) *Tokens { return machine.Find[*Tokens](m) }

// Hooks implements machine.Instance.
func (t *Tokens) Hooks() machine.Hooks {
	return machine.Hooks{
		BeginEntry:  t.beginEntry,
		Due:         t.due,
		Expire:      t.expire,
		Publish:     func() { t.bytes.Store(t.store().Bytes()) },
		Sweep:       func(leftover *slots.Set) { t.store().Sweep(leftover, machine.SweepPerEntry) },
		Keeps:       func(slot int) bool { return t.store().InSlot(slot) > 0 },
		PrefetchKey: prefetchKey,
	}
}

func (t *Tokens) store() *once.Store { return storeOf(t.machine.State()) }

// Bytes returns how many bytes the tokens and their replies took after the last entry. It takes no lock.
func (t *Tokens) Bytes() int64 { return t.bytes.Load() }

// OpenOutbox returns an outbox with the tokens of a set of slots. New tokens of those slots are added to it until CloseOutbox is called.
// The caller holds the write lock.
func (t *Tokens) OpenOutbox(set slots.Set) *once.Outbox {
	o := t.store().Outbox(set, expiredUpTo(t.machine.State()))
	t.outboxes = append(t.outboxes, o)
	return o
}

// CloseOutbox stops adding to an outbox. The caller holds the write lock.
func (t *Tokens) CloseOutbox(o *once.Outbox) {
	t.outboxes = slices.DeleteFunc(t.outboxes, func(other *once.Outbox) bool { return other == o })
}
