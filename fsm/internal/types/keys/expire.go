package keys

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
)

func expireCommands() []*command.Spec {
	const (
		fastWrite = command.Write | command.Fast
		fastRead  = command.ReadOnly | command.Fast
	)
	update := command.OneKey(command.RW | command.Update)
	read := command.OneKey(command.RO | command.Access)
	nondeterministic := []string{"nondeterministic_output"}
	return []*command.Spec{
		{Name: "expire", Usage: "key seconds [NX | XX | GT | LT]", Group: "generic", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Let a key expire after some seconds", Flags: fastWrite, Keys: update, Handler: call.Handler(expireCommand),
			Replicate: call.Replicator(call.AsDeadline)},
		{Name: "pexpire", Usage: "key milliseconds [NX | XX | GT | LT]", Group: "generic", Since: "2.6.0", Complexity: "O(1)",
			Summary: "Let a key expire after some milliseconds", Flags: fastWrite, Keys: update, Handler: call.Handler(pexpireCommand),
			Replicate: call.Replicator(call.AsDeadline)},
		{Name: "expireat", Usage: "key unix-time-seconds [NX | XX | GT | LT]", Group: "generic", Since: "1.2.0", Complexity: "O(1)",
			Summary: "Let a key expire at a time in seconds since the epoch", Flags: fastWrite, Keys: update,
			Handler:   call.Handler(expireatCommand),
			Replicate: call.Replicator(call.AsDeadline)},
		{Name: "pexpireat", Usage: "key unix-time-milliseconds [NX | XX | GT | LT]", Group: "generic", Since: "2.6.0", Complexity: "O(1)",
			Summary: "Let a key expire at a time in milliseconds since the epoch", Flags: fastWrite, Keys: update,
			Handler:   call.Handler(pexpireatCommand),
			Replicate: call.Replicator(call.AsDeadline)},
		{Name: "persist", Usage: "key", Group: "generic", Since: "2.2.0", Complexity: "O(1)",
			Summary: "Remove the expiration time of a key", Flags: fastWrite, Keys: update, Handler: call.Handler(persistCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "ttl", Usage: "key", Group: "generic", Since: "1.0.0", Complexity: "O(1)", Tips: nondeterministic,
			Summary: "Return the time until a key expires, in seconds", Flags: fastRead, Keys: read, Handler: call.Handler(ttlCommand)},
		{Name: "pttl", Usage: "key", Group: "generic", Since: "2.6.0", Complexity: "O(1)", Tips: nondeterministic,
			Summary: "Return the time until a key expires, in milliseconds", Flags: fastRead, Keys: read,
			Handler: call.Handler(pttlCommand)},
		{Name: "expiretime", Usage: "key", Group: "generic", Since: "7.0.0", Complexity: "O(1)",
			Summary: "Return when a key expires, in seconds since the epoch", Flags: fastRead, Keys: read,
			Handler: call.Handler(expiretimeCommand)},
		{Name: "pexpiretime", Usage: "key", Group: "generic", Since: "7.0.0", Complexity: "O(1)",
			Summary: "Return when a key expires, in milliseconds since the epoch", Flags: fastRead, Keys: read,
			Handler: call.Handler(pexpiretimeCommand)},
	}
}

func expireCommand(ctx *call.Context)    { expireAt(ctx, 1000, ctx.Now) }
func pexpireCommand(ctx *call.Context)   { expireAt(ctx, 1, ctx.Now) }
func expireatCommand(ctx *call.Context)  { expireAt(ctx, 1000, 0) }
func pexpireatCommand(ctx *call.Context) { expireAt(ctx, 1, 0) }

// expireAt executes the commands of the EXPIRE family. The expiry time in ms is the argument times unit, plus base.
func expireAt(ctx *call.Context, unit, base int64) {
	var o call.ExpireOptions
	if problem := o.Parse(ctx.Args[3:]); problem != "" {
		ctx.Out.Error(problem)
		return
	}
	n, ok := ctx.Integer(ctx.Args[2])
	if !ok {
		return
	}
	if n > math.MaxInt64/unit || n < math.MinInt64/unit || n*unit > math.MaxInt64-base {
		ctx.Out.Error(call.ErrExpire(ctx.Name()))
		return
	}
	at := n*unit + base
	key := ctx.Args[1]
	ref, found := ctx.LookupWrite(key)
	if !found || !o.Allow(ref.Deadline(), at) {
		ctx.Out.Int(0)
		return
	}
	event := "expire"
	if ctx.HasPassed(at) {
		event = "del"
		ctx.DB.Delete(ref)
	} else {
		ctx.DB.SetDeadline(ref, at)
	}
	ctx.Touched(key)
	ctx.Event(call.EventGeneric, event, key)
	ctx.Out.Int(1)
}

func persistCommand(ctx *call.Context) {
	ref, found := ctx.LookupWrite(ctx.Args[1])
	if !found || ref.Deadline() == 0 {
		ctx.Out.Int(0)
		return
	}
	ctx.DB.SetDeadline(ref, 0)
	ctx.Touched(ctx.Args[1])
	ctx.Event(call.EventGeneric, "persist", ctx.Args[1])
	ctx.Out.Int(1)
}

func ttlCommand(ctx *call.Context) {
	answerDeadline(ctx, func(at int64) int64 { return seconds(ctx.RemainingTTL(at)) })
}

func pttlCommand(ctx *call.Context) { answerDeadline(ctx, ctx.RemainingTTL) }

func expiretimeCommand(ctx *call.Context) {
	answerDeadline(ctx, seconds)
}

func pexpiretimeCommand(ctx *call.Context) {
	answerDeadline(ctx, func(at int64) int64 { return at })
}

// seconds converts milliseconds to seconds, rounding to the nearest second. It cannot overflow.
func seconds(ms int64) int64 { return ms/1000 + (ms%1000+500)/1000 }

// answerDeadline replies with convert applied to the key's deadline, with -1 if the key has no deadline, or with -2 if it does not exist.
func answerDeadline(ctx *call.Context, convert func(at int64) int64) {
	ref, found := ctx.LookupNoTouch(ctx.Args[1])
	switch {
	case !found:
		ctx.Out.Int(-2)
	case ref.Deadline() == 0:
		ctx.Out.Int(-1)
	default:
		ctx.Out.Int(convert(ref.Deadline()))
	}
}
