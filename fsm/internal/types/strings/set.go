package strings

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

func setCommand(ctx *call.Context) {
	var o setOptions
	if len(ctx.Args) > 3 && !o.parse(ctx.Args[3:], setGrammar.in(ctx)) {
		ctx.Out.Error(call.ErrSyntax)
		return
	}
	at, ok := parseDeadline(ctx, o.unit, o.time)
	if !ok {
		return
	}
	key := ctx.Args[1]
	ref, found := ctx.LookupWrite(key)
	writes := o.admits(found)
	// Another server replicates a SET only if its condition held there, so the condition is not checked again.
	compares := o.condition.how != always && writes && !ctx.State.Foreign
	readsOld := o.get || compares
	if readsOld && found && ref.Type() != keyspace.TypeString {
		ctx.Out.Error(call.ErrWrongType)
		return
	}
	if compares {
		writes, ok = o.condition.holds(ctx, ref)
		if !ok {
			return
		}
	}
	switch {
	case o.get:
		bulkOrNull(ctx, ref, found)
	case writes:
		ctx.Out.Status("OK")
	default:
		ctx.Out.Null()
	}
	if !writes {
		return
	}
	if o.keepTTL && found {
		at = ref.Deadline()
	}
	store(ctx, key, ctx.Args[2], at, ctx.OldValueAt(ctx.DB, ref))
	announceSet(ctx, key, o.unit != "")
}

// store replaces the old value of a key with a string. at is the deadline, or 0.
func store(ctx *call.Context, key, v []byte, at int64, old call.OldValue) {
	ctx.DB.PutString(key, v, at)
	ctx.Touched(key)
	ctx.Overwritten(key, old)
}

// announceSet publishes the events of a string that was set, with or without a deadline.
func announceSet(ctx *call.Context, key []byte, hasDeadline bool) {
	ctx.Event(call.EventString, "set", key)
	if hasDeadline {
		ctx.Event(call.EventGeneric, "expire", key)
	}
}

func setnxCommand(ctx *call.Context) {
	if _, found := ctx.LookupWrite(ctx.Args[1]); found {
		ctx.Out.Int(0)
		return
	}
	store(ctx, ctx.Args[1], ctx.Args[2], 0, call.OldValue{})
	announceSet(ctx, ctx.Args[1], false)
	ctx.Out.Int(1)
}

func setexCommand(ctx *call.Context)  { setFor(ctx, "EX") }
func psetexCommand(ctx *call.Context) { setFor(ctx, "PX") }

// setFor executes SETEX and PSETEX.
func setFor(ctx *call.Context, unit string) {
	at, ok := parseDeadline(ctx, unit, ctx.Args[2])
	if !ok {
		return
	}
	touchReplaced(ctx, ctx.Args[1])
	store(ctx, ctx.Args[1], ctx.Args[3], at, ctx.OldValueOf(ctx.Args[1]))
	announceSet(ctx, ctx.Args[1], true)
	ctx.Out.Status("OK")
}

// touchReplaced counts an access to a key that the command sets without having looked it up. Only LFU eviction needs this. Under the other
// policies, the new value gets the current time as its access time anyway.
func touchReplaced(ctx *call.Context, key []byte) {
	if ctx.Access.Time.IsLFU() {
		ctx.LookupWrite(key)
	}
}

// asSet replicates a command as a SET of its key's string, with the deadline as an absolute time, or as a DEL if the key is gone.
func asSet(ctx *call.Context) {
	key := ctx.Args[1]
	if ref, found := ctx.DB.Find(key); found {
		sendSet(ctx, key, ctx.Text(ref).Bytes(), ref.Deadline())
	} else {
		ctx.Send("DEL", key)
	}
}

// asPlainSet is like asSet, but for SET. If SET has no options, it saves a lookup; `cmd/bench changes` shows the gain in workload W4.
func asPlainSet(ctx *call.Context) {
	if len(ctx.Args) == 3 {
		ctx.Send("SET", ctx.Args[1:]...)
	} else {
		asSet(ctx)
	}
}

// sendSet sends a string to the replicas and the change feed. at is its deadline, or 0.
func sendSet(ctx *call.Context, key, v []byte, at int64) {
	if at == 0 {
		ctx.Send("SET", key, v)
		return
	}
	for version := range ctx.Receivers() {
		if version == call.ChangeFeed { // a separate PEXPIREAT lets consumers of the feed skip deadlines
			ctx.Send("SET", key, v)
			ctx.Send("PEXPIREAT", key, call.Decimal(at))
		} else {
			ctx.Send("SET", key, v, []byte("PXAT"), call.Decimal(at))
		}
	}
}
