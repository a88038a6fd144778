package machine

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/lua"
)

// A script that only reads may run for any length of time. The methods in this file let it do so without holding up entries.

// Overdue is called from time to time while a script runs. If the script only reads, Overdue moves it to a view so that waiting
// entries can proceed. It reports whether the script must stop, which is the case if:
//
//   - Too much time has passed since the script first noticed a new entry. The limit is the time for lua-max-steps instructions, but at
//     least one second. Otherwise an endless script would keep old data in memory, and keep the node busy.
//   - It has lost its place among the large reads.
//   - The machine has been unloaded.
//
// Overdue may use the node's clock, because it is always false for a script that is part of an entry.
func (ctx *Context) Overdue(l *Lateness) bool {
	if ctx.Writing {
		return false
	}
	m := ctx.Machine
	r := &ctx.reader
	r.passTurn()
	if r.failure != "" || r.endsForUnload() {
		return true
	}
	if m.timing.now == nil {
		return false
	}
	if l.since == 0 && m.entryWaits.Load() == 0 && m.Clock() == ctx.Now {
		return false // no entry has arrived since the script began
	}
	now := m.timing.now()
	if l.since == 0 {
		l.since = now
	}
	if now-l.since > scriptPatience {
		r.unlock()
	}
	const second = 1_000_000_000 // ns
	l.late = (now-l.since)/second >= max(1, ctx.State.Settings.LuaSteps/lua.StepsPerSecond)
	return l.late
}

// Lateness is what Overdue remembers about one script. It begins as the zero value.
type Lateness struct {
	since int64 // the time at which the script first noticed a new entry, in ns; 0 if it has not
	late  bool  // the script has run for too long after that time
}

// OverdueReason returns the error for a script that Overdue has stopped, or an empty string if it has not.
func (ctx *Context) OverdueReason(l *Lateness) string {
	if l.late {
		return errScriptLate
	}
	return ctx.reader.failure
}

// ScriptRead calls Call.ScriptRead for a command of a script that only reads.
func (ctx *Context) ScriptRead(spec *command.Spec, args [][]byte) {
	r := &ctx.reader
	if len(r.pending) > 0 && r.pending[0].ScriptRead != nil {
		r.pending[0].ScriptRead(spec, args, r.view != nil)
	}
}
