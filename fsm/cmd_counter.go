package fsm

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func counterCommands() []*command.Spec {
	const flags = command.Write | command.DenyOOM | command.Fast
	keys := command.OneKey(command.RW | command.Access | command.Update)
	return []*command.Spec{
		{Name: "incr", Usage: "key", Group: "string", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Increment an integer by 1; a missing key counts as 0", Flags: flags, Keys: keys, Handler: handler(incrCommand),
			Replicate: replicator(asIs)},
		{Name: "decr", Usage: "key", Group: "string", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Decrement an integer by 1; a missing key counts as 0", Flags: flags, Keys: keys, Handler: handler(decrCommand),
			Replicate: replicator(asIs)},
		{Name: "incrby", Usage: "key increment", Group: "string", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Add to an integer; a missing key counts as 0", Flags: flags, Keys: keys, Handler: handler(incrbyCommand),
			Replicate: replicator(asIs)},
		{Name: "decrby", Usage: "key decrement", Group: "string", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Subtract from an integer; a missing key counts as 0", Flags: flags, Keys: keys, Handler: handler(decrbyCommand),
			Replicate: replicator(asIs)},
		{Name: "incrbyfloat", Usage: "key increment:double", Group: "string", Since: "2.6.0", Complexity: "O(1)",
			Summary: "Add to a floating-point number; a missing key counts as 0", Flags: flags, Keys: keys,
			Handler: handler(incrbyfloatCommand), Replicate: replicator(asSet)},
	}
}

func incrCommand(ctx *commandContext) { ctx.increment(1) }
func decrCommand(ctx *commandContext) { ctx.increment(-1) }

func incrbyCommand(ctx *commandContext) {
	if n, ok := ctx.integer(ctx.args[2]); ok {
		ctx.increment(n)
	}
}

func decrbyCommand(ctx *commandContext) {
	n, ok := ctx.integer(ctx.args[2])
	if !ok {
		return
	}
	if n == math.MinInt64 {
		ctx.out.Error("ERR decrement would overflow")
		return
	}
	ctx.increment(-n)
}

// increment adds to the integer at the command's key. The deadline stays.
func (ctx *commandContext) increment(by int64) {
	key := ctx.args[1]
	ref, found, ok := ctx.lookupTyped(key, keyspace.TypeString)
	if !ok {
		return
	}
	var n, at int64
	if found {
		at = ref.Deadline()
		if n, ok = ctx.db.IntAt(ref); !ok {
			ctx.out.Error(errNotInteger)
			return
		}
	}
	if by < 0 && n < math.MinInt64-by || by > 0 && n > math.MaxInt64-by {
		ctx.out.Error(errOverflow)
		return
	}
	ctx.db.PutInt(key, n+by, at)
	ctx.touched(key)
	ctx.event(EventString, "incrby", key)
	ctx.out.Int(n + by)
}

func incrbyfloatCommand(ctx *commandContext) {
	key := ctx.args[1]
	ref, found, ok := ctx.lookupTyped(key, keyspace.TypeString)
	if !ok {
		return
	}
	var at int64
	old := number.NewLongDouble(0)
	if found {
		at = ref.Deadline()
		if old, ok = number.ParseLongDouble(ctx.text(ref)); !ok {
			ctx.out.Error(errNotFloat)
			return
		}
	}
	sum, ok := ctx.addFloat(old, ctx.args[2])
	if !ok {
		return
	}
	ctx.db.PutText(key, sum, at)
	ctx.touched(key)
	ctx.event(EventString, "incrbyfloat", key)
	ctx.out.Bulk(sum)
}

// addFloat adds the command's increment to a floating-point number, or answers with an error. The result is in
// ctx.scratch.
func (ctx *commandContext) addFloat(old *number.LongDouble, increment []byte) ([]byte, bool) {
	by, ok := number.ParseLongDouble(increment)
	if !ok {
		ctx.out.Error(errNotFloat)
		return nil, false
	}
	sum, ok := old.Add(by)
	if !ok || sum.IsInf() {
		ctx.out.Error(errNaN)
		return nil, false
	}
	ctx.scratch = sum.Append(ctx.scratch[:0])
	return ctx.scratch, true
}
