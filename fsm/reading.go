package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/reply"
)

// Reads hold the machine's lock, and entries wait for it. Meanwhile the writes of all clients wait on the leader, and a follower
// falls behind. These rules limit how long an entry waits:
//
//  1. A call of Read releases the lock when its commands have done the work readAtOnce. A waiting entry is next, because new readers
//     queue behind it.
//  2. A command that needs more than readAtOnce by itself is stopped before it answers, and run again as a large command. Large
//     commands run one at a time. So an entry waits for at most one of them, however many clients there are.
//  3. A large command may do as much work as an item of an entry (readWork).
//  4. A script that reads is stopped when an entry has waited for it for the time scriptPatience.
const (
	readAtOnce     = 1_000_000     // units, about 20 ms
	scriptPatience = 1_000_000_000 // ns
)

// A Call is a command for Read, with its results.
type Call struct {
	Spec *command.Spec
	DB   int
	Args [][]byte // the command's name first
	Out  reply.Sink

	NoTouch     bool        // leave the access times of keys as they are, as CLIENT NO-TOUCH asks for
	Partial     bool        // as in logitem.Header; it matters only for a script
	User        string      // the ACL user for whom a script runs
	Interrupted func() bool // reports whether to stop a script; nil for never

	// Then, if not nil, is called after the command has been answered and before the lock is released. So no entry is applied
	// between the command and Then. It must not call the machine.
	Then func(c *Call)
	// Enough, if not nil, is called after the command has been answered. If it returns true, Read returns without running the
	// remaining commands.
	Enough func() bool

	// Read sets the fields below.

	// Unfinished is set if the command should run once more, as an item of an entry, to change something that does not affect its
	// answer. For example, PFCOUNT stores the count.
	Unfinished bool
	// Abandoned is set if the command runs a script, and the script called a command that writes. Nothing was changed or
	// answered. The command must be proposed (ForScript).
	Abandoned bool
	// Refused is set if the machine does not own the slot of one of the keys. The command was not answered, and Read has returned
	// without running the remaining ones.
	Refused bool
	// Took is how long the command ran, in ns. It is 0 for commands with the flag Fast, and if Machine.Time was not called.
	Took int64
	// Reads is set if the command, or one that it has run, has read data.
	Reads bool
}

// enough reports whether Read should return after the command.
func (c *Call) enough() bool { return c.Enough != nil && c.Enough() }

// Read runs commands that only read, in order. elapsed is the time in ms that has passed on this node since the machine's clock
// was set. It is used only for times to live and idle times. seed is the source of random numbers.
//
// Entries cannot be applied while a command reads. So Read does not hold the lock for long, and large reads run one at a time:
// see reading.go. Entries may be applied between two of the commands.
//
// Read returns the number of commands that were answered: all of them, unless Call.Enough has returned true, or the next one is
// refused (Call.Refused).
func (m *Machine) Read(elapsed int64, seed uint64, calls []Call) (answered int) {
	b := readBatch{elapsed: elapsed, seed: seed, calls: calls}
	for b.done < len(calls) {
		m.readSome(&b, false)
		if b.tooLarge {
			m.readSome(&b, true)
		}
		if b.refused || b.done > 0 && calls[b.done-1].enough() {
			break
		}
	}
	return b.done
}

// A readBatch contains the commands of one call of Read, and its progress.
type readBatch struct {
	calls    []Call
	seed     uint64
	elapsed  int64 // ms since the last entry when Read was called
	now      int64 // this node's time when the first command began, ms since the epoch
	done     int   // the number of commands that were answered
	tooLarge bool  // the next command is a large one
	refused  bool  // the next command is refused
}

// readSome runs commands of a batch until their work reaches readAtOnce, or one needs more than is left. If large is set, it runs
// one large command. A panic leaves nothing locked, so that the node can still be closed.
func (m *Machine) readSome(b *readBatch, large bool) {
	if large {
		m.large.Lock()
		defer m.large.Unlock()
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	if b.done == 0 && !large {
		b.now = m.state.Clock + b.elapsed
	}
	budget, calls := int64(readAtOnce), b.calls[b.done:]
	if large {
		budget, calls = m.state.readWork(), calls[:1]
	}
	ctx := m.readers.Get().(*commandContext)
	defer m.readers.Put(ctx)
	ctx.Budget, ctx.retries = budget, !large
	elapsed := max(0, b.now-m.state.Clock)
	n, refused := m.read(ctx, elapsed, b.seed+uint64(b.done), calls)
	b.done += n
	b.tooLarge, b.refused = n == 0 && !refused, refused
}

// read runs commands, which share the budget of ctx, and returns how many were answered. If ctx.retries is set, it stops at the
// first command that needs more than is left, and does not answer it. It also stops at a command that is refused.
func (m *Machine) read(ctx *commandContext, elapsed int64, seed uint64, calls []Call) (answered int, refused bool) {
	stamp := m.state.parameters.data.AccessedAt(m.state.Clock + elapsed)
	answered = len(calls)
	for i := range calls {
		if ctx.retries && ctx.Budget <= 0 {
			answered = i
			break
		}
		if i%keyspace.PrefetchBatch == 0 && len(calls)-i >= prefetchLeast {
			prefetchCalls(&ctx.prefetcher, m.state.Databases[calls[i].DB], calls[i:min(len(calls), i+keyspace.PrefetchBatch)])
		}
		c := &calls[i]
		if c.Refused = m.state.Guarded && m.state.refusesCall(c, false); c.Refused {
			answered, refused = i, true
			break
		}
		ctx.begin(m.state, c, itemSeed(seed, i))
		ctx.Writing, ctx.Elapsed = false, elapsed
		ctx.Access.Time, ctx.Access.NoTouch = stamp, c.NoTouch
		if !m.readCall(ctx, c) {
			answered = i
			break
		}
		if c.enough() {
			answered = i + 1
			break
		}
	}
	m.hits.Add(ctx.Result.Hits)
	m.misses.Add(ctx.Result.Misses)
	ctx.end()
	return answered, refused
}

// readCall runs one command. It returns false if the command must start again as a large one.
func (m *Machine) readCall(ctx *commandContext, c *Call) bool {
	hits, misses := ctx.Result.Hits, ctx.Result.Misses
	if !m.timing.measures(c.Spec) {
		ctx.handle(m.state.handlerOf(c.Spec), 0)
	} else {
		from := m.timing.now()
		ctx.handle(m.state.handlerOf(c.Spec), 0)
		c.Took = m.timing.now() - from
	}
	if ctx.again {
		ctx.again, ctx.Result.Hits, ctx.Result.Misses = false, hits, misses
		return false
	}
	c.Unfinished, c.Abandoned = ctx.Result.Unfinished, ctx.abandoned
	ctx.then(c)
	return true
}

// overdue reports whether an entry has waited for a script for too long. It may use the node's clock, because it is false for
// scripts that are part of an entry.
func (h *scripting) overdue() bool {
	m := h.ctx.machine
	if h.ctx.Writing || m.timing.now == nil || !m.entryWaits.Load() {
		return false
	}
	now := m.timing.now()
	if h.waited == 0 {
		h.waited = now
	}
	h.late = now-h.waited > scriptPatience
	return h.late
}

// Reason returns the error for a script that was stopped. It is empty if SCRIPT KILL has stopped the script.
func (h *scripting) Reason() string {
	if h.late {
		return errScriptLate
	}
	return ""
}
