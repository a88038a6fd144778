package fsm

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
)

// Flush describes a FLUSHALL, FLUSHDB or SWAPDB that a machine has applied. Nodes store it as JSON, with the files that undo it.
type Flush struct {
	Command    string `json:"command"`               // with its databases, such as "FLUSHDB of database 3"
	Keys       uint64 `json:"keys"`                  // that it has deleted or swapped
	ScriptUser string `json:"script_user,omitempty"` // whose script has called the command; empty without a script
	// Part is set if the command concerns database 0 of a spread cluster, so that other groups apply it too. Slots are then those that
	// it has emptied in this group.
	Part  bool      `json:"part,omitempty"`
	Slots slots.Set `json:"slots,omitzero"`
}

// CommandFlushAll is Flush.Command for FLUSHALL.
const CommandFlushAll = "FLUSHALL"

// String describes the flush for the log.
func (f *Flush) String() string {
	if f.ScriptUser != "" {
		return fmt.Sprintf("%s (keys: %d) in a script of user %.100s", f.Command, f.Keys, f.ScriptUser)
	}
	return fmt.Sprintf("%s (keys: %d)", f.Command, f.Keys)
}

// flushNote remembers the first flush in the entry that is applied. It is not replicated.
type flushNote struct {
	sink    reply.Sink // of the item that is applied; nil between entries
	running int        // the position of the item that is applied
	item    int        // the position of the item with the flush
	flush   *Flush     // nil if there was none
}

// noteFlush records a flush, unless an earlier one in the entry has affected keys. A flush without keys counts only as a Part: it proves that
// its slots were empty.
func noteFlush(ctx *commandContext, f Flush) {
	how := ""
	if ctx.Scripted {
		f.ScriptUser, how = ctx.user, " in a script"
	} else if ctx.machine.firstRun.Out != nil {
		how = " with a token"
	}
	if sink, ok := ctx.machine.flushed.sink.(flushSink); ok && how != "" {
		sink.Flushed(f.Command+how, ctx.state.index)
	}
	if n := &ctx.machine.flushed; n.flush == nil && f.Part || f.Keys > 0 && (n.flush == nil || n.flush.Keys == 0) {
		n.item, n.flush = n.running, &f
	}
}

// LastFlush returns the first *Flush of the entry that was applied last, and the position of its item. flush is nil if there was none.
// Only the goroutine that calls Apply may call it.
func (m *Machine) LastFlush() (item int, flush fmt.Stringer) {
	if m.flushed.flush == nil {
		return 0, nil
	}
	return m.flushed.item, m.flushed.flush
}

// A flushSink is a sink that needs to know if a script or a write with a token has flushed. The reply does not show that.
type flushSink interface {
	Flushed(command string, index uint64)
}
