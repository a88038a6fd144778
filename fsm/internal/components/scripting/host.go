package scripting

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/lua"
)

// A Host connects a running script to the machine. It implements lua.Host.
type Host struct {
	scripting *Scripting
	inner     *machine.Context // of the commands that the script calls, one after another

	ctx    *machine.Context // of the command that runs the script
	db     int              // the selected database
	answer lua.CommandReply // receives the reply of the command that the script is calling

	readOnly  bool              // the script must not write
	shortage  headroom.Shortage // what the leader is short of; if set, the first write must not be a DenyOOM command
	wrote     bool              // the script has called a command that writes
	askedNode bool              // the script has called a command about the node, which only Redis' scripts can run
	room      int64             // bytes that the leader's limit leaves for the script, if that is less than lua-max-memory; otherwise 0
	lateness  machine.Lateness  // of a script that only reads

	time      int64 // what TIME returns, in µs since the epoch; 0 until the script has asked
	lacksTime bool  // the script has called TIME, but must get its time from the log

	obstacles obstacles
}

// release returns h to the pool. It resets h and its inner context first, so that no script depends on an earlier one.
func (h *Host) release() {
	h.inner.Reset()
	*h = Host{scripting: h.scripting, inner: h.inner}
	h.scripting.hosts.Put(h)
}

// Call executes a command for the script, after the same checks as Redis, in the same order. It returns false if the script must stop and
// run again, either as an item, because it needs to write or to delete an expired key, or with a time or a larger budget. It also
// returns false if the command has exceeded a limit, so that the script cannot catch the error.
func (h *Host) Call(args [][]byte, out lua.CommandReply) bool {
	args = h.realNames(args)
	spec, problem := h.find(args)
	if problem == "" {
		problem = h.denied(spec, args, out)
		if h.inner.Again {
			return false
		}
	}
	if problem == "" {
		problem = h.refusal(spec, args)
	}
	if problem != "" {
		out.Error(problem)
		h.reportCall(spec, h.db, args, true, problem)
		return !h.isDoomed()
	}
	if call.MayChange(spec) {
		if !h.ctx.Writing {
			return false
		}
		h.wrote = true
		h.ctx.Machine.Entry().ScriptWrote = true
	}
	h.answer = out
	db := h.db // SELECT changes it
	h.execute(spec, args, out)
	mustExpire := h.inner.Result.Unfinished && !h.ctx.Parameters.ActiveExpire && h.ctx.HasRedis8() // nothing else deletes the key
	if h.inner.Again || h.lacksTime || (mustExpire && !h.readOnly) {
		return false // the script runs again, with a larger budget or as an item
	}
	if h.obstacles.wanted {
		h.obstacles.note(spec, db, h.db, args)
	}
	h.reportCall(spec, db, args, false, out.Failed())
	return !h.isDoomed()
}

// realNames maps the command name in args back to its original name if rename-command has changed it. A script from another server's stream
// or AOF has run there already, so it may also use the original names of commands that are renamed here.
func (h *Host) realNames(args [][]byte) [][]byte {
	if real := h.ctx.State.Settings.Renames.Translate(args); real != nil || !h.ctx.State.Foreign {
		return real
	}
	return args
}

// find looks up a command. If the script must not call it, problem is the error.
func (h *Host) find(args [][]byte) (spec *command.Spec, problem string) {
	spec, found := h.ctx.Machine.Callable().Lookup(args)
	switch {
	case found == command.MissingSub && h.ctx.State.Introduced(spec):
		return spec, errScriptArity
	case found != command.Found || spec.Is(command.Internal) || !h.ctx.State.Introduced(spec):
		return nil, errScriptUnknown
	case !spec.AcceptsAt(h.ctx.State.Level, len(args)):
		return spec, errScriptArity
	case h.forbids(spec):
		return spec, call.ErrScriptForbidden
	}
	return spec, ""
}

// forbids reports whether the flag NoScript keeps the script from calling a command.
func (h *Host) forbids(spec *command.Spec) bool {
	if !spec.Is(command.NoScript) || (h.ctx.Dialect().Scripts.CallsBlocking && onlyWaits(spec)) {
		return false
	}
	return h.ctx.State.Settings.Int(ParamAllowScripts) != 1 || spec.Group == "scripting"
}

// onlyWaits reports whether a command has the flag NoScript only because it can wait, for keys or for replicas.
func onlyWaits(spec *command.Spec) bool {
	return spec.Is(command.Blocking) || (spec.InScript != nil && !spec.Is(command.Admin))
}

// refusal returns the error for a command that the user may run, but not in this script or not now. Otherwise it returns an empty string.
func (h *Host) refusal(spec *command.Spec, args [][]byte) string {
	st := h.ctx.State
	if call.MayChange(spec) && h.readOnly {
		return errReadOnlyScript
	}
	if problem := st.Refuses(spec); problem != "" {
		return problem
	}
	if st.MayRefuse() {
		if problem := h.nonLocal(spec, args); problem != "" {
			return h.overLimit(problem)
		}
	}
	if !h.ctx.Writing || !spec.Is(command.DenyOOM) {
		return ""
	}
	growth := &h.ctx.Machine.Entry().Growth
	if h.shortage == headroom.OutOfSpace && !h.wrote {
		return h.overLimit(h.shortage.Refusal(growth))
	}
	if h.shortage != headroom.NoShortage && !h.wrote { // as in Redis
		return h.shortage.Refusal(growth)
	}
	allowed := growth.AllowsCall(st, args)
	if !allowed {
		return h.overLimit(growth.Refusal())
	}
	h.ctx.Machine.CountCall(spec, args)
	return ""
}

