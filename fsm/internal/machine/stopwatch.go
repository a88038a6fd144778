package machine

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
)

// stopwatch measures how long commands run. It calls a clock that the server has set (Machine.Time). The results go only into this
// node's statistics, and never affect replicated state.
type stopwatch struct {
	now    func() int64 // ns since an arbitrary start; nil if nothing is measured
	lapped int64        // the time at which the last measured item ended
	stale  bool         // unmeasured work has run since then, so lapped is not the start of the next item
	event  func(name string, ns int64)
}

// Timed is implemented by sinks that need to know how long their item ran. Took is called after the answer has been written, with
// the time in ns. For a transaction it is called after each command, and at the end with the remaining time.
type Timed interface{ Took(ns int64) }

// Time sets the clock by which commands are measured. The clock function returns ns since an arbitrary start. onEvent is called under the
// machine's lock with the duration of work other than commands. The only such event is "expire-cycle", in which an entry deletes expired
// keys.
func (m *Machine) Time(clock func() int64, onEvent func(name string, ns int64)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.timing = stopwatch{now: clock, event: onEvent, stale: true}
}

// Lap tells the client how long one of several commands in an item has run; see Timed.
func (ctx *Context) Lap() { ctx.Machine.timing.lap(ClientOf(ctx.Out)) }

// start must be called before an item whose reply goes to out.
func (w *stopwatch) start(out reply.Sink) {
	if w.now == nil {
		return
	}
	if _, timed := out.(Timed); !timed {
		w.stale = true
	} else if w.stale {
		w.lapped = w.now()
		w.stale = false
	}
}

// lap must be called after the item. If out implements Timed, lap tells it how much time has passed since the previous item ended.
func (w *stopwatch) lap(out reply.Sink) {
	if w.now == nil {
		return
	}
	if t, timed := out.(Timed); timed {
		now := w.now()
		t.Took(now - w.lapped)
		w.lapped = now
	}
}

// timeExpire calls expire, and returns how long that took, in ns.
func (w *stopwatch) timeExpire(expire func()) int64 {
	if w.now == nil {
		expire()
		return 0
	}
	from := w.now()
	expire()
	took := w.now() - from
	w.event("expire-cycle", took)
	return took
}

// measures reports whether a command is timed when it runs as a read. Commands with the flag Fast are not, because reading the clock twice
// costs more than the command.
func (w *stopwatch) measures(spec *command.Spec) bool { return w.now != nil && !spec.Is(command.Fast) }
