package scripting

import (
	"math"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/dialect"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/lua"
)

// runScript runs a script and answers with its result. Its first numkeys arguments are keys.
func runScript(ctx *machine.Context, s *lua.Script, readOnly bool, numkeys int) {
	runLua(ctx, false, readOnly, s.Flags, numkeys, func(e *lua.Engine, c lua.Call) lua.Outcome {
		return e.Run(s, c, ctx.Out)
	})
}

// runLua runs a script or, if function is set, a function of a library. It calls do to start it.
func runLua(ctx *machine.Context, function, readOnly bool, flags lua.Flags, numkeys int, do func(*lua.Engine, lua.Call) lua.Outcome) {
	shortage := shortageFor(ctx, flags)
	if shortage != headroom.NoShortage && flags.Declared && !flags.NoWrites {
		ctx.OverLimit(shortage.Refusal(&ctx.Machine.Entry().Growth))
		return
	}
	ctx.UseMemory(int64(logitem.Size(ctx.Args))) // the arguments become Lua strings
	ctx.Reads = false                            // see Host.trackRead

	s := Of(ctx.Machine)
	h := s.hosts.Get().(*Host)
	defer h.release()
	h.ctx = ctx
	h.db = ctx.DBNumber
	h.readOnly = readOnly || flags.NoWrites
	h.shortage = shortage
	if ctx.Writing && s.hooks.Began != nil {
		s.hooks.Began(function, ctx.Args)
		defer s.hooks.Ended()
	}
	engine := s.engines.Get().(*lua.Engine)
	defer s.engines.Put(engine)

	limits := scriptLimits(ctx)
	if room := scriptRoom(ctx); room < limits.Memory {
		h.room = room
		limits.Memory = room
	}
	keys := ctx.Args[3 : 3+numkeys]
	args := ctx.Args[3+numkeys:]
	if s.hooks.Unshardable != nil && !ctx.State.Guarded && machine.IsReportedHere(ctx.Out) {
		h.obstacles = obstacles{wanted: true, db: h.db, declared: keys}
	}
	hasSavepoint := ctx.Writing && ctx.Machine.BeginSavepoint()
	outcome := do(engine, lua.Call{Keys: keys, Args: args, Host: h, Limits: limits, Seed: ctx.Random.Uint64(), ReuseArgs: true})
	h.inner.End()
	if ctx.Writing && ctx.Machine.InSavepoint() {
		outcome = h.noteLimit(engine, outcome)
	}
	if hasSavepoint {
		h.endSavepoint()
	}
	if ctx.Bounded() {
		ctx.Budget -= engine.StepsUsed() // may be a little more than was left
	}
	ctx.Abandoned = outcome == lua.Abandoned && !h.inner.Again
	ctx.Again = h.inner.Again
	if h.obstacles.wanted && !ctx.Abandoned && !ctx.Again {
		h.obstacles.report(s.hooks.Unshardable)
	}
}

// shortageFor returns the leader's shortage of memory or disk space, if it applies to a script with these flags. If the leader is short of
// memory, a script that declares its flags runs only with no-writes or allow-oom. If it is short of disk space, the script runs only with
// no-writes.
func shortageFor(ctx *machine.Context, flags lua.Flags) headroom.Shortage {
	if !ctx.Writing {
		return headroom.NoShortage
	}
	shortage := ctx.Machine.Entry().Shortage
	outOfSpace := shortage == headroom.OutOfSpace && ctx.CountsAllWork()
	if flags.AllowOOM && !outOfSpace {
		return headroom.NoShortage
	}
	return shortage
}

// scriptLimits returns the limits of a script. As in Redis, a script that only reads may run until it is killed, because only
// this node waits for it.
func scriptLimits(ctx *machine.Context) lua.Limits {
	p := &ctx.State.Settings
	l := scriptRules(ctx)
	l.Steps, l.Memory = p.LuaSteps, p.LuaMemory
	l.Stateless = ctx.State.Level >= call.LevelDefaults && !ctx.State.Foreign
	if ctx.State.Foreign && ctx.HasRedis8() { // only Redis 6 and older replicate scripts, and like 7.0 they print numbers with 17 digits
		l.Edition = lua.EditionOf(dialect.Redis70)
	}
	switch {
	case !ctx.Writing:
		l.Steps = 1 << 62
	case ctx.Bounded():
		l.Steps = max(0, min(l.Steps, ctx.Budget))
		l.Spent = p.LuaSteps - l.Steps
	}
	return l
}

// scriptRules returns limits whose fields are set according to the feature level, except for Steps and Memory.
func scriptRules(ctx *machine.Context) lua.Limits {
	return lua.Limits{CountAll: ctx.Bounded(), CountRest: ctx.CountsAllWork(), Portable: ctx.State.Level >= call.LevelAllWork,
		Lenient: ctx.State.Level >= call.LevelMigration, Large: ctx.State.Level >= call.LevelSizes, Edition: edition(ctx.State)}
}

// edition returns the lua.Edition in force.
func edition(st *state.State) lua.Edition {
	if st.Level < call.LevelRedis8 {
		return 0
	}
	return lua.EditionOf(st.Settings.Data.Version)
}

// scriptRoom returns how many bytes of memory the leader's limit leaves for a script. That is half of the remaining room, because the
// script may also store the same amount in keys. A script always gets a minimum, so that it can still delete keys when memory is full.
// For a script that runs as a read, this node's own room takes the place of the leader's limit.
func scriptRoom(ctx *machine.Context) int64 {
	const minRoom = 8 << 20 // bytes
	if !ctx.Writing {
		return max(ctx.Machine.LocalRoom()/2, minRoom)
	}
	room := ctx.Machine.Entry().Growth.Room(ctx.State)
	if room == headroom.UnlimitedRoom {
		return math.MaxInt64
	}
	return max(room/2, minRoom)
}

// scriptLog returns this node's log, or nil if the script's messages belong in another node's log.
func scriptLog(ctx *machine.Context) func(level int, text string) {
	if !machine.IsReportedHere(ctx.Out) {
		return nil
	}
	return Of(ctx.Machine).hooks.Log
}
