package strings

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

func stringCommands() []*command.Spec {
	const (
		write     = command.Write | command.DenyOOM
		fastWrite = write | command.Fast
		readOnly  = command.ReadOnly
	)
	read := command.OneKey(command.RO | command.Access)
	modify := command.OneKey(command.RW | command.Access | command.Update)
	replace := command.OneKey(command.OW | command.Update)
	return []*command.Spec{
		{Name: "set", Group: "string", Since: "1.0.0", Complexity: "O(1)", Flags: write, Handler: call.Handler(setCommand),
			Replicate: call.Replicator(asPlainSet),
			Usage:     "key value condition=[NX | XX | " + conditionUsage + "] [GET] [" + timeUsage + " | KEEPTTL]",
			Differs:   "With GET, a digest of the wrong length returns only the error. Redis 8.6 sends two replies.",
			Summary:   "Set the string value of a key",
			Keys:      command.SetKey()},
		{Name: "get", Usage: "key", Group: "string", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Return the string value of a key", Flags: readOnly | command.Fast, Keys: read, Handler: call.Handler(getCommand)},
		{Name: "getset", Usage: "key value", Group: "string", Since: "1.0.0", Complexity: "O(1)",
			Deprecated: "6.2.0", ReplacedBy: "`SET` with the `!GET` argument",
			Summary: "Set the string value of a key, and return the old one", Flags: fastWrite, Keys: modify,
			Handler:   call.Handler(getsetCommand),
			Replicate: call.Replicator(asSet)},
		{Name: "getdel", Usage: "key", Group: "string", Since: "6.2.0", Complexity: "O(1)",
			Summary: "Return the string value of a key, and delete the key", Flags: command.Write | command.Fast,
			Keys: command.OneKey(command.RW | command.Access | command.Delete), Handler: call.Handler(getdelCommand),
			Replicate: call.Replicator(call.AsDeadline)},
		{Name: "getex", Group: "string", Since: "6.2.0", Complexity: "O(1)",
			Usage:   "key [" + timeUsage + " | PERSIST]",
			Summary: "Return the string value of a key, and set or remove its expiration time", Flags: command.Write | command.Fast,
			Keys: modify, Handler: call.Handler(getexCommand), Replicate: call.Replicator(call.AsDeadline)},
		{Name: "setnx", Usage: "key value", Group: "string", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Set the string value of a key unless the key exists", Flags: fastWrite,
			Keys: command.OneKey(command.OW | command.Insert), Handler: call.Handler(setnxCommand), Replicate: call.Replicator(call.AsIs)},
		{Name: "setex", Usage: "key seconds value", Group: "string", Since: "2.0.0", Complexity: "O(1)",
			Summary: "Set the string value of a key that expires after some seconds", Flags: write, Keys: replace,
			Handler:   call.Handler(setexCommand),
			Replicate: call.Replicator(asSet)},
		{Name: "psetex", Usage: "key milliseconds value", Group: "string", Since: "2.6.0", Complexity: "O(1)",
			Summary: "Set the string value of a key that expires after some milliseconds", Flags: write, Keys: replace,
			Handler:   call.Handler(psetexCommand),
			Replicate: call.Replicator(asSet)},
		{Name: "mget", Usage: "key [key ...]", Group: "string", Since: "1.0.0", Complexity: "O(N) for N keys",
			Spread:  command.Spread{Scope: command.ScopeEachSlot, Join: command.JoinInKeyOrder},
			Summary: "Return the string values of several keys", Flags: readOnly | command.Fast,
			Tips: []string{"request_policy:multi_shard"},
			Keys: command.KeyRange(1, -1, 1, command.RO|command.Access), Handler: call.Handler(mgetCommand)},
		{Name: "strlen", Usage: "key", Group: "string", Since: "2.2.0", Complexity: "O(1)",
			Summary: "Return the length of a string in bytes", Flags: readOnly | command.Fast,
			Keys: command.OneKey(command.RO), Handler: call.Handler(strlenCommand)},
		{Name: "append", Usage: "key value", Group: "string", Since: "2.0.0", Complexity: "O(1) amortized",
			Summary: "Append to a string; a missing key counts as an empty string", Flags: fastWrite,
			Keys: command.OneKey(command.RW | command.Insert), Handler: call.Handler(appendCommand), Replicate: call.Replicator(call.AsIs)},
		{Name: "getrange", Usage: "key start end", Group: "string", Since: "2.4.0", Complexity: "O(N) for N bytes returned",
			Summary: "Return a part of a string", Flags: readOnly, Keys: read, Handler: call.Handler(getrangeCommand)},
		{Name: "substr", Usage: "key start end", Group: "string", Since: "1.0.0", Complexity: "O(N) for N bytes returned",
			Summary: "Return a part of a string", Flags: readOnly, Keys: read,
			Deprecated: "2.0.0", ReplacedBy: "`GETRANGE`", Handler: call.Handler(getrangeCommand)},
		{Name: "setrange", Usage: "key offset value", Group: "string", Since: "2.2.0", Complexity: "O(N) for a string of N bytes",
			Summary: "Overwrite a part of a string", Flags: write | command.Amplifies,
			Keys: command.OneKey(command.RW | command.Update), Handler: call.Handler(setrangeCommand),
			Replicate: call.Replicator(call.AsIs)},
	}
}

// bulkOrNull replies with the string at ref if found is set, and with null otherwise.
func bulkOrNull(ctx *call.Context, ref keyspace.Ref, found bool) {
	if found {
		text := ctx.Text(ref)
		ctx.SpendBytes(text.Len())
		ctx.AnswerRange(text, 0, text.Len())
	} else {
		ctx.Out.Null()
	}
}

func getCommand(ctx *call.Context) {
	if ref, found, ok := ctx.LookupTyped(ctx.Args[1], keyspace.TypeString); ok {
		bulkOrNull(ctx, ref, found)
	}
}

func getsetCommand(ctx *call.Context) {
	ref, found, ok := ctx.LookupTypedForRead(ctx.Args[1], keyspace.TypeString)
	if !ok {
		return
	}
	bulkOrNull(ctx, ref, found)
	store(ctx, ctx.Args[1], ctx.Args[2], 0, ctx.OldValueAt(ctx.DB, ref))
	announceSet(ctx, ctx.Args[1], false)
}

func getdelCommand(ctx *call.Context) {
	ref, found, ok := ctx.LookupTypedForRead(ctx.Args[1], keyspace.TypeString) // a read lookup counts a hit or a miss, as in Redis
	if !ok {
		return
	}
	bulkOrNull(ctx, ref, found)
	if found {
		deleteKey(ctx, ref)
	}
}

// deleteKey deletes the command's key, which is at ref.
func deleteKey(ctx *call.Context, ref keyspace.Ref) {
	ctx.DB.Delete(ref)
	ctx.Touched(ctx.Args[1])
	ctx.Event(call.EventGeneric, "del", ctx.Args[1])
}

func getexCommand(ctx *call.Context) {
	var o setOptions
	if !o.parse(ctx.Args[2:], takesPersist) {
		ctx.Out.Error(call.ErrSyntax)
		return
	}
	ref, found, ok := ctx.LookupTyped(ctx.Args[1], keyspace.TypeString)
	if !ok {
		return
	}
	if !found {
		ctx.Out.Null()
		return
	}
	at, ok := parseDeadline(ctx, o.unit, o.time)
	if !ok {
		return
	}
	bulkOrNull(ctx, ref, found)
	event := "expire"
	switch {
	case at != 0 && ctx.HasPassed(at):
		event = "del"
		ctx.DB.Delete(ref)
	case at != 0:
		ctx.DB.SetDeadline(ref, at)
	case o.persist && ref.Deadline() != 0:
		event = "persist"
		ctx.DB.SetDeadline(ref, 0)
	default:
		return
	}
	ctx.Touched(ctx.Args[1])
	ctx.Event(call.EventGeneric, event, ctx.Args[1])
}

// elementAt returns the string at ref as an element of a reply. It copies nothing.
func elementAt(ctx *call.Context, ref keyspace.Ref) call.Element {
	if !ref.IsRaw() {
		return call.Element{Value: ctx.DB.ValueAt(ref), Found: true}
	}
	s := ctx.Text(ref)
	return call.Element{Value: value.Text(s.Flat), Paged: s.Paged, Found: true}
}

func mgetCommand(ctx *call.Context) {
	ctx.Elements = ctx.Elements[:0]
	for _, key := range ctx.Args[1:] {
		var e call.Element
		if ref, found := ctx.Lookup(key); found && ref.Type() == keyspace.TypeString {
			e = elementAt(ctx, ref)
		}
		ctx.Elements = append(ctx.Elements, e)
	}
	ctx.AnswerElements()
}

func strlenCommand(ctx *call.Context) {
	ref, found, ok := ctx.LookupTyped(ctx.Args[1], keyspace.TypeString)
	switch {
	case !ok:
	case !found:
		ctx.Out.Int(0)
	default:
		ctx.Out.Int(int64(ctx.Text(ref).Len()))
	}
}

func appendCommand(ctx *call.Context) {
	key, tail := ctx.Args[1], ctx.Args[2]
	ref, found, ok := ctx.LookupTyped(key, keyspace.TypeString)
	if !ok {
		return
	}
	if !found {
		ctx.DB.PutString(key, tail, 0)
		ctx.Touched(key)
		ctx.Event(call.EventString, "append", key)
		ctx.Out.Int(int64(len(tail)))
		return
	}
	old := ctx.Text(ref)
	if !lengthAllowed(ctx, int64(old.Len()), int64(len(tail))) {
		return
	}
	ctx.Out.Int(int64(old.Len() + len(tail)))
	ctx.DB.WriteAt(key, ref, old.Len(), tail)
	ctx.Touched(key)
	ctx.Event(call.EventString, "append", key)
}

// lengthAllowed reports whether a string may have a+b bytes. If not, it replies with an error.
func lengthAllowed(ctx *call.Context, a, b int64) bool {
	if a > math.MaxInt64-b || a+b > ctx.Parameters.ProtoMaxBulk {
		ctx.Out.Error(errTooLong)
		return false
	}
	return true
}

func setrangeCommand(ctx *call.Context) {
	key, v := ctx.Args[1], ctx.Args[3]
	offset, ok := ctx.Integer(ctx.Args[2])
	if !ok {
		return
	}
	if offset < 0 {
		ctx.Out.Error(errOffset)
		return
	}
	ref, found, ok := ctx.LookupTyped(key, keyspace.TypeString)
	if !ok {
		return
	}
	old := textIf(ctx, ref, found)
	if len(v) == 0 {
		ctx.Out.Int(int64(old.Len()))
		return
	}
	if !lengthAllowed(ctx, offset, int64(len(v))) {
		return
	}
	ctx.SpendGrowth(old.Len(), int(offset)+len(v))
	ctx.Out.Int(max(int64(old.Len()), offset+int64(len(v))))
	ctx.DB.WriteAt(key, ref, int(offset), v)
	ctx.Touched(key)
	ctx.Event(call.EventString, "setrange", key)
}

func getrangeCommand(ctx *call.Context) {
	start, ok := ctx.Integer(ctx.Args[2])
	if !ok {
		return
	}
	end, ok := ctx.Integer(ctx.Args[3])
	if !ok {
		return
	}
	ref, found, ok := ctx.LookupTyped(ctx.Args[1], keyspace.TypeString)
	if !ok {
		return
	}
	if !found {
		ctx.Out.Text("")
		return
	}
	s := ctx.Text(ref)
	from, to := substring(int64(s.Len()), start, end)
	ctx.SpendBytes(to - from)
	ctx.AnswerRange(s, from, to)
}

// substring converts the inclusive indexes start and end to the range [from, to) of a string of n bytes. Negative indexes count from the
// end of the string.
func substring(n, start, end int64) (from, to int) {
	if start < 0 && end < 0 && start > end {
		return 0, 0
	}
	if start < 0 {
		start = max(0, n+start)
	}
	if end < 0 {
		end = max(0, n+end)
	}
	end = min(end, n-1)
	if start > end || n == 0 {
		return 0, 0
	}
	return int(start), int(end + 1)
}
