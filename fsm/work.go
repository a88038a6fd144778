package fsm

import (
	"cmp"
	"fmt"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/lua"
)

// This file sets the limits of work, and runs handlers within them. fsm/internal/call/work.go says what work is.

// spendAwaited counts the work of looking at each key that blocking commands wait for, when databases are emptied or swapped.
func (ctx *commandContext) spendAwaited() {
	if ctx.CountsAll() {
		ctx.Spend(2 * call.WorkFind * int64(ctx.state.Blocked.Waits()))
	}
}

// handle runs a handler. size is the size of the command's arguments in bytes. It returns false if Spend has stopped the handler.
// Then the command was answered with an error, or again is set and it must be run again.
func (ctx *commandContext) handle(do call.Handler, size int) (ended bool) {
	defer ctx.recoverStopped()
	if v := ctx.state.view; v != nil && ctx != v.reader.ctx { // each command of a script has its own budget
		ctx.Supervise(v.reader)
	}
	if ctx.Writing && ctx.Spec.Is(command.Amplifies) {
		ctx.machine.growth.measure(ctx.state)
	}
	ctx.Spend(call.WorkCommand + call.WorkWord*int64(len(ctx.Args)) + int64(size/call.BytesPerUnit))
	if len(ctx.state.indexes.All()) > 0 {
		ctx.affordIndexing()
	}
	do(&ctx.Context)
	return true
}

// handleUnlimited is handleAndReplicate without a limit. The work counts for the entry nevertheless.
func (ctx *commandContext) handleUnlimited(do call.Handler, size int) (ended bool) {
	budget := ctx.Budget
	ctx.Budget = call.UnboundedWork
	ended = ctx.handleAndReplicate(do, size)
	ctx.Budget = budget - (call.UnboundedWork - ctx.Budget)
	return ended
}

// runCheck runs a checker. If that exceeds the limit of work, the command is refused.
func (ctx *commandContext) runCheck(check call.Checker) (problem string) {
	defer func() {
		if ctx.Stopped != call.NotStopped {
			ctx.Stopped = call.NotStopped
			_ = recover()
			problem = ctx.overBudget()
		}
	}()
	return check(&ctx.Context)
}

// recoverStopped recovers from the panic that stops a handler (call.Meter), but from no other. It must be deferred.
func (ctx *commandContext) recoverStopped() {
	why := ctx.Stopped
	if why == call.NotStopped {
		return
	}
	ctx.Stopped = call.NotStopped
	_ = recover()
	switch {
	case why == call.NonLocal:
		ctx.Out.Error(errNonLocal)
	case why == call.NoRoom && !ctx.Writing:
		ctx.Out.Error(errReadMemory)
	case why == call.NoRoom:
		ctx.Out.Error(ctx.machine.growth.text())
	case why == call.OverBudget && !ctx.retries:
		ctx.Out.Error(ctx.overBudget())
	case why == call.Unwanted && !ctx.state.view.reader.unloaded:
		ctx.Out.Error(cmp.Or(ctx.state.view.reader.failure, errReadStopped))
	default:
		ctx.again = true
	}
}

// overBudget returns the error for a handler that Spend has stopped.
func (ctx *commandContext) overBudget() string {
	if v := ctx.state.view; v != nil {
		return ctx.state.tooMuchWork(v.work, ctx.Lacking)
	}
	if ctx.Scripted && ctx.Writing {
		return ctx.state.tooMuchWork(ctx.state.parameters.luaSteps, ctx.Lacking)
	}
	return ctx.state.tooMuchWork(ctx.state.readWork(), ctx.Lacking)
}

// tooMuchWork returns the error for a command that needs lacking units more than a limit. A script can store the text, so it depends on
// the feature level.
func (st *state) tooMuchWork(limit, lacking int64) string {
	if st.Level < call.LevelSizes {
		return errTooMuchWork
	}
	return fmt.Sprintf("%s: at least %d units, and the limit is %d", errTooMuchWork, uint64(limit)+uint64(lacking), limit)
}

// itemWork returns the limit for an item of an entry.
func (st *state) itemWork() int64 {
	if st.Level < call.LevelBoundedWork {
		return call.UnboundedWork
	}
	return st.readWork()
}

// entryWork returns the limit for an entry. The items that remain when the limit is reached must wait for another entry.
func (st *state) entryWork() int64 {
	if st.Level < call.LevelAllWork {
		return st.itemWork()
	}
	if st.Level < call.LevelSizes {
		return st.itemWork() / 10
	}
	const most = 10_000_000 // about 200 ms
	return min(st.itemWork()/10, most)
}

// bounded reports whether the command's work is limited. At feature level 0 the work of entries is not, because nodes of an
// earlier version must get the same result. Reads and checks concern only this node, so they always have a limit.
func (ctx *commandContext) bounded() bool {
	return !ctx.Writing || ctx.state.Level >= call.LevelBoundedWork
}

// readWork returns the limit for a read that has no view. No other node runs it, so the feature level does not matter. Scripts
// and other commands have different parameters. The limit is the larger one.
func (st *state) readWork() int64 { return max(st.parameters.commandWork, st.parameters.luaSteps) }

// callWork returns the limit for a command that a script calls: the instructions that the script has left.
func (h *scripting) callWork(out lua.CommandReply) int64 {
	if h.ctx.state.Level >= call.LevelBoundedWork {
		return min(h.ctx.Budget, out.Left())
	}
	return h.ctx.Budget
}
