package fsm

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/random"
)

// A commandContext is a call.Context together with what only the machine and the commands of this package may use.
type commandContext struct {
	call.Context
	machine *Machine
	state   *state

	partial bool  // see logitem.Header.Partial
	reads   bool  // see Call.Reads; begin sets it from the command's flags, and a command that runs others must update it
	retries bool  // a command that exceeds the budget is not answered with an error: the caller runs it again with a larger one
	again   bool  // the last command exceeded the budget and must be run again
	tail    *Tail // the client that may wait for new entries of streams; nil if the command must not wait

	// For commands that run scripts.
	user        string      // the ACL user
	interrupted func() bool // reports whether to stop the script; nil for never
	tracked     bool        // see logitem.Header.Tracked
	abandoned   bool        // see Call.Abandoned
	script      *scripting  // kept for the next script; nil before the first

	caller     *commandContext // of the script that calls the command; nil for none
	reader     reader          // for Read
	prefetcher keyspace.Prefetcher
}

// newContext returns a context for commands on a machine.
func newContext(m *Machine) *commandContext {
	ctx := &commandContext{machine: m}
	ctx.Host = host{ctx}
	return ctx
}

// contextOf returns the commandContext of which c is a part.
func contextOf(c *call.Context) *commandContext { return c.Host.(host).ctx }

// handler returns the call.Handler for a command of this package.
func handler(do func(ctx *commandContext)) call.Handler {
	return func(c *call.Context) { do(contextOf(c)) }
}

// checker returns the call.Checker for a command of this package.
func checker(check func(ctx *commandContext) (problem string)) call.Checker {
	return func(c *call.Context) string { return check(contextOf(c)) }
}

// setState sets the state on which commands run.
func (ctx *commandContext) setState(st *state) {
	ctx.state = st
	ctx.State = &st.State
	ctx.Parameters = &st.parameters.data
}

// begin prepares the context for a command.
func (ctx *commandContext) begin(st *state, c *Call, seed uint64) {
	if ctx.state != st {
		ctx.setState(st)
	}
	ctx.Spec = c.Spec
	ctx.DBNumber = c.DB
	ctx.Args = c.Args
	ctx.Out = c.Out
	ctx.DB = st.Databases[c.DB]
	ctx.Now, ctx.Elapsed = st.Clock, 0
	ctx.Random, ctx.Access.Random = random.Source(seed), random.Source(^seed)
	ctx.Access.Time = st.accessTime
	ctx.Access.NoTouch = false
	ctx.Access.Imports = c.Imports
	ctx.Result.Changes = 0
	ctx.Result.Unfinished = false
	ctx.Scripted = false
	ctx.user = c.User
	ctx.interrupted = c.Interrupted
	ctx.tracked = false
	ctx.abandoned = false
	ctx.reads, ctx.partial = c.Spec.IsRead(), c.Partial
}

// finish updates what follows from the keys that a command has changed: their sizes, and the search indexes.
func (ctx *commandContext) finish() {
	ctx.UpdateSizes()
	if ctx.Writing && ctx.state.indexes.Outdated() {
		ctx.updateIndexes()
	}
}

// then calls Call.Then after a command has been answered.
func (ctx *commandContext) then(c *Call) {
	c.Reads = ctx.reads
	if c.Then != nil {
		c.Then(c)
	}
}

// end removes references to memory of the caller, so that the context can be reused.
func (ctx *commandContext) end() {
	ctx.Release()
	ctx.tail, ctx.interrupted = nil, nil
	ctx.DB = nil // an idle context must not keep a flushed database in memory
}

// itemSeed returns the seed for the i-th item of an entry, given the seed of the entry.
func itemSeed(seed uint64, i int) uint64 {
	x := random.Source(seed ^ uint64(i)*0xd6e8feb86659fd93)
	return x.Uint64()
}
