package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/dialect"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A script runs as a part of one command, such as EVAL. If this is an item of an entry, the script may read and write.
// Machine.Read runs it as a read. When such a script calls a command that writes, it is abandoned before anything has changed
// (Call.Abandoned), and the caller has to propose the whole script as an item.

// scripting connects a running script to the machine. It implements lua.Host.
type scripting struct {
	ctx    *commandContext  // of the command that runs the script
	inner  *commandContext  // of the commands that the script calls, one after another
	table  *command.Table   // the commands that the script may call
	db     int              // the selected database
	answer lua.CommandReply // receives the reply of the command that the script is calling

	// Writing.
	readOnly bool     // the script must not write
	shortage shortage // what the leader is short of: the first write must not need it
	wrote    bool     // the script has called a command that writes
	room     int64    // bytes that the leader's limit leaves for the script, if that is less than lua-max-memory; otherwise 0

	// Stopping a script that only reads; see overdue.
	waited int64 // the time at which the script first found that an entry waits for it; 0 for never
	late   bool  // the entry has waited for too long
}

// reset makes h and its inner context as new, so that no script depends on an earlier one.
func (h *scripting) reset() {
	*h.inner = commandContext{machine: h.ctx.machine, Context: call.Context{Host: h.inner.Host}}
	*h = scripting{ctx: h.ctx, inner: h.inner}
}

// runScript runs a script and answers with its result. Its first numkeys arguments are keys.
func (ctx *commandContext) runScript(s *lua.Script, readOnly bool, numkeys int) {
	ctx.runLua(false, readOnly, s.Flags, numkeys, func(e *lua.Engine, c lua.Call) lua.Outcome {
		return e.Run(s, c, ctx.Out)
	})
}

// runLua runs a script or, if function is set, a function of a library. It calls do to start it. If the leader is short of
// memory, a script that declares its flags runs only with no-writes or allow-oom. If it is short of disk space, the script runs
// only with no-writes.
func (ctx *commandContext) runLua(function, readOnly bool, flags lua.Flags, numkeys int, do func(*lua.Engine, lua.Call) lua.Outcome) {
	short := noShortage
	if ctx.Writing && (!flags.AllowOOM || ctx.machine.shortage == outOfSpace && ctx.CountsAll()) {
		short = ctx.machine.shortage
	}
	if short != noShortage && flags.Declared && !flags.NoWrites {
		ctx.Out.Error(short.text(&ctx.machine.growth))
		return
	}
	ctx.reads = false // see trackCall
	if ctx.script == nil {
		ctx.script = &scripting{ctx: ctx, inner: newContext(ctx.machine)}
	}
	h := ctx.script
	defer h.reset()
	h.table = ctx.machine.callable
	h.db = ctx.DBNumber
	h.readOnly = readOnly || flags.NoWrites
	h.shortage = short
	if hooks := ctx.machine.scripts; ctx.Writing && hooks.Began != nil {
		hooks.Began(function, ctx.Args)
		defer hooks.Ended()
	}
	engine := ctx.machine.engines.Get().(*lua.Engine)
	defer ctx.machine.engines.Put(engine)
	keys, args := ctx.Args[3:3+numkeys], ctx.Args[3+numkeys:]
	limits := ctx.scriptLimits()
	if room := scriptRoom(ctx); room < limits.Memory {
		h.room, limits.Memory = room, room
	}
	outcome := do(engine, lua.Call{Keys: keys, Args: args, Host: h, Limits: limits, Seed: ctx.Random.Uint64(), ReuseArgs: true})
	h.inner.end()
	if ctx.bounded() {
		ctx.Budget -= engine.StepsUsed() // may be a little more than was left
	}
	ctx.abandoned = outcome == lua.Abandoned && !h.inner.again
	ctx.again = h.inner.again
}

// scriptLimits returns the limits of a script. As in Redis, a script that only reads may run until it is killed, because only
// this node waits for it.
func (ctx *commandContext) scriptLimits() lua.Limits {
	p := &ctx.state.parameters
	l := ctx.scriptRules()
	l.Steps, l.Memory = p.luaSteps, p.luaMemory
	if ctx.state.Foreign && ctx.HasRedis8() { // only Redis 6 and older replicate scripts, and their numbers have 17 digits
		l.Edition = lua.EditionOf(dialect.Redis70)
	}
	switch {
	case !ctx.Writing:
		l.Steps = 1 << 62
	case ctx.bounded():
		l.Steps = max(0, min(l.Steps, ctx.Budget))
		l.Spent = p.luaSteps - l.Steps
	}
	return l
}

