// Package databases has the commands on whole databases: DBSIZE, FLUSHDB, FLUSHALL and SWAPDB.
//
// It also tells the node which entries contain a flush, so that the node can keep the files needed to undo the flush.
package databases

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/slots"
)

// Component declares the component.
func Component() machine.Component {
	return machine.Component{
		Name:     "databases",
		Commands: databaseCommands,
		Attach:   func(*machine.Machine) machine.Instance { return new(Flushes) },
	}
}

// Flush describes a FLUSHALL, FLUSHDB or SWAPDB that a machine has applied. Nodes store it as JSON, with the files that undo it.
type Flush struct {
	Command    string `json:"command"`               // the command and its databases, such as "FLUSHDB of database 3"
	Keys       uint64 `json:"keys"`                  // the number of keys deleted or swapped
	ScriptUser string `json:"script_user,omitempty"` // the user whose script has called the command, if any
	// Part is set if the command concerns database 0 of a sharded cluster, so that other groups apply it too. Slots then lists the
	// slots that it has emptied in this group.
	Part  bool      `json:"part,omitempty"`
	Slots slots.Set `json:"slots,omitzero"`
}

// CommandFlushAll is the value of Flush.Command for FLUSHALL.
const CommandFlushAll = "FLUSHALL"

// String describes the flush for the log.
func (f *Flush) String() string {
	if f.ScriptUser != "" {
		return fmt.Sprintf("%s (keys: %d) in a script of user %.100s", f.Command, f.Keys, f.ScriptUser)
	}
	return fmt.Sprintf("%s (keys: %d)", f.Command, f.Keys)
}

// Flushes is the component's instance. It remembers the first flush of the latest entry (see noteFlush). This is not replicated state.
type Flushes struct {
	first *Flush // nil if there was none
	item  int    // the position of its item

	held      []func() // notes the flushes of a script or transaction once it is certain that they stay
	holdsKeys bool     // one of them has affected keys
}

// Commit implements machine.Participant.
func (fs *Flushes) Commit() {
	for _, note := range fs.held {
		note()
	}
	fs.Rollback()
}

// Rollback implements machine.Participant.
func (fs *Flushes) Rollback() {
	fs.held = nil
	fs.holdsKeys = false
}

// Of returns m's Flushes component.
func Of(m *machine.Machine) *Flushes { return machine.Find[*Flushes](m) }

// Hooks implements machine.Instance.
func (fs *Flushes) Hooks() machine.Hooks {
	return machine.Hooks{BeginEntry: func() { *fs = Flushes{} }}
}

// Last returns the first *Flush of the entry that was applied last, and the position of its item. flush is nil if there was none.
// Only the goroutine that calls Apply may call it.
func (fs *Flushes) Last() (item int, flush fmt.Stringer) {
	if fs.first == nil {
		return 0, nil
	}
	return fs.item, fs.first
}

// A flushSink is a sink that needs to be told when a script, or a write with a RAFT ONCE token, has flushed, because the reply does not
// show it.
type flushSink interface {
	Flushed(command string, index uint64)
}

// noteFlush records a flush, unless an earlier flush in the entry has affected keys. A flush that affects no keys is recorded only if it is
// the first and Flush.Part is set, because it then proves that its slots were empty.
func noteFlush(ctx *machine.Context, f Flush) {
	entry := ctx.Machine.Entry()
	_, hasToken := ctx.Out.(machine.Keeper)
	how := ""
	switch {
	case ctx.Scripted:
		f.ScriptUser = ctx.User
		how = " in a script"
	case hasToken:
		how = " with a token"
	}
	fs := Of(ctx.Machine)
	index := ctx.State.Index
	note := func() {
		if sink, ok := entry.Out.(flushSink); ok && how != "" {
			sink.Flushed(f.Command+how, index)
		}
		fs.keepIfFirst(&f, entry.Item)
	}
	if !ctx.Machine.InSavepoint() {
		note()
		return
	}
	const maxHeld = 16 // a script may flush in a loop
	ctx.Machine.Join(fs)
	isFirstWithKeys := f.Keys > 0 && !fs.holdsKeys
	if len(fs.held) < maxHeld || isFirstWithKeys {
		fs.held = append(fs.held, note)
		fs.holdsKeys = fs.holdsKeys || f.Keys > 0
	}
}

func (fs *Flushes) keepIfFirst(f *Flush, item int) {
	firstPart := f.Part && fs.first == nil
	firstWithKeys := f.Keys > 0 && (fs.first == nil || fs.first.Keys == 0)
	if firstPart || firstWithKeys {
		fs.first = f
		fs.item = item
	}
}
