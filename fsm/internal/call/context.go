package call

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/random"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A Context gives the handler of a command everything that it needs: the arguments, the data, and the sink for the reply.
// It is valid until the handler returns. A keyspace.Ref that its methods return is valid until the handler changes the database.
type Context struct {
	Host       Host
	State      *State
	Parameters *Parameters

	Spec     *command.Spec
	Args     [][]byte // the command's name first
	Out      reply.Sink
	DB       *keyspace.Database // the selected database
	DBNumber int
	Now      int64         // the machine's clock, ms since the epoch
	Elapsed  int64         // ms that have passed on this node since Now; 0 while an entry is applied
	Random   random.Source // the same on all nodes
	Writing  bool          // the command is an item of an entry; otherwise it must not change anything
	Scripted bool          // a script has called the command, so the answer must be the same on all nodes

	Meter
	Access  Access
	Waiting Waiting
	Result  Result

	// Buffers that are reused from one command to the next, so that handlers need not allocate.
	Digits    [24]byte // room for the digits of an integer
	Scratch   []byte
	Elements  []Element          // see AnswerElements
	ScratchDB *keyspace.Database // for the payloads of RESTORE; nil before the first one

	inPlace [][]byte // see ChangesInPlace
}

// A Result is what a command tells the machine, apart from its reply.
type Result struct {
	Hits, Misses uint64 // keys that were looked up for reading
	Changes      uint64 // what INFO calls changes since the last save
	Unfinished   bool   // a read should run again in an entry, to make a change; see machine.Call.Unfinished
	Effects      Effects

	WorkingMemory int64 // bytes; see Context.UseMemory
}

// A Handler runs a command. It writes exactly one reply to ctx.Out. The handler of a command that only reads changes nothing.
type Handler func(ctx *Context)

// A Checker checks the arguments of a command without looking at the data (command.Spec.Check). It returns the error to answer
// with, or an empty string.
type Checker func(ctx *Context) (problem string)

// Name returns the command's full name, as error texts show it.
func (ctx *Context) Name() string { return ctx.Spec.FullName() }

// Release removes references to the caller's memory, and drops large buffers, so that the context can be reused.
func (ctx *Context) Release() {
	ctx.Out = nil
	ctx.Result.Hits = 0
	ctx.Result.Misses = 0
	ctx.Waiting.Item = nil
	ctx.Waiting.Origin = nil
	ctx.Waiting.Ready = nil
	if ctx.Writing {
		clear(ctx.Args) // this slice belongs to the machine
	} else {
		ctx.Args = nil
	}
	const keep, keepElements = 64 << 10, 1 << 10
	if cap(ctx.Scratch) > keep {
		ctx.Scratch = nil
	}
	clear(ctx.Elements)
	if cap(ctx.Elements) > keepElements {
		ctx.Elements = nil
	}
}