// scriptRules returns limits whose fields are set according to the feature level, except for Steps and Memory.
func (ctx *commandContext) scriptRules() lua.Limits {
	return lua.Limits{CountAll: ctx.bounded(), CountRest: ctx.CountsAll(), Portable: ctx.state.Level >= call.LevelAllWork,
		Lenient: ctx.state.Level >= call.LevelMigration, Large: ctx.state.Level >= call.LevelSizes, Edition: ctx.state.edition()}
}

// edition returns the lua.Edition in force.
func (st *state) edition() lua.Edition {
	if st.Level < call.LevelRedis8 {
		return 0
	}
	return lua.EditionOf(st.parameters.data.Version)
}

// Call executes a command for the script, after the same checks as Redis, in the same order. It returns false if the script must
// stop and run again: as an item, because it writes, or with a larger budget.
func (h *scripting) Call(args [][]byte, out lua.CommandReply) bool {
	args = h.realNames(args)
	spec, text := h.find(args)
	writes := text == "" && spec.Flags&(command.Write|command.MayReplicate) != 0
	if text == "" {
		text = h.denied(spec, args, out)
		if h.inner.again {
			return false
		}
	}
	if text == "" && writes && h.readOnly {
		text = errReadOnlyScript
	}
	if text == "" {
		text = h.ctx.state.refuses(spec)
	}
	if text == "" && h.ctx.state.Guarded {
		text = h.nonLocal(spec, args)
	}
	if text == "" && h.shortage != noShortage && !h.wrote && spec.Is(command.DenyOOM) {
		text = h.shortage.text(&h.ctx.machine.growth)
	}
	if g := &h.ctx.machine.growth; text == "" && h.ctx.Writing && spec.Is(command.DenyOOM) && !g.allowsCall(h.ctx.state, args) {
		text = g.text()
	}
	switch {
	case text != "":
		out.Error(text)
		h.reportCall(spec, h.db, args, true, text)
		return true
	case writes && !h.ctx.Writing:
		return false
	case writes:
		h.ctx.machine.firstRun.scriptWrote = true
	}
	h.wrote, h.answer = h.wrote || writes, out
	db := h.db // SELECT changes it
	h.execute(spec, args, out)
	mustExpire := h.inner.Result.Unfinished && !h.ctx.Parameters.ActiveExpire && h.ctx.HasRedis8() // nothing else deletes the key
	if h.inner.again || mustExpire && !h.readOnly {
		return false // the script runs again as an item
	}
	h.reportCall(spec, db, args, false, out.Failed())
	return true
}

// reportCall calls the hooks ScriptHooks.Executed and ScriptHooks.Called for a command that the script has called.
func (h *scripting) reportCall(spec *command.Spec, db int, args [][]byte, rejected bool, failed string) {
	if hook := h.ctx.machine.scripts.Executed; hook != nil && !rejected {
		hook(spec, db, args)
	}
	if hook := h.ctx.machine.scripts.Called; hook != nil && clientOf(h.ctx.Out) != reply.Discard {
		hook(spec, rejected, failed)
	}
}

// ErrorRepeated is called when the script answers with the error of a command that it has called.
func (h *scripting) ErrorRepeated(text string) {
	if hook := h.ctx.machine.scripts.Repeated; hook != nil && clientOf(h.ctx.Out) != reply.Discard {
		hook(text)
	}
}

// find looks up a command. If the script must not call it, problem is the error.
func (h *scripting) find(args [][]byte) (spec *command.Spec, problem string) {
	spec, found := h.table.Lookup(args)
	switch {
	case found == command.MissingSub && h.ctx.state.introduced(spec):
		return spec, errScriptArity
	case found != command.Found || spec.Is(command.Internal) || !h.ctx.state.introduced(spec):
		return nil, errScriptUnknown
	case !spec.AcceptsAt(h.ctx.state.Level, len(args)):
		return spec, errScriptArity
	case h.forbids(spec):
		return spec, call.ErrScriptForbidden
	}
	return spec, ""
}

// forbids reports whether the flag NoScript keeps the script from calling a command.
func (h *scripting) forbids(spec *command.Spec) bool {
	if !spec.Is(command.NoScript) || h.ctx.Dialect().Scripts.CallsBlocking && onlyWaits(spec) {
		return false
	}
	return !h.ctx.state.parameters.allowScripts || spec.Group == "scripting"
}

