package fsm

import (
	"fmt"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func databaseCommands() []*command.Spec {
	all := []string{"request_policy:all_shards", "response_policy:all_succeeded"}
	return []*command.Spec{
		{Name: "dbsize", Group: "server", Since: "1.0.0", Complexity: "O(1)",
			Spread:  command.Spread{Scope: command.ScopeAllKeys, Join: command.JoinSum},
			Summary: "Return the number of keys in the database", Flags: command.ReadOnly | command.Fast,
			Categories: command.CatKeyspace, Tips: []string{"request_policy:all_shards", "response_policy:agg_sum"},
			Handler: handler(dbsizeCommand), Hooks: call.SlotHooks{AllKeys: call.InDatabase0}},
		{Name: "flushdb", Usage: "[ASYNC | SYNC]", Group: "server", Since: "1.0.0", Complexity: "O(1)",
			Spread:  command.Spread{Scope: command.ScopeAllKeys, Join: command.JoinOK},
			Summary: "Delete all keys of the database", Flags: command.Write | command.WholeDatabase,
			Categories: command.CatKeyspace | command.CatDangerous, Tips: all, Handler: handler(flushdbCommand),
			Replicate: call.Replicator(call.AsIs), Hooks: call.SlotHooks{AllKeys: call.InDatabase0}},
		{Name: "flushall", Usage: "[ASYNC | SYNC]", Group: "server", Since: "1.0.0", Complexity: "O(1)",
			Spread:  command.Spread{Scope: command.ScopeAllDatabases, Join: command.JoinOK},
			Summary: "Delete all keys of all databases", Flags: command.Write | command.WholeDatabase,
			Categories: command.CatKeyspace | command.CatDangerous, Tips: all, Handler: handler(flushallCommand),
			Replicate: call.Replicator(call.AsIs), Hooks: call.SlotHooks{AllKeys: func(int) bool { return true }}},
		{Name: "swapdb", Usage: "index1 index2", Group: "server", Since: "4.0.0", Complexity: "O(1)",
			Spread:  command.Spread{Scope: command.ScopeShared, CrossesDatabase0: swapsDatabase0, NamesDatabases: true},
			Summary: "Swap two databases", Flags: command.Write | command.Fast | command.WholeDatabase,
			Categories: command.CatKeyspace | command.CatDangerous, Handler: handler(swapdbCommand), Replicate: call.Replicator(call.AsIs)},
	}
}

func dbsizeCommand(ctx *commandContext) { ctx.Out.Int(int64(ctx.DB.Len())) }

func flushdbCommand(ctx *commandContext) {
	ctx.flush(fmt.Sprintf("FLUSHDB of database %d", ctx.DBNumber), ctx.DBNumber, ctx.DBNumber+1)
}

func flushallCommand(ctx *commandContext) { ctx.flush(CommandFlushAll, 0, len(ctx.state.Databases)) }

// flush deletes all keys of the databases from from to to, which is excluded. The garbage collector frees their memory
// later. name is for Flush.Command.
func (ctx *commandContext) flush(name string, from, to int) {
	wanted, named := slots.All(), ctx.partial && !ctx.Scripted && len(ctx.Args) > 1
	var err error
	if last := len(ctx.Args) - 1; named {
		wanted, err = slots.Parse(string(ctx.Args[last]))
		ctx.Args = ctx.Args[:last]
	}
	if err != nil || !areFlushOptions(ctx.Args[1:]) {
		ctx.Out.Error(call.ErrSyntax)
		return
	}
	st := ctx.state
	if named && st.Foreign {
		deleteSlots(ctx, wanted)
		return
	}
	if slices.ContainsFunc(st.Databases[from:to], func(db *keyspace.Database) bool { return db.Len() > 0 }) {
		ctx.spendAwaited()
	}
	done := wanted.Intersect(st.ownership.Owned)
	keeps := from == 0 && st.keysIn(st.ownership.Owned.Minus(wanted)) > 0
	if named && from == 0 && !st.Guarded && len(st.indexes.All()) > 0 { // FLUSHDB would delete the indexes of replicas
		keeps = true
	}
	note := Flush{Command: name, Part: from == 0 && (st.Guarded || named)}
	before := st.keys()
	if keeps {
		done, from = ctx.flushSlots(wanted), 1
	} else if from == 0 && st.Guarded {
		ctx.machine.changeOwnership(func(o *Ownership) { o.Flush() }) // in the stage Given the command was refused
	}
	if from == 0 && !named && st.hasAllKeys() { // as in Redis. For a spread cluster, see DropIndexes
		st.dropIndexes()
	}
	ctx.Result.Changes += ctx.machine.flushDatabases(from, to)
	note.Keys = before - st.keys()
	if note.Part {
		note.Slots = done
	}
	noteFlush(ctx, note)
	if keeps {
		ctx.Result.Changes = 0 // so that replicas get the changes instead of the command
	} else if ctx.Result.Changes == 0 {
		call.AsIs(&ctx.Context) // as Redis does: somebody may have written to a replica
	}
	if named {
		ctx.Out.Bulk([]byte(done.String()))
	} else {
		ctx.Out.Status("OK")
	}
}

func areFlushOptions(args [][]byte) bool {
	return len(args) == 0 || len(args) == 1 && (command.IsWord(args[0], "ASYNC") || command.IsWord(args[0], "SYNC"))
}

// flushSlotsKeys is the number of deleted keys after which flushSlots begins no other slot.
const flushSlotsKeys = 20_000

// flushSlots empties wanted slots of database 0 key by key, and returns those that it has emptied. It is for a group that must keep the
// keys of other slots: during a move, and for CLUSTER FLUSHSLOT.
func (ctx *commandContext) flushSlots(wanted slots.Set) (done slots.Set) {
	deleted := 0
	for slot := range wanted.Intersect(ctx.state.ownership.Writable()).Slots() {
		if deleted >= ctx.state.deletionsPerEntry(flushSlotsKeys) {
			break
		}
		deleted += clearSlot(ctx, 0, slot)
		done.Add(slot)
	}
	return done
}

// clearSlot deletes the keys of a database in one slot, and returns their number.
func clearSlot(ctx *commandContext, number, slot int) (deleted int) {
	db := ctx.state.Databases[number]
	keys := db.StoredIn(slot)
	db.ScanSlot(uint16(slot), 0, keys, func(ref keyspace.Ref) { ctx.TouchedIn(number, db.Key(ref)) })
	deleted = db.Clear(slot, keys)
	ctx.Overspend(int64(deleted) * call.WorkStore)
	ctx.machine.changes.Add(uint64(deleted))
	return deleted
}

func swapdbCommand(ctx *commandContext) {
	a, okA := number.ParseInt(ctx.Args[1])
	if !okA || a < math.MinInt32 || a > math.MaxInt32 {
		ctx.Out.Error("ERR invalid first DB index")
		return
	}
	b, okB := number.ParseInt(ctx.Args[2])
	if !okB || b < math.MinInt32 || b > math.MaxInt32 {
		ctx.Out.Error("ERR invalid second DB index")
		return
	}
	if n := int64(len(ctx.state.Databases)); a < 0 || a >= n || b < 0 || b >= n {
		ctx.Out.Error(call.ErrDBIndex)
		return
	}
	if ctx.state.Guarded && (a == 0 || b == 0 || !ctx.state.hasDatabase(int(a))) {
		ctx.Out.Error(call.ErrOtherGroup)
		return
	}
	ctx.spendAwaited()
	ctx.machine.swapDatabases(int(a), int(b))
	ctx.beginBuilding()
	if dbs := ctx.state.Databases; a != b {
		noteFlush(ctx, Flush{Command: fmt.Sprintf("SWAPDB %d %d", a, b), Keys: uint64(dbs[a].Len() + dbs[b].Len())})
	}
	ctx.Result.Changes++
	ctx.Out.Status("OK")
}

func swapsDatabase0(_ int, args [][]byte) bool {
	return slices.ContainsFunc(args[1:], func(arg []byte) bool { n, ok := ParseInt(arg); return ok && n == 0 })
}
