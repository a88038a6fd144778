package databases

import (
	"fmt"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/types/search"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func databaseCommands() []*command.Spec {
	allShards := []string{"request_policy:all_shards", "response_policy:all_succeeded"}
	return []*command.Spec{
		{Name: "dbsize", Group: "server", Since: "1.0.0", Complexity: "O(1)",
			Spread:  command.Spread{Scope: command.ScopeAllKeys, Join: command.JoinSum},
			Summary: "Return the number of keys in the database", Flags: command.ReadOnly | command.Fast,
			Categories: command.CatKeyspace, Tips: []string{"request_policy:all_shards", "response_policy:agg_sum"},
			Handler: machine.Handler(dbsizeCommand), Hooks: call.SlotHooks{AllKeys: call.InDatabase0}},
		{Name: "flushdb", Usage: "[ASYNC | SYNC]", Group: "server", Since: "1.0.0", Complexity: "O(1)",
			Spread:  command.Spread{Scope: command.ScopeAllKeys, Join: command.JoinOK},
			Summary: "Delete all keys of the database", Flags: command.Write | command.WholeDatabase,
			Categories: command.CatKeyspace | command.CatDangerous, Tips: allShards, Handler: machine.Handler(flushdbCommand),
			Replicate: call.Replicator(call.AsIs), Hooks: call.SlotHooks{AllKeys: call.InDatabase0}},
		{Name: "flushall", Usage: "[ASYNC | SYNC]", Group: "server", Since: "1.0.0", Complexity: "O(1)",
			Spread:  command.Spread{Scope: command.ScopeAllDatabases, Join: command.JoinOK},
			Summary: "Delete all keys of all databases", Flags: command.Write | command.WholeDatabase,
			Categories: command.CatKeyspace | command.CatDangerous, Tips: allShards, Handler: machine.Handler(flushallCommand),
			Replicate: call.Replicator(call.AsIs), Hooks: call.SlotHooks{AllKeys: func(int) bool { return true }}},
		{Name: "swapdb", Usage: "index1 index2", Group: "server", Since: "4.0.0", Complexity: "O(1)",
			Spread:  command.Spread{Scope: command.ScopeShared, CrossesDatabase0: swapsDatabase0, NamesDatabases: true},
			Summary: "Swap two databases", Flags: command.Write | command.Fast | command.WholeDatabase,
			Categories: command.CatKeyspace | command.CatDangerous, Handler: machine.Handler(swapdbCommand), Replicate: call.Replicator(call.AsIs)},
	}
}

func dbsizeCommand(ctx *machine.Context) { ctx.Out.Int(int64(ctx.DB.Len())) }

func swapdbCommand(ctx *machine.Context) {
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
	if n := int64(len(ctx.State.Databases)); a < 0 || a >= n || b < 0 || b >= n {
		ctx.Out.Error(call.ErrDBIndex)
		return
	}
	staysInGroup := a != 0 && b != 0 && ctx.State.HasDatabase(int(a))
	if ctx.State.Guarded && !staysInGroup {
		ctx.OverLimit(call.ErrOtherGroup)
		return
	}
	spendAwaited(ctx)
	ctx.Machine.SwapDatabases(int(a), int(b))
	search.BeginBuilding(ctx)
	if dbs := ctx.State.Databases; a != b {
		noteFlush(ctx, Flush{Command: fmt.Sprintf("SWAPDB %d %d", a, b), Keys: uint64(dbs[a].Len() + dbs[b].Len())})
	}
	ctx.Result.Changes++
	ctx.Out.Status("OK")
}

func swapsDatabase0(_ int, args [][]byte) bool {
	return slices.ContainsFunc(args[1:], func(arg []byte) bool {
		n, ok := number.ParseInt(arg)
		return ok && n == 0
	})
}

// spendAwaited counts the work of looking at each key that blocking commands wait for, when databases are emptied or swapped.
func spendAwaited(ctx *machine.Context) {
	if ctx.CountsAllWork() {
		ctx.Spend(2 * call.WorkFind * int64(ctx.State.Blocked.Waits()))
	}
}
