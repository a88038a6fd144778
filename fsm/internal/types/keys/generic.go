package keys

import (
	"bytes"
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func genericCommands() []*command.Spec {
	const (
		write    = command.Write
		readOnly = command.ReadOnly
		fast     = command.Fast
	)
	sumTips := []string{"request_policy:multi_shard", "response_policy:agg_sum"}
	return []*command.Spec{
		{Name: "del", Usage: "key [key ...]", Group: "generic", Since: "1.0.0", Complexity: "O(N) for N keys",
			Spread:  command.Spread{Scope: command.ScopeEachSlot, Join: command.JoinSum},
			Summary: "Delete keys", Flags: write, Tips: sumTips,
			Keys: command.KeyRange(1, -1, 1, command.RM|command.Delete), Handler: call.Handler(delCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "unlink", Usage: "key [key ...]", Group: "generic", Since: "4.0.0", Complexity: "O(N) for N keys",
			Spread:  command.Spread{Scope: command.ScopeEachSlot, Join: command.JoinSum},
			Summary: "Delete keys, as DEL does. Both free large values in the background", Flags: write | fast, Tips: sumTips,
			Keys: command.KeyRange(1, -1, 1, command.RM|command.Delete), Handler: call.Handler(delCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "exists", Usage: "key [key ...]", Group: "generic", Since: "1.0.0", Complexity: "O(N) for N keys",
			Spread:  command.Spread{Scope: command.ScopeEachSlot, Join: command.JoinSum},
			Summary: "Count how many of the keys exist", Flags: readOnly | fast, Tips: sumTips,
			Keys: command.KeyRange(1, -1, 1, command.RO), Handler: call.Handler(existsCommand)},
		{Name: "touch", Usage: "key [key ...]", Group: "generic", Since: "3.2.1", Complexity: "O(N) for N keys",
			Spread:  command.Spread{Scope: command.ScopeEachSlot, Join: command.JoinSum},
			Summary: "Update the access times of keys, and count those that exist", Flags: readOnly | fast | command.AlwaysTouch,
			Tips: sumTips,
			Keys: command.KeyRange(1, -1, 1, command.RO), Handler: call.Handler(touchCommand)},
		{Name: "type", Usage: "key", Group: "generic", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Return the type of a key's value", Flags: readOnly | fast,
			Keys: command.OneKey(command.RO), Handler: call.Handler(typeCommand)},
		{Name: "rename", Usage: "key newkey", Group: "generic", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Rename a key; a key that has the new name is replaced", Flags: write,
			Keys:    command.Keys(command.OneKey(command.RW|command.Access|command.Delete), command.KeyAt(2, command.OW|command.Update)),
			Handler: call.Handler(renameCommand), Replicate: call.Replicator(call.AsIs)},
		{Name: "renamenx", Usage: "key newkey", Group: "generic", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Rename a key unless the new name exists", Flags: write | fast,
			Keys:    command.Keys(command.OneKey(command.RW|command.Access|command.Delete), command.KeyAt(2, command.OW|command.Insert)),
			Handler: call.Handler(renamenxCommand), Replicate: call.Replicator(call.AsIs)},
		{Name: "copy", Usage: "source destination [DB destination-db] [REPLACE]", Group: "generic", Since: "6.2.0",
			Spread:     command.Spread{CrossesDatabase0: copyCrosses, NamesDatabases: true},
			Complexity: "O(N) for N elements", Summary: "Copy a key with its value and expiration time",
			Flags:   write | command.DenyOOM | command.Amplifies,
			Keys:    command.Keys(command.OneKey(command.RO|command.Access), command.KeyAt(2, command.OW|command.Update)),
			Handler: call.Handler(copyCommand), Replicate: call.Replicator(call.AsIs)},
		{Name: "move", Usage: "key db", Group: "generic", Since: "1.0.0", Complexity: "O(1), O(N) for a large value of N elements",
			Spread:  command.Spread{CrossesDatabase0: moveCrosses, NamesDatabases: true},
			Summary: "Move a key to another database", Flags: write | fast | command.Amplifies,
			Keys: command.OneKey(command.RW | command.Access | command.Update), Handler: call.Handler(moveCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "object", Group: "generic", Since: "2.2.3",
			Summary: "A container for commands about the storage of values", Sub: objectCommands()},
	}
}

func objectCommands() []*command.Spec {
	const ownAccess = "Counts the reads on all nodes, and fails while one of the key's nodes is down. Scripts get an error."
	key := command.KeyAt(2, command.RO)
	return []*command.Spec{
		{Name: "encoding", Usage: "key", Group: "generic", Since: "2.2.3", Complexity: "O(1)",
			Summary: "Return the encoding of a value", Flags: command.ReadOnly,
			Tips: []string{"nondeterministic_output"}, Keys: key, Handler: call.Handler(objectEncodingCommand)},
		{Name: "refcount", Usage: "key", Group: "generic", Since: "2.2.3", Complexity: "O(1)",
			Summary: "Return the number of references to a value, which is always 1", Flags: command.ReadOnly,
			Tips: []string{"nondeterministic_output"}, Keys: key, Handler: call.Handler(objectRefcountCommand),
			Differs: "Redis returns 2147483647 for shared integers. Here, values are never shared."},
		{Name: "idletime", Usage: "key", Group: "generic", Since: "2.2.3", Complexity: "O(1)",
			Summary: "Return the time since the last access to a key, in seconds; not available with an LFU policy",
			Flags:   command.ReadOnly,
			Tips:    []string{"nondeterministic_output"}, Keys: key, Handler: call.Handler(objectIdletimeCommand), Differs: ownAccess},
		{Name: "freq", Usage: "key", Group: "generic", Since: "4.0.0", Complexity: "O(1)",
			Summary: "Return the access frequency of a key; only available with an LFU policy", Flags: command.ReadOnly,
			Tips: []string{"nondeterministic_output"}, Keys: key, Handler: call.Handler(objectFreqCommand), Differs: ownAccess},
		command.HelpSub("6.2.0", call.Handler(call.Help)),
	}
}

func delCommand(ctx *call.Context) {
	n := 0
	for _, key := range ctx.Args[1:] {
		if ref, found := ctx.LookupWrite(key); found {
			ctx.DB.Delete(ref)
			ctx.Touched(key)
			ctx.Event(call.EventGeneric, "del", key)
			n++
		}
	}
	ctx.Out.Int(int64(n))
}

func existsCommand(ctx *call.Context) { countExisting(ctx, ctx.LookupNoTouch) }

func touchCommand(ctx *call.Context) {
	ctx.Access.NoTouch = false
	countExisting(ctx, ctx.Lookup)
}

// countExisting replies with the number of the command's keys that lookup finds.
func countExisting(ctx *call.Context, lookup func(key []byte) (keyspace.Ref, bool)) {
	n := 0
	for _, key := range ctx.Args[1:] {
		if _, found := lookup(key); found {
			n++
		}
	}
	ctx.Out.Int(int64(n))
}

func typeCommand(ctx *call.Context) {
	ref, found := ctx.LookupNoTouch(ctx.Args[1])
	if !found {
		ctx.Out.Status("none")
		return
	}
	ctx.Out.Status(ctx.DB.TypeName(ref))
}

func renameCommand(ctx *call.Context) {
	if rename(ctx, true) {
		ctx.Out.Status("OK")
	}
}

func renamenxCommand(ctx *call.Context) {
	if !rename(ctx, false) {
		return
	}
	ctx.Out.Int(1)
}

// rename renames the command's first key to its second, and reports whether it succeeded. If not, it has already replied, either with an
// error or with 0 for a RENAMENX whose destination exists.
func rename(ctx *call.Context, replace bool) bool {
	from, to := ctx.Args[1], ctx.Args[2]
	ref, found := ctx.LookupWrite(from)
	if !found {
		ctx.Out.Error(call.ErrNoSuchKey)
		return false
	}
	same := bytes.Equal(from, to)
	if !replace {
		if _, taken := ctx.LookupWrite(to); taken || same {
			ctx.Out.Int(0)
			return false
		}
		ref, _ = ctx.DB.Find(from)
	}
	if same {
		return true
	}
	linked, ok := linkedKeys(ctx, ref, from, to)
	if !ok {
		return false
	}
	old := ctx.OldValueOf(to)
	raw := ctx.Parameters.RawByKey(ctx.DB, ref)
	ctx.DB.Rename(ref, to)
	if raw {
		keepRaw(ctx.DB, to)
	}
	if ctx.HasLevelSizes() {
		ctx.DB.Inline(to)
	}
	ctx.Touched(from)
	ctx.TouchedIn(ctx.DBNumber, to)
	renameLinks(ctx, from, to, linked)
	ctx.Event(call.EventGeneric, "rename_from", from)
	ctx.Event(call.EventGeneric, "rename_to", to)
	ctx.Overwritten(to, old)
	return true
}

// keepRaw marks the string that was just stored at key as raw. It is for a string that was reported as raw only because of the length of
// its old key (call.Parameters.RawByKey). As in Redis, moving it to a shorter key does not make it embstr again.
func keepRaw(db *keyspace.Database, key []byte) {
	ref, _ := db.Find(key)
	ref.SetRaw()
}

func copyCommand(ctx *call.Context) {
	number, replace := ctx.DBNumber, false
	for i := 3; i < len(ctx.Args); i++ {
		switch {
		case command.IsWord(ctx.Args[i], "REPLACE"):
			replace = true
		case command.IsWord(ctx.Args[i], "DB") && i+1 < len(ctx.Args):
			i++
			var ok bool
			number, ok = databaseNumber(ctx, ctx.Args[i])
			if !ok {
				return
			}
		default:
			ctx.Out.Error(call.ErrSyntax)
			return
		}
	}
	from := ctx.Args[1]
	to := ctx.Args[2]
	other := ctx.State.Databases[number]
	if number == ctx.DBNumber && bytes.Equal(from, to) {
		ctx.Out.Error(errSameObject)
		return
	}
	ref, found := ctx.Lookup(from)
	if !found {
		ctx.Out.Int(0)
		return
	}
	spendCopy(ctx, ref)
	target, taken := ctx.LookupWriteIn(number, to)
	if taken && !replace {
		ctx.Out.Int(0)
		return
	}
	old := ctx.OldValueAt(ctx.State.Databases[number], target)
	if taken {
		other.Delete(target) // the copy is a new key, which does not inherit the access time
	}
	ref, _ = ctx.DB.Find(from)
	raw := ctx.Parameters.RawByKey(ctx.DB, ref)
	other.PutCopy(to, ctx.DB, ref)
	other.Relink(to, module.Unlink)
	if raw {
		keepRaw(other, to)
	}
	ctx.Result.Changes++
	ctx.TouchedIn(number, to)
	ctx.EventIn(number, call.EventGeneric, "copy_to", to)
	ctx.OverwrittenIn(number, to, old)
	ctx.Out.Int(1)
}

// databaseNumber parses a database number, or replies with an error.
func databaseNumber(ctx *call.Context, arg []byte) (int, bool) {
	n, ok := ctx.Integer(arg)
	if !ok {
		return 0, false
	}
	if n < math.MinInt32 || n > math.MaxInt32 {
		ctx.Out.Error(call.ErrBetween(math.MinInt32, math.MaxInt32))
		return 0, false
	}
	if n < 0 || int(n) >= len(ctx.State.Databases) {
		ctx.Out.Error(call.ErrDBIndex)
		return 0, false
	}
	if !ctx.Host.HasDatabase(int(n)) {
		ctx.OverLimit(call.ErrOtherGroup)
		return 0, false
	}
	return int(n), true
}

func moveCommand(ctx *call.Context) {
	number, ok := databaseNumber(ctx, ctx.Args[2])
	if !ok {
		return
	}
	key := ctx.Args[1]
	other := ctx.State.Databases[number]
	if number == ctx.DBNumber {
		ctx.Out.Error(errSameObject)
		return
	}
	ref, found := ctx.LookupWrite(key)
	if !found {
		ctx.Out.Int(0)
		return
	}
	if _, taken := ctx.LookupWriteIn(number, key); taken {
		ctx.Out.Int(0)
		return
	}
	spendCopy(ctx, ref)
	other.PutCopy(key, ctx.DB, ref)
	moved, _ := other.Find(key)
	moved.SetAccess(ref.Access())
	ctx.DB.Delete(ref)
	ctx.Touched(key)
	ctx.TouchedIn(number, key)
	ctx.Event(call.EventGeneric, "move_from", key)
	ctx.EventIn(number, call.EventGeneric, "move_to", key)
	ctx.Out.Int(1)
}

func objectEncodingCommand(ctx *call.Context) {
	if ref, found := ctx.Peek(ctx.DB, ctx.Args[2]); found {
		ctx.Out.Text(ctx.Parameters.EncodingName(ctx.DB, ref))
	} else {
		ctx.Out.Null()
	}
}

func objectRefcountCommand(ctx *call.Context) {
	if _, found := ctx.Peek(ctx.DB, ctx.Args[2]); found {
		ctx.Out.Int(1)
	} else {
		ctx.Out.Null()
	}
}

func objectFreqCommand(ctx *call.Context) {
	ref, found := ctx.Peek(ctx.DB, ctx.Args[2])
	switch {
	case !found:
		ctx.Out.Null()
	case !ctx.Parameters.Eviction.Policy.LFU():
		ctx.Out.Error(errNotCounted)
	case ctx.Scripted:
		answerScriptAboutUse(ctx)
	default:
		ctx.Out.Int(int64(ref.Access().Count(ctx.Access.Time, ctx.Parameters.Eviction.LFU)))
	}
}

func objectIdletimeCommand(ctx *call.Context) {
	ref, found := ctx.Peek(ctx.DB, ctx.Args[2])
	switch {
	case !found:
		ctx.Out.Null()
	case ctx.Parameters.Eviction.Policy.LFU():
		ctx.Out.Error(errNotTimed)
	case ctx.Scripted:
		answerScriptAboutUse(ctx)
	default:
		ctx.Out.Int(ref.Access().Idle(ctx.Now+ctx.Elapsed) / 1000)
	}
}

// answerScriptAboutUse answers OBJECT FREQ or OBJECT IDLETIME in a script, which must get the same reply on all nodes.
func answerScriptAboutUse(ctx *call.Context) {
	if ctx.State.Level < call.LevelDefaults {
		ctx.Out.Int(0)
		return
	}
	ctx.OverLimit(errUseInScript)
}

// spendCopy counts the work of copying the value at ref.
func spendCopy(ctx *call.Context, ref keyspace.Ref) {
	ctx.SpendGrowth(0, int(ctx.DB.Size(ref)))
	ctx.Spend(int64(ctx.DB.LargeLen(ref)) * call.WorkCopy)
}

// crossesDatabase0 reports whether exactly one of db and otherDB is database 0. otherDB is a command argument that has not been parsed.
func crossesDatabase0(db int, otherDB []byte) bool {
	n, ok := number.ParseInt(otherDB)
	return ok && (n == 0) != (db == 0)
}

func moveCrosses(db int, args [][]byte) bool { return crossesDatabase0(db, args[2]) }

func copyCrosses(db int, args [][]byte) (crosses bool) {
	for i := 3; i+1 < len(args); i++ {
		if command.IsWord(args[i], "DB") {
			i++
			crosses = crossesDatabase0(db, args[i]) // if DB is given several times, the last one wins
		}
	}
	return crosses
}