// onlyWaits reports whether a command has the flag NoScript only because it can wait, for keys or for replicas.
func onlyWaits(spec *command.Spec) bool {
	return spec.Is(command.Blocking) || spec.InScript != nil && !spec.Is(command.Admin)
}

// execute runs a command that has passed the checks.
func (h *scripting) execute(spec *command.Spec, args [][]byte, out lua.CommandReply) {
	ctx := h.inner
	ctx.caller = h.ctx
	ctx.begin(h.ctx.state, &Call{Spec: spec, DB: h.db, Args: args, Out: out, Imports: h.ctx.Access.Imports}, h.ctx.Random.Uint64())
	ctx.Writing = h.ctx.Writing
	ctx.Elapsed = h.ctx.Elapsed
	ctx.user = h.ctx.user
	ctx.Scripted = true
	ctx.Access.Time = h.ctx.Access.Time
	ctx.Access.NoTouch = h.ctx.Access.NoTouch
	ctx.Budget = h.callWork(out)
	ctx.retries = h.ctx.retries
	ctx.again = false
	before := ctx.Budget
	if do, ok := spec.Handler.(call.Handler); ok {
		ctx.handleAndReplicate(do, 0)
	} else if do, ok := spec.InScript.(func(*scripting, *commandContext)); ok {
		do(h, ctx)
	} else {
		out.Error(call.ErrScriptForbidden)
	}
	ctx.finish()
	if h.ctx.bounded() {
		out.Work(before - ctx.Budget)
	}
	if spec.IsRead() && !ctx.again {
		h.ctx.trackCall(spec, args)
	}
	h.ctx.Result.Changes += ctx.Result.Changes
	h.ctx.Result.Hits = h.ctx.Result.Hits + ctx.Result.Hits
	h.ctx.Result.Misses = h.ctx.Result.Misses + ctx.Result.Misses
	ctx.Result.Hits, ctx.Result.Misses = 0, 0
}

// Log writes a line to this node's log, if the script runs for a client of this node.
func (h *scripting) Log(level int, text string) {
	if log := h.ctx.scriptLog(); log != nil {
		log(level, text)
	}
}

// scriptLog returns this node's log, or nil if the script does not run for a client of this node.
func (ctx *commandContext) scriptLog() func(level int, text string) {
	if clientOf(ctx.Out) == reply.Discard {
		return nil
	}
	return ctx.machine.scripts.Log
}

// Interrupted reports whether the script must stop. It is false for a script in an entry.
func (h *scripting) Interrupted() bool {
	return h.ctx.interrupted != nil && h.ctx.interrupted() || h.overdue()
}

// ScriptHint contains what is known about a script before it runs.
type ScriptHint struct {
	Name      string // identifies the script, or the function and its library
	ReadsOnly bool   // the script declares that it does not write
	Declared  bool   // the script declares its flags
	NoCluster bool   // the script declares that it must not run in cluster mode
}

// HintScript returns the hint for a command that runs a script (command.Spec.Script).
func (m *Machine) HintScript(spec *command.Spec, args [][]byte) (h ScriptHint) {
	switch spec.Script {
	case command.BySource:
		f, _, err := lua.ParseFlags(args[1])
		h = ScriptHint{Name: lua.Digest(args[1]), ReadsOnly: err == nil && f.NoWrites, Declared: err == nil && f.Declared,
			NoCluster: err == nil && f.NoCluster}
	case command.ByDigest:
		m.mu.RLock()
		defer m.mu.RUnlock()
		h.Name = string(args[1]) // this node may not know it yet
		if s := m.state.scripts.Find(args[1]); s != nil {
			h.ReadsOnly = s.Flags.NoWrites
			h.Declared = s.Flags.Declared
			h.NoCluster = s.Flags.NoCluster
		}
	case command.ByFunction:
		h = ScriptHint{Name: string(args[1]), Declared: true}
		if f, ok := m.functions.Load().Find(args[1]); ok {
			h.Name = f.Library.SHA + " " + f.Name
			h.ReadsOnly = f.Flags.NoWrites
			h.NoCluster = f.Flags.NoCluster
		}
	}
	h.ReadsOnly = h.ReadsOnly || spec.IsRead()
	return h
}
