package fsm

import (
	"bytes"
	"math"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

func genericCommands() []*command.Spec {
	const (
		w = command.Write
		r = command.ReadOnly
		f = command.Fast
	)
	sum := []string{"request_policy:multi_shard", "response_policy:agg_sum"}
	return []*command.Spec{
		{Name: "del", Usage: "key [key ...]", Group: "generic", Since: "1.0.0", Complexity: "O(N) for N keys",
			Summary: "Delete keys", Flags: w, Tips: sum,
			Keys: command.KeyRange(1, -1, 1, command.RM|command.Delete), Handler: handler(delCommand), Replicate: replicator(asIs)},
		{Name: "unlink", Usage: "key [key ...]", Group: "generic", Since: "4.0.0", Complexity: "O(N) for N keys",
			Summary: "Delete keys, as DEL does. Both free large values in the background", Flags: w | f, Tips: sum,
			Keys: command.KeyRange(1, -1, 1, command.RM|command.Delete), Handler: handler(delCommand), Replicate: replicator(asIs)},
		{Name: "exists", Usage: "key [key ...]", Group: "generic", Since: "1.0.0", Complexity: "O(N) for N keys",
			Summary: "Count how many of the keys exist", Flags: r | f, Tips: sum,
			Keys: command.KeyRange(1, -1, 1, command.RO), Handler: handler(existsCommand)},
		{Name: "touch", Usage: "key [key ...]", Group: "generic", Since: "3.2.1", Complexity: "O(N) for N keys",
			Summary: "Update the access times of keys, and count those that exist", Flags: r | f | command.AlwaysTouch, Tips: sum,
			Keys: command.KeyRange(1, -1, 1, command.RO), Handler: handler(touchCommand)},
		{Name: "type", Usage: "key", Group: "generic", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Return the type of a key's value", Flags: r | f,
			Keys: command.OneKey(command.RO), Handler: handler(typeCommand)},
		{Name: "rename", Usage: "key newkey", Group: "generic", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Rename a key; a key that has the new name is replaced", Flags: w,
			Keys:    command.Keys(command.OneKey(command.RW|command.Access|command.Delete), command.KeyAt(2, command.OW|command.Update)),
			Handler: handler(renameCommand), Replicate: replicator(asIs)},
		{Name: "renamenx", Usage: "key newkey", Group: "generic", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Rename a key unless the new name exists", Flags: w | f,
			Keys:    command.Keys(command.OneKey(command.RW|command.Access|command.Delete), command.KeyAt(2, command.OW|command.Insert)),
			Handler: handler(renamenxCommand), Replicate: replicator(asIs)},
		{Name: "copy", Usage: "source destination [DB destination-db] [REPLACE]", Group: "generic", Since: "6.2.0",
			Complexity: "O(N) for N elements", Summary: "Copy a key with its value and expiration time",
			Flags:   w | command.DenyOOM,
			Keys:    command.Keys(command.OneKey(command.RO|command.Access), command.KeyAt(2, command.OW|command.Update)),
			Handler: handler(copyCommand), Replicate: replicator(asIs)},
		{Name: "move", Usage: "key db", Group: "generic", Since: "1.0.0", Complexity: "O(1), O(N) for a large value of N elements",
			Summary: "Move a key to another database", Flags: w | f,
			Keys: command.OneKey(command.RW | command.Access | command.Update), Handler: handler(moveCommand), Replicate: replicator(asIs)},
		{Name: "object", Group: "generic", Since: "2.2.3", Summary: "A container for commands about the storage of values", Sub: objectCommands()},
	}
}

func objectCommands() []*command.Spec {
	const ownAccess = "It is about this node: each counts the reads that it serves, and the writes of all. In a script it is 0."
	key := command.KeyAt(2, command.RO)
	return []*command.Spec{
		{Name: "encoding", Usage: "key", Group: "generic", Since: "2.2.3", Complexity: "O(1)",
			Summary: "Return the encoding of a value", Flags: command.ReadOnly,
			Tips: []string{"nondeterministic_output"}, Keys: key, Handler: handler(objectEncodingCommand)},
		{Name: "refcount", Usage: "key", Group: "generic", Since: "2.2.3", Complexity: "O(1)",
			Summary: "Return the number of references to a value, which is always 1", Flags: command.ReadOnly,
			Tips: []string{"nondeterministic_output"}, Keys: key, Handler: handler(objectRefcountCommand),
			Differs: "Redis returns 2147483647 for integers that it shares. Here no values are shared."},
		{Name: "idletime", Usage: "key", Group: "generic", Since: "2.2.3", Complexity: "O(1)",
			Summary: "Return the time since the last access to a key, in seconds; not available with an LFU policy", Flags: command.ReadOnly,
			Tips: []string{"nondeterministic_output"}, Keys: key, Handler: handler(objectIdletimeCommand), Differs: ownAccess},
		{Name: "freq", Usage: "key", Group: "generic", Since: "4.0.0", Complexity: "O(1)",
			Summary: "Return the access frequency of a key; only available with an LFU policy", Flags: command.ReadOnly,
			Tips: []string{"nondeterministic_output"}, Keys: key, Handler: handler(objectFreqCommand), Differs: ownAccess},
		command.HelpSub("6.2.0", handler(helpCommand)),
	}
}

func delCommand(ctx *commandContext) {
	n := 0
	for _, key := range ctx.args[1:] {
		if ref, found := ctx.lookupWrite(key); found {
			ctx.db.Delete(ref)
			ctx.touched(key)
			ctx.event(EventGeneric, "del", key)
			n++
		}
	}
	ctx.out.Int(int64(n))
}

func existsCommand(ctx *commandContext) { ctx.countExisting(ctx.lookupNoTouch) }

func touchCommand(ctx *commandContext) {
	ctx.noTouch = false
	ctx.countExisting(ctx.lookup)
}

// countExisting answers with the number of the command's keys that look finds.
func (ctx *commandContext) countExisting(look func(key []byte) (keyspace.Ref, bool)) {
	n := 0
	for _, key := range ctx.args[1:] {
		if _, found := look(key); found {
			n++
		}
	}
	ctx.out.Int(int64(n))
}

func typeCommand(ctx *commandContext) {
	ref, found := ctx.lookupNoTouch(ctx.args[1])
	if !found {
		ctx.out.Status("none")
		return
	}
	ctx.out.Status(ref.Type().String())
}

func renameCommand(ctx *commandContext) {
	if ctx.rename(true) {
		ctx.out.Status("OK")
	}
}

func renamenxCommand(ctx *commandContext) {
	if !ctx.rename(false) {
		return
	}
	ctx.out.Int(1)
}

// rename renames the command's first key to its second one, and reports whether it did. If not, it has already answered with an
// error or another result.
func (ctx *commandContext) rename(replace bool) bool {
	from, to := ctx.args[1], ctx.args[2]
	ref, found := ctx.lookupWrite(from)
	if !found {
		ctx.out.Error(errNoSuchKey)
		return false
	}
	same := bytes.Equal(from, to)
	if !replace {
		if _, taken := ctx.lookupWrite(to); taken || same {
			ctx.out.Int(0)
			return false
		}
		ref, _ = ctx.db.Find(from)
	}
	if same {
		return true
	}
	ctx.db.Rename(ref, to)
	ctx.touched(from)
	ctx.touchedIn(ctx.number, to)
	ctx.event(EventGeneric, "rename_from", from)
	ctx.event(EventGeneric, "rename_to", to)
	return true
}

func copyCommand(ctx *commandContext) {
	number, replace := ctx.number, false
	for i := 3; i < len(ctx.args); i++ {
		switch {
		case command.IsWord(ctx.args[i], "REPLACE"):
			replace = true
		case command.IsWord(ctx.args[i], "DB") && i+1 < len(ctx.args):
			i++
			var ok bool
			if number, ok = ctx.databaseNumber(ctx.args[i]); !ok {
				return
			}
		default:
			ctx.out.Error(errSyntax)
			return
		}
	}
	from, to, other := ctx.args[1], ctx.args[2], ctx.state.databases[number]
	if number == ctx.number && bytes.Equal(from, to) {
		ctx.out.Error(errSameObject)
		return
	}
	ref, found := ctx.lookup(from)
	if !found {
		ctx.out.Int(0)
		return
	}
	ctx.spendCopy(ref)
	if old, taken := ctx.lookupWriteIn(number, to); taken && !replace {
		ctx.out.Int(0)
		return
	} else if taken {
		other.Delete(old) // the copy is a new key, which does not inherit the access time
	}
	ref, _ = ctx.db.Find(from)
	other.PutCopy(to, ctx.db, ref)
	ctx.changes++
	ctx.touchedIn(number, to)
	ctx.eventIn(number, EventGeneric, "copy_to", to)
	ctx.out.Int(1)
}

// databaseNumber parses the number of a database, or answers with an error.
func (ctx *commandContext) databaseNumber(arg []byte) (int, bool) {
	n, ok := ctx.integer(arg)
	if !ok {
		return 0, false
	}
	if n < math.MinInt32 || n > math.MaxInt32 {
		ctx.out.Error(errBetween(math.MinInt32, math.MaxInt32))
		return 0, false
	}
	if n < 0 || int(n) >= len(ctx.state.databases) {
		ctx.out.Error(errDBIndex)
		return 0, false
	}
	if !ctx.state.hasDatabase(int(n)) {
		ctx.out.Error(errOtherGroup)
		return 0, false
	}
	return int(n), true
}

func moveCommand(ctx *commandContext) {
	number, ok := ctx.databaseNumber(ctx.args[2])
	if !ok {
		return
	}
	key, other := ctx.args[1], ctx.state.databases[number]
	if number == ctx.number {
		ctx.out.Error(errSameObject)
		return
	}
	ref, found := ctx.lookupWrite(key)
	if !found {
		ctx.out.Int(0)
		return
	}
	if _, taken := ctx.lookupWriteIn(number, key); taken {
		ctx.out.Int(0)
		return
	}
	ctx.spendCopy(ref)
	other.PutCopy(key, ctx.db, ref)
	moved, _ := other.Find(key)
	moved.SetAccess(ref.Access())
	ctx.db.Delete(ref)
	ctx.touched(key)
	ctx.touchedIn(number, key)
	ctx.event(EventGeneric, "move_from", key)
	ctx.eventIn(number, EventGeneric, "move_to", key)
	ctx.out.Int(1)
}

// helpCommand is the HELP subcommand of every container command.
func helpCommand(ctx *commandContext) {
	container := ctx.spec.Parent()
	lines := command.Help(container)
	if ctx.scripted {
		if scriptHelp[container.Name] == "" {
			ctx.out.Error(errScriptForbidden)
			return
		}
		lines = strings.Split(scriptHelp[container.Name], "\n")
	}
	ctx.out.Array(len(lines))
	for _, line := range lines {
		ctx.out.Status(line)
	}
}

func objectEncodingCommand(ctx *commandContext) {
	if ref, found := ctx.peek(ctx.db, ctx.args[2]); found {
		ctx.out.Text(ref.Encoding().String())
	} else {
		ctx.out.Null()
	}
}

func objectRefcountCommand(ctx *commandContext) {
	if _, found := ctx.peek(ctx.db, ctx.args[2]); found {
		ctx.out.Int(1)
	} else {
		ctx.out.Null()
	}
}

func objectFreqCommand(ctx *commandContext) {
	ref, found := ctx.peek(ctx.db, ctx.args[2])
	switch {
	case !found:
		ctx.out.Null()
	case !ctx.state.parameters.eviction.Policy.LFU():
		ctx.out.Error(errNotCounted)
	case ctx.scripted:
		ctx.out.Int(0)
	default:
		ctx.out.Int(int64(ref.Access().Count(ctx.accessTime, ctx.state.parameters.eviction.LFU)))
	}
}

func objectIdletimeCommand(ctx *commandContext) {
	ref, found := ctx.peek(ctx.db, ctx.args[2])
	switch {
	case !found:
		ctx.out.Null()
	case ctx.state.parameters.eviction.Policy.LFU():
		ctx.out.Error(errNotTimed)
	case ctx.scripted:
		ctx.out.Int(0)
	default:
		ctx.out.Int(ref.Access().Idle(ctx.now+ctx.elapsed) / 1000)
	}
}
