package strings

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func counterCommands() []*command.Spec {
	const flags = command.Write | command.DenyOOM | command.Fast
	keys := command.OneKey(command.RW | command.Access | command.Update)
	return []*command.Spec{
		{Name: "incr", Usage: "key", Group: "string", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Increment an integer by 1; a missing key counts as 0", Flags: flags, Keys: keys, Handler: call.Handler(incrCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "decr", Usage: "key", Group: "string", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Decrement an integer by 1; a missing key counts as 0", Flags: flags, Keys: keys, Handler: call.Handler(decrCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "incrby", Usage: "key increment", Group: "string", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Add to an integer; a missing key counts as 0", Flags: flags, Keys: keys, Handler: call.Handler(incrbyCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "decrby", Usage: "key decrement", Group: "string", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Subtract from an integer; a missing key counts as 0", Flags: flags, Keys: keys, Handler: call.Handler(decrbyCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "incrbyfloat", Usage: "key increment:double", Group: "string", Since: "2.6.0", Complexity: "O(1)",
			Summary: "Add to a floating-point number; a missing key counts as 0", Flags: flags, Keys: keys,
			Handler: call.Handler(incrbyfloatCommand), Replicate: call.Replicator(asSet)},
	}
}

func incrCommand(ctx *call.Context) { increment(ctx, 1) }
func decrCommand(ctx *call.Context) { increment(ctx, -1) }

func incrbyCommand(ctx *call.Context) {
	if n, ok := ctx.Integer(ctx.Args[2]); ok {
		increment(ctx, n)
	}
}

func decrbyCommand(ctx *call.Context) {
	n, ok := ctx.Integer(ctx.Args[2])
	if !ok {
		return
	}
	if n == math.MinInt64 {
		ctx.Out.Error("ERR decrement would overflow")
		return
	}
	increment(ctx, -n)
}

// increment adds to the integer at the command's key. It keeps the deadline.
func increment(ctx *call.Context, by int64) {
	key := ctx.Args[1]
	ref, found, ok := ctx.LookupTyped(key, keyspace.TypeString)
	if !ok {
		return
	}
	var n, deadline int64
	if found {
		deadline = ref.Deadline()
		n, ok = ctx.DB.IntAt(ref)
		if !ok {
			ctx.Out.Error(call.ErrNotInteger)
			return
		}
	}
	underflows := by < 0 && n < math.MinInt64-by
	overflows := by > 0 && n > math.MaxInt64-by
	if underflows || overflows {
		ctx.Out.Error(call.ErrOverflow)
		return
	}
	ctx.DB.PutInt(key, n+by, deadline)
	ctx.Touched(key)
	ctx.Event(call.EventString, "incrby", key)
	ctx.Out.Int(n + by)
}

func incrbyfloatCommand(ctx *call.Context) {
	key := ctx.Args[1]
	ref, found, ok := ctx.LookupTyped(key, keyspace.TypeString)
	if !ok {
		return
	}
	var deadline int64
	old := number.NewLongDouble(0)
	if found {
		deadline = ref.Deadline()
		old, ok = number.ParseLongDouble(ctx.Text(ref).Flat)
		if !ok { // this includes a paged string, whose Flat is nil: it is too long to be a number anyway
			ctx.Out.Error(call.ErrNotFloat)
			return
		}
	}
	sum, ok := ctx.AddFloat(old, ctx.Args[2])
	if !ok {
		return
	}
	ctx.DB.PutText(key, sum, deadline)
	ctx.Touched(key)
	ctx.Event(call.EventString, "incrbyfloat", key)
	ctx.Out.Bulk(sum)
}
