package fsm

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
)

func expireCommands() []*command.Spec {
	const (
		w = command.Write | command.Fast
		r = command.ReadOnly | command.Fast
	)
	update := command.OneKey(command.RW | command.Update)
	read := command.OneKey(command.RO | command.Access)
	open := []string{"nondeterministic_output"}
	return []*command.Spec{
		{Name: "expire", Usage: "key seconds [NX | XX | GT | LT]", Group: "generic", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Let a key expire after some seconds", Flags: w, Keys: update, Handler: handler(expireCommand),
			Replicate: replicator(asDeadline)},
		{Name: "pexpire", Usage: "key milliseconds [NX | XX | GT | LT]", Group: "generic", Since: "2.6.0", Complexity: "O(1)",
			Summary: "Let a key expire after some milliseconds", Flags: w, Keys: update, Handler: handler(pexpireCommand),
			Replicate: replicator(asDeadline)},
		{Name: "expireat", Usage: "key unix-time-seconds [NX | XX | GT | LT]", Group: "generic", Since: "1.2.0", Complexity: "O(1)",
			Summary: "Let a key expire at a time in seconds since the epoch", Flags: w, Keys: update, Handler: handler(expireatCommand),
			Replicate: replicator(asDeadline)},
		{Name: "pexpireat", Usage: "key unix-time-milliseconds [NX | XX | GT | LT]", Group: "generic", Since: "2.6.0", Complexity: "O(1)",
			Summary: "Let a key expire at a time in milliseconds since the epoch", Flags: w, Keys: update, Handler: handler(pexpireatCommand),
			Replicate: replicator(asDeadline)},
		{Name: "persist", Usage: "key", Group: "generic", Since: "2.2.0", Complexity: "O(1)",
			Summary: "Remove the expiration time of a key", Flags: w, Keys: update, Handler: handler(persistCommand),
			Replicate: replicator(asIs)},
		{Name: "ttl", Usage: "key", Group: "generic", Since: "1.0.0", Complexity: "O(1)", Tips: open,
			Summary: "Return the time until a key expires, in seconds", Flags: r, Keys: read, Handler: handler(ttlCommand)},
		{Name: "pttl", Usage: "key", Group: "generic", Since: "2.6.0", Complexity: "O(1)", Tips: open,
			Summary: "Return the time until a key expires, in milliseconds", Flags: r, Keys: read, Handler: handler(pttlCommand)},
		{Name: "expiretime", Usage: "key", Group: "generic", Since: "7.0.0", Complexity: "O(1)",
			Summary: "Return when a key expires, in seconds since the epoch", Flags: r, Keys: read, Handler: handler(expiretimeCommand)},
		{Name: "pexpiretime", Usage: "key", Group: "generic", Since: "7.0.0", Complexity: "O(1)",
			Summary: "Return when a key expires, in milliseconds since the epoch", Flags: r, Keys: read, Handler: handler(pexpiretimeCommand)},
	}
}

func expireCommand(ctx *commandContext)    { ctx.expireAt(1000, ctx.now) }
func pexpireCommand(ctx *commandContext)   { ctx.expireAt(1, ctx.now) }
func expireatCommand(ctx *commandContext)  { ctx.expireAt(1000, 0) }
func pexpireatCommand(ctx *commandContext) { ctx.expireAt(1, 0) }

// expireOptions are the conditions NX, XX, GT and LT.
type expireOptions struct{ nx, xx, gt, lt bool }

// parse parses the options. If they are invalid, problem is the error to answer with.
func (o *expireOptions) parse(args [][]byte) (problem string) {
	for _, a := range args {
		switch {
		case command.IsWord(a, "NX"):
			o.nx = true
		case command.IsWord(a, "XX"):
			o.xx = true
		case command.IsWord(a, "GT"):
			o.gt = true
		case command.IsWord(a, "LT"):
			o.lt = true
		default:
			return "ERR Unsupported option " + string(a)
		}
	}
	if o.nx && (o.xx || o.gt || o.lt) {
		return "ERR NX and XX, GT or LT options at the same time are not compatible"
	}
	if o.gt && o.lt {
		return "ERR GT and LT options at the same time are not compatible"
	}
	return ""
}

// allow reports whether the conditions allow to change a deadline from old to at. old is 0 for a key without a deadline,
// which counts as later than any.
func (o *expireOptions) allow(old, at int64) bool {
	return !(o.nx && old != 0 || o.xx && old == 0 || o.gt && (old == 0 || at <= old) || o.lt && old != 0 && at >= old)
}

// expireAt executes the commands of the EXPIRE family. Their time is in units of unit ms and counts from base.
func (ctx *commandContext) expireAt(unit, base int64) {
	var o expireOptions
	if problem := o.parse(ctx.args[3:]); problem != "" {
		ctx.out.Error(problem)
		return
	}
	n, ok := ctx.integer(ctx.args[2])
	if !ok {
		return
	}
	if n > math.MaxInt64/unit || n < math.MinInt64/unit || n*unit > math.MaxInt64-base {
		ctx.out.Error(errExpire(ctx.name()))
		return
	}
	at := n*unit + base
	key := ctx.args[1]
	ref, found := ctx.lookupWrite(key)
	if !found || !o.allow(ref.Deadline(), at) {
		ctx.out.Int(0)
		return
	}
	event := "expire"
	if ctx.hasPassed(at) {
		event = "del"
		ctx.db.Delete(ref)
	} else {
		ctx.db.SetDeadline(ref, at)
	}
	ctx.touched(key)
	ctx.event(EventGeneric, event, key)
	ctx.out.Int(1)
}

func persistCommand(ctx *commandContext) {
	ref, found := ctx.lookupWrite(ctx.args[1])
	if !found || ref.Deadline() == 0 {
		ctx.out.Int(0)
		return
	}
	ctx.db.SetDeadline(ref, 0)
	ctx.touched(ctx.args[1])
	ctx.event(EventGeneric, "persist", ctx.args[1])
	ctx.out.Int(1)
}

func ttlCommand(ctx *commandContext) {
	ctx.answerDeadline(func(at int64) int64 { return seconds(ctx.remainingTTL(at)) })
}

func pttlCommand(ctx *commandContext) { ctx.answerDeadline(ctx.remainingTTL) }

func expiretimeCommand(ctx *commandContext) {
	ctx.answerDeadline(seconds)
}

func pexpiretimeCommand(ctx *commandContext) {
	ctx.answerDeadline(func(at int64) int64 { return at })
}

// seconds rounds ms to seconds without an overflow.
func seconds(ms int64) int64 { return ms/1000 + (ms%1000+500)/1000 }

// remainingTTL returns the ms until a deadline by this node's clock. It is never negative, because the key still exists.
func (ctx *commandContext) remainingTTL(at int64) int64 { return max(0, at-ctx.now-ctx.elapsed) }

// answerDeadline answers with show(deadline), with -1 for a key without a deadline, and with -2 if there is no key.
func (ctx *commandContext) answerDeadline(show func(at int64) int64) {
	ref, found := ctx.lookupNoTouch(ctx.args[1])
	switch {
	case !found:
		ctx.out.Int(-2)
	case ref.Deadline() == 0:
		ctx.out.Int(-1)
	default:
		ctx.out.Int(show(ref.Deadline()))
	}
}
