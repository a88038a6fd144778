package fsm

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func databaseCommands() []*command.Spec {
	all := []string{"request_policy:all_shards", "response_policy:all_succeeded"}
	return []*command.Spec{
		{Name: "dbsize", Group: "server", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Return the number of keys in the database", Flags: command.ReadOnly | command.Fast,
			Categories: command.CatKeyspace, Tips: []string{"request_policy:all_shards", "response_policy:agg_sum"},
			Handler: handler(dbsizeCommand), Hooks: slotHooks{allKeys: inDatabase0}},
		{Name: "flushdb", Usage: "[ASYNC | SYNC]", Group: "server", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Delete all keys of the database", Flags: command.Write | command.WholeDatabase,
			Categories: command.CatKeyspace | command.CatDangerous, Tips: all, Handler: handler(flushdbCommand),
			Replicate: replicator(asIs), Hooks: slotHooks{allKeys: inDatabase0}},
		{Name: "flushall", Usage: "[ASYNC | SYNC]", Group: "server", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Delete all keys of all databases", Flags: command.Write | command.WholeDatabase,
			Categories: command.CatKeyspace | command.CatDangerous, Tips: all, Handler: handler(flushallCommand),
			Replicate: replicator(asIs), Hooks: slotHooks{allKeys: func(int) bool { return true }}},
		{Name: "swapdb", Usage: "index1 index2", Group: "server", Since: "4.0.0", Complexity: "O(1)",
			Summary: "Swap two databases", Flags: command.Write | command.Fast | command.WholeDatabase,
			Categories: command.CatKeyspace | command.CatDangerous, Handler: handler(swapdbCommand), Replicate: replicator(asIs)},
	}
}

func dbsizeCommand(ctx *commandContext) { ctx.out.Int(int64(ctx.db.Len())) }

func flushdbCommand(ctx *commandContext) { ctx.flush(ctx.number, ctx.number+1) }

func flushallCommand(ctx *commandContext) { ctx.flush(0, len(ctx.state.databases)) }

// flush deletes all keys of the databases from from to to, which is excluded. The garbage collector frees their memory
// later.
func (ctx *commandContext) flush(from, to int) {
	wanted, named := slots.All(), ctx.partial && !ctx.scripted && len(ctx.args) > 1
	var err error
	if last := len(ctx.args) - 1; named {
		wanted, err = slots.Parse(string(ctx.args[last]))
		ctx.args = ctx.args[:last]
	}
	if err != nil || !areFlushOptions(ctx.args[1:]) {
		ctx.out.Error(errSyntax)
		return
	}
	st := ctx.state
	if slices.ContainsFunc(st.databases[from:to], func(db *keyspace.Database) bool { return db.Len() > 0 }) {
		ctx.spendAwaited()
	}
	done, keeps := wanted.Intersect(st.ownership.Owned), from == 0 && st.keysIn(st.ownership.Owned.Minus(wanted)) > 0
	if keeps {
		done, from = ctx.flushSlots(wanted), 1
	} else if from == 0 && st.guarded {
		ctx.machine.changeOwnership(func(o *Ownership) { o.Flush() }) // in the stage Given the command was refused
	}
	for i := from; i < to; i++ {
		ctx.flushOne(i)
	}
	ctx.flushed()
	if keeps {
		ctx.changes = 0 // so that replicas get the changes instead of the command
	} else if ctx.changes == 0 {
		asIs(ctx) // as Redis does: somebody may have written to a replica
	}
	if named {
		ctx.out.Bulk([]byte(done.String()))
	} else {
		ctx.out.Status("OK")
	}
}

func areFlushOptions(args [][]byte) bool {
	return len(args) == 0 || len(args) == 1 && (command.IsWord(args[0], "ASYNC") || command.IsWord(args[0], "SYNC"))
}

// flushSlotsKeys is the number of deleted keys after which flushSlots begins no other slot.
const flushSlotsKeys = 20_000

// flushSlots empties wanted slots of database 0 key by key, and returns those that it has emptied. It is for a group that must keep the
// keys of other slots, which happens only during a move.
func (ctx *commandContext) flushSlots(wanted slots.Set) (done slots.Set) {
	db, deleted := ctx.state.databases[0], 0
	for slot := range wanted.Intersect(ctx.state.ownership.Writable()).Slots() {
		if deleted >= flushSlotsKeys {
			break
		}
		keys := db.StoredIn(slot)
		db.ScanSlot(uint16(slot), 0, keys, func(ref keyspace.Ref) { ctx.touchedIn(0, db.Key(ref)) })
		deleted += db.Clear(slot, keys)
		done.Add(slot)
	}
	ctx.overspend(int64(deleted) * workStore)
	ctx.machine.changes.Add(uint64(deleted))
	return done
}

// flushed tells the tracker that any key may have changed.
func (ctx *commandContext) flushed() {
	if ctx.machine.tracker != nil {
		ctx.machine.tracker.Flushed(ctx.machine.author)
	}
}

func (ctx *commandContext) flushOne(number int) {
	st := ctx.state
	keys := st.databases[number].Len()
	if keys == 0 {
		return
	}
	ctx.changes += uint64(keys)
	ctx.machine.databaseReplaced(number, nil)
	st.recent.DatabaseFlushed(st.index, number)
	if st.replicating() {
		ctx.machine.unsent.flushed = append(ctx.machine.unsent.flushed, number)
	}
	ctx.machine.lazyFreed += uint64(keys)
	st.databases[number] = st.newDatabase()
	st.restrict()
	ctx.machine.reportAdded()
	st.signalAll(number)
}

func swapdbCommand(ctx *commandContext) {
	a, okA := number.ParseInt(ctx.args[1])
	if !okA || a < math.MinInt32 || a > math.MaxInt32 {
		ctx.out.Error("ERR invalid first DB index")
		return
	}
	b, okB := number.ParseInt(ctx.args[2])
	if !okB || b < math.MinInt32 || b > math.MaxInt32 {
		ctx.out.Error("ERR invalid second DB index")
		return
	}
	dbs := ctx.state.databases
	if n := int64(len(dbs)); a < 0 || a >= n || b < 0 || b >= n {
		ctx.out.Error(errDBIndex)
		return
	}
	if ctx.state.guarded && (a == 0 || b == 0 || !ctx.state.hasDatabase(int(a))) {
		ctx.out.Error(errOtherGroup)
		return
	}
	ctx.spendAwaited()
	ctx.machine.databaseReplaced(int(a), dbs[b])
	ctx.machine.databaseReplaced(int(b), dbs[a])
	dbs[a], dbs[b] = dbs[b], dbs[a]
	ctx.machine.reportAdded()
	for _, number := range []int{int(a), int(b)} {
		ctx.state.recent.DatabaseSwapped(ctx.state.index, number)
		ctx.state.signalAll(number)
		ctx.machine.tails.touchedAll()
	}
	if a != b {
		ctx.flushed()
	}
	ctx.changes++
	ctx.out.Status("OK")
}
