// Package counters is an example of a component. It counts the writes to chosen keys for a limited time. Only tests use it.
//
//	COUNTER.START key    begins to count; the counter expires after counter-ttl seconds
//	COUNTER.GET key      returns the count
//
// The counters are replicated state, but they are not keys. So the component stores them in snapshots and expires them itself (store.go).
// If the key's slot moves to another group, the counter stays behind until it expires.
package counters

import (
	"math"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/parameter"
)

const (
	// level is the feature level that introduces the commands and the parameter. Below it there are no counters, so entries and snapshots
	// stay as nodes of an earlier version expect them.
	level = call.LevelProduction

	paramTTL     = "counter-ttl"
	fieldCounter = "redraft-counter" // once for each counter
)

// Component declares the component.
func Component() machine.Component {
	return machine.Component{
		Name:       "counters",
		Commands:   commands,
		Parameters: parameters,
		Section: state.Section{
			New:    func(*state.State) any { return new(store) },
			Fields: []state.Field{{Name: fieldCounter, Load: load}},
			Freeze: freeze,
			Bytes:  func(st *state.State) int64 { return storeOf(st).bytes },
		},
		Attach: func(m *machine.Machine) machine.Instance { return &instance{machine: m} },
	}
}

func parameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: paramTTL, Kind: parameter.Int, Default: "60", Min: 1, Max: math.MaxInt32, Level: level,
			Help: "seconds after which a new counter expires"},
	}
}

// An instance is the component as part of one machine. It keeps no pointer to the store, because restoring a snapshot replaces the store.
type instance struct {
	machine *machine.Machine
}

// Hooks implements machine.Instance.
func (in *instance) Hooks() machine.Hooks {
	return machine.Hooks{
		Due:    func() int64 { return in.store().nextExpiry() },
		Expire: func() { in.store().expire(in.machine.State().Clock) },
		Fork:   func(fork *state.State, _ []machine.Call) { *storeOf(fork) = in.store().clone() }, // COUNTER.GET may run on a view
		Writes: &machine.WriteHooks{
			Idle:       func() bool { return len(in.store().counters) == 0 },
			KeyChanged: in.keyChanged,
		},
	}
}

func (in *instance) store() *store { return storeOf(in.machine.State()) }

func (in *instance) keyChanged(change machine.KeyChange) {
	if change.How != call.Written {
		return
	}
	if c := in.store().find(change.DB, change.Key); c != nil {
		c.writes++
	}
}