// nonLocal returns the error for a command that the script must not call because of its slots, or an empty string.
func (h *Host) nonLocal(spec *command.Spec, args [][]byte) string {
	st := h.ctx.State
	seesOneShard := h.ctx.Partial && !st.Ownership.Owned.IsEmpty()
	if machine.UsesAllKeys(spec, h.db) && !st.HasAllKeys() && !seesOneShard {
		return errScriptAllKeys
	}
	f := machine.Footprint{State: st, Writing: h.ctx.Writing, Scripted: true, Partial: true, Unheld: h.ctx.Unheld}
	f.AddCommand(spec, h.db, args)
	switch {
	case !f.Refused:
		return ""
	case f.Flushes:
		return machine.ErrSlotRefused
	}
	return errScriptNonLocal
}

// execute runs a command that has passed the checks.
func (h *Host) execute(spec *command.Spec, args [][]byte, out lua.CommandReply) {
	ctx := h.inner
	ctx.BeginNested(h.ctx, spec, h.db, args, out)
	budget := h.callWork(out)
	ctx.Budget = budget
	if do, ok := spec.Handler.(call.Handler); ok {
		ctx.Run(do, 0)
	} else if do, ok := spec.InScript.(func(*Host, *machine.Context)); ok {
		do(h, ctx)
	} else {
		out.Error(call.ErrScriptForbidden)
	}
	if out.Failed() == call.ErrScriptForbidden && !spec.Is(command.NoScript) {
		h.askedNode = true
	}
	ctx.Finish()
	if h.ctx.Bounded() {
		out.Work(budget - ctx.Budget)
	}
	if spec.IsRead() && !ctx.Again {
		h.trackRead(spec, args)
	}
	h.ctx.Result.Changes += ctx.Result.Changes
	h.ctx.Result.Hits += ctx.Result.Hits
	h.ctx.Result.Misses += ctx.Result.Misses
	ctx.Result.Hits = 0
	ctx.Result.Misses = 0
}

// callWork returns the limit for a command that a script calls: the instructions that the script has left.
func (h *Host) callWork(out lua.CommandReply) int64 {
	if h.ctx.State.Level >= call.LevelBoundedWork {
		return min(h.ctx.Budget, out.Left())
	}
	return h.ctx.Budget
}

// trackRead reports a read of the script, for client-side caching. Depending on redis-version, either the keys of this read are tracked
// immediately, or the script's declared keys are tracked when the script ends.
func (h *Host) trackRead(spec *command.Spec, args [][]byte) {
	switch ctx := h.ctx; {
	case !ctx.Dialect().Scripts.TracksCalls:
		ctx.Reads = true
	case !ctx.Writing:
		ctx.ScriptRead(spec, args)
	case ctx.Tracked:
		ctx.Machine.KeysRead(spec, args)
	}
}

// reportCall calls the hooks ScriptHooks.Executed and ScriptHooks.Called for a command that the script has called.
func (h *Host) reportCall(spec *command.Spec, db int, args [][]byte, rejected bool, failed string) {
	executed := h.scripting.hooks.Executed
	if h.ctx.Writing && h.scripting.hooks.ExecutedInEntry != nil {
		executed = h.scripting.hooks.ExecutedInEntry
	}
	if executed != nil && !rejected {
		executed(spec, db, args)
	}
	if hook := h.scripting.hooks.Called; hook != nil && machine.IsReportedHere(h.ctx.Out) {
		hook(spec, rejected, failed)
	}
}

// ErrorRepeated is called when the script answers with the error of a command that it has called.
func (h *Host) ErrorRepeated(text string) {
	if hook := h.scripting.hooks.Repeated; hook != nil && machine.IsReportedHere(h.ctx.Out) {
		hook(text)
	}
}

// Log writes a line to this node's log, if it belongs there.
func (h *Host) Log(level int, text string) {
	if log := scriptLog(h.ctx); log != nil {
		log(level, text)
	}
}

// Interrupted reports whether the script must stop. It is false for a script in an entry.
func (h *Host) Interrupted() bool {
	if h.ctx.Interrupted != nil && h.ctx.Interrupted() {
		return true
	}
	return h.ctx.Overdue(&h.lateness)
}

// Reason returns the error for a script that was stopped. It is empty if SCRIPT KILL has stopped the script.
func (h *Host) Reason() string { return h.ctx.OverdueReason(&h.lateness) }

// MemoryError returns the error for a script that has run out of memory. It is empty if the limit was lua-max-memory.
func (h *Host) MemoryError() string {
	if h.room == 0 {
		return ""
	}
	return fmt.Sprintf("%s Reason: the script needs too much memory, and the nodes have room for %d bytes", headroom.ErrOOM, h.room)
}
