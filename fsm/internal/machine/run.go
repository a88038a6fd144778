package machine

import (
	"cmp"
	"fmt"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// Apply runs an item as part of the current entry, within ctx.Budget. completed is false if the item is refused, or if its handler was
// stopped. Apply panics if this version cannot run the item.
func (ctx *Context) Apply(item []byte, seed uint64, out reply.Sink) (completed bool) {
	m := ctx.Machine
	decoded := decodedItem{bytes: item}
	var err error
	decoded.spec, decoded.args, err = m.catalog.decode(m.Settings().Databases, item, ctx.Args[:0], &decoded.header)
	if err != nil {
		panic(fmt.Sprintf("fsm: entry %d: %v", m.state.Index, err))
	}
	if following := decoded.header.Following; following > 0 && ctx == m.entry.writer {
		m.entry.pipeline.left = following
	}
	if decoded.header.Ticket.IsSet() {
		return ctx.applyTicketed(&decoded, seed, out)
	}
	return ctx.applyDecoded(&decoded, seed, out)
}

// A decodedItem is an item, with the results of Machine.ReadItem.
type decodedItem struct {
	bytes  []byte
	spec   *command.Spec
	args   [][]byte
	header logitem.Header
}

func (ctx *Context) applyDecoded(decoded *decodedItem, seed uint64, out reply.Sink) (completed bool) {
	m := ctx.Machine
	e := &m.entry
	item, spec, args, h := decoded.bytes, decoded.spec, decoded.args, &decoded.header
	// A blocked command that is resumed is not checked again: freezing its slot would have completed the wait.
	guarded := (m.state.MayRefuse() || e.refusals.any) && ctx.Waiting.Ready == nil
	if guarded {
		refused := m.refusesItem(spec, h, args, ctx != e.writer)
		if refused {
			RefuseSlot(out)
			return false
		}
	}

	outerAuthor := e.Author
	if h.Author != nil {
		e.Author = h.Author
	}
	ctx.begin(m.state, &Call{Spec: spec, DB: h.DB, Args: args, Out: out, Partial: h.Partial, Imports: h.Imports, User: h.User}, seed)
	ctx.Writing = true
	ctx.Waiting.Item = item
	m.reportAdded()
	handler := handlerOf(m.state, spec)
	tentative := !m.savepoint.open && ctx.mustWeigh() && m.BeginSavepoint()
	if tentative {
		out.BeginTentative()
	}
	switch {
	case h.Travels && ctx == e.writer:
		completed = ctx.runTravelling(handler, len(item))
	case spec.Is(command.Internal) && ItemHooksOf(spec).Unlimited:
		completed = ctx.runUnlimited(handler, len(item))
	default:
		completed = ctx.Run(handler, len(item))
	}
	ctx.Finish()
	m.CountChanges(ctx.Result.Changes)
	if tentative {
		exceeded := m.EndSavepoint()
		if exceeded != "" {
			out.Retract()
			out.Error(exceeded)
			completed = false
		}
	}
	if h.Tracked && ctx.Reads {
		m.KeysRead(spec, args)
	}
	e.Author = outerAuthor
	return completed
}

// ApplyInner runs an item that is an argument of the item that ctx is running. Its work is charged to ctx. A blocking command may
// wait if origin is not nil. Calls must not be nested.
func (ctx *Context) ApplyInner(item []byte, seed uint64, out reply.Sink, origin *logitem.Origin) {
	inner := ctx.Machine.entry.inner
	inner.Waiting.Origin = origin
	inner.Budget = ctx.Budget
	inner.Apply(item, seed, out)
	ctx.Budget = inner.Budget
}

// handlerOf returns the handler of a command, or a handler that refuses the command if it must not run while the cluster replicates from
// another server.
func handlerOf(st *state.State, spec *command.Spec) call.Handler {
	if st.Refuses(spec) != "" {
		return refuseWhileFollowing
	}
	return spec.Handler.(call.Handler)
}

func refuseWhileFollowing(c *call.Context) { c.Out.Error(ContextOf(c).State.Refuses(c.Spec)) }

// Run runs the handler of the command that the context was prepared for, and lets the components forward its writes. size is the
// size of the arguments in bytes. Run returns false if the handler was stopped. Then the command was answered with an error, or Again is set.
func (ctx *Context) Run(handler call.Handler, size int) (completed bool) {
	f := &ctx.Machine.writeHooks
	if !ctx.Writing || !f.recording {
		return ctx.handle(handler, size)
	}
	active := f.active
	ctx.Result.Effects = call.Effects{}
	for _, w := range active {
		if w.BeginCommand != nil {
			w.BeginCommand(ctx)
		}
	}
	completed = ctx.handle(handler, size)
	for _, w := range active {
		if w.EndHandler != nil {
			w.EndHandler(ctx, completed)
		}
	}
	// If the command was stopped, or has changed a key without counting a change, the components send the keys' new values instead.
	send, hasReplicator := ctx.Spec.Replicate.(call.Replicator)
	replicated := hasReplicator && completed && ctx.Result.Changes > 0 && ctx.State.Sends()
	if replicated {
		send(&ctx.Context)
	}
	for _, w := range active {
		if w.EndCommand != nil {
			w.EndCommand(ctx, replicated)
		}
	}
	ctx.Result.Effects = call.Effects{}
	return completed
}

// runUnlimited is like Run, but without a work limit. The work still counts toward the entry's limit.
func (ctx *Context) runUnlimited(handler call.Handler, size int) (completed bool) {
	budget := ctx.Budget
	ctx.Budget = call.UnboundedWork
	completed = ctx.Run(handler, size)
	ctx.Budget = budget - (call.UnboundedWork - ctx.Budget)
	return completed
}

// handle runs a handler within the limits on work and memory. It has the same arguments and result as Run.
func (ctx *Context) handle(handler call.Handler, size int) (completed bool) {
	defer ctx.recoverStopped()
	ctx.Result.WorkingMemory = 0
	if ctx.caller != nil && ctx.view() != nil { // each command of a script has its own budget
		ctx.Supervise(&ctx.caller.reader)
	}
	if ctx.Writing && ctx.Machine.savepoint.open {
		ctx.Machine.includeFor(ctx)
	}
	if ctx.Writing && ctx.Spec.Is(command.Amplifies) {
		ctx.Machine.entry.Growth.Measure(ctx.State)
	}
	ctx.Spend(call.WorkCommand + call.WorkWord*int64(len(ctx.Args)) + int64(size/call.BytesPerUnit))
	if ctx.Writing {
		for _, w := range ctx.Machine.writeHooks.active {
			if w.Afford != nil {
				w.Afford(ctx)
			}
		}
	}
	if ctx.Writing && ctx.Machine.savepoint.open && ctx.mustWeigh() {
		ctx.handleWeighed(handler)
	} else {
		handler(&ctx.Context)
	}
	return true
}

// Finish updates whatever is derived from the keys that a command has changed, such as their sizes. It must be called after Run.
func (ctx *Context) Finish() {
	ctx.updateDerived()
	if ctx.Writing && (len(ctx.DB.Removed()) > 0 || ctx.Spec.Spread.NamesDatabases) {
		ctx.Machine.announceRemoved()
	}
}

func (ctx *Context) updateDerived() {
	ctx.UpdateSizes()
	if !ctx.Writing {
		return
	}
	for _, w := range ctx.Machine.writeHooks.active {
		if w.Finish != nil {
			w.Finish(ctx)
		}
	}
}

// runCheck runs a checker. If the checker exceeds the work limit, the command is refused. If this node lacks the memory for the check, the
// command passes: its handler repeats the check within the leader's limit.
func (ctx *Context) runCheck(check call.Checker) (problem string) {
	ctx.Result.WorkingMemory = 0
	ctx.reader.memory = ctx.Machine.NewReservation()
	defer ctx.reader.memory.Release()
	defer func() {
		why := ctx.Stopped
		if why == call.NotStopped {
			return
		}
		ctx.Stopped = call.NotStopped
		_ = recover()
		if why != call.NoRoom {
			problem = ctx.overBudget()
		}
	}()
	return check(&ctx.Context)
}

// recoverStopped recovers from the panic that stops a handler (call.Meter), but from no other panic. It must be deferred.
func (ctx *Context) recoverStopped() {
	why := ctx.Stopped
	if why == call.NotStopped {
		return
	}
	ctx.Stopped = call.NotStopped
	_ = recover()
	r := &ctx.outermost().reader
	switch {
	case why == call.NonLocal:
		ctx.OverLimit(errNonLocal)
	case why == call.NoRoom && !ctx.Writing:
		ctx.Out.Error(ErrReadMemory)
	case why == call.NoRoom:
		ctx.OverLimit(ctx.Machine.entry.Growth.Refusal())
	case why == call.OverBudget && !ctx.Retries:
		ctx.OverLimit(ctx.overBudget())
	case why == call.Unwanted && !r.unloaded:
		ctx.Out.Error(cmp.Or(r.failure, errReadStopped))
	default:
		ctx.Again = true
	}
}

// overBudget returns the error for a handler that Spend has stopped.
func (ctx *Context) overBudget() string {
	if v := ctx.view(); v != nil {
		return ctx.State.TooMuchWork(v.work, ctx.Lacking)
	}
	if ctx.Scripted && ctx.Writing {
		return ctx.State.TooMuchWork(ctx.State.Settings.LuaSteps, ctx.Lacking)
	}
	return ctx.State.TooMuchWork(ctx.State.ReadWork(), ctx.Lacking)
}

// Bounded reports whether the command's work is limited. At feature level 0 the work of entries is not, because nodes of an
// earlier version must get the same result. Reads and checks concern only this node, so they always have a limit.
func (ctx *Context) Bounded() bool {
	return !ctx.Writing || ctx.State.Level >= call.LevelBoundedWork
}
