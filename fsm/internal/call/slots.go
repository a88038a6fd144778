package call

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// SlotHooks say how a command without keys depends on slots (command.Spec.Hooks).
type SlotHooks struct {
	// Slot returns the slot of database 0 at which the command starts reading, such as the slot of a SCAN cursor, or command.NoSlot. If a
	// script runs the command, the group does not have to own that slot.
	Slot func(args [][]byte) int
	// AllKeys reports whether the command uses all keys of database 0 when it runs in the database db.
	AllKeys func(db int) bool
}

// SlotHooksOf returns the SlotHooks of a command. Most commands have none, and get the zero value.
func SlotHooksOf(spec *command.Spec) SlotHooks {
	if h, ok := spec.Hooks.(*IndexHooks); ok {
		return h.SlotHooks
	}
	h, _ := spec.Hooks.(SlotHooks)
	return h
}

// InDatabase0 is the SlotHooks.AllKeys hook for commands that use every key in the selected database.
func InDatabase0(db int) bool { return db == 0 }

// requireSlot stops the handler unless it may read a key or, if write is set, change it. ref is a result of db.Find.
// A paused slot can be read but not written. A hidden slot is paused, and cannot be read either.
func (ctx *Context) requireSlot(db *keyspace.Database, ref keyspace.Ref, write bool) {
	if db.Paused(ref) && (write || db.Hidden(ref)) {
		ctx.stop(NonLocal)
	}
}

// MayChange reports whether Redis may propagate the command to replicas.
func MayChange(spec *command.Spec) bool { return spec.Flags&(command.Write|command.MayReplicate) != 0 }
