package set

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value"
)

func sinterstoreCommand(ctx *call.Context) { storeResult(ctx, buildIntersection, "sinterstore") }
func sunionstoreCommand(ctx *call.Context) { storeResult(ctx, buildUnion, "sunionstore") }
func sdiffstoreCommand(ctx *call.Context)  { storeResult(ctx, buildDifference, "sdiffstore") }

// A builder fills an empty set with the result of an operation. It takes the same steps as Redis, because they determine
// the result's encoding and order.
type builder func(ctx *call.Context, sets []*value.Set, result *value.Set)

func buildIntersection(ctx *call.Context, sets []*value.Set, result *value.Set) {
	add := addTo(ctx, result)
	intersect(ctx, sets, func(v value.Value) bool {
		if result.Len() == 0 {
			result.ReserveSubset(sets[0]) // the smallest set is now the first
		}
		return add(v)
	})
	result.Compact()
}

func buildUnion(ctx *call.Context, sets []*value.Set, result *value.Set) {
	unite(ctx, sets, addTo(ctx, result))
}

func buildDifference(ctx *call.Context, sets []*value.Set, result *value.Set) {
	if !ctx.Parameters.Limits.Set.Listpack || sets[0] == nil || !othersAreCheaper(sets) {
		subtract(ctx, sets, addTo(ctx, result))
		return
	}
	buildUnion(ctx, sets[:1], result)
	unite(ctx, sets[1:], func(v value.Value) bool {
		ctx.Spend(ctx.WorkToFind(v.Len()))
		spendSearches(ctx, result, 1)
		result.Remove(v)
		return result.Len() > 0
	})
}

// addTo returns a visit function for an operation. The function adds each member to result, and counts the work.
func addTo(ctx *call.Context, result *value.Set) func(v value.Value) bool {
	const memberOverhead = 24 // approximate, in bytes
	return func(v value.Value) bool {
		spendSearches(ctx, result, 1)
		isNew := result.Add(v)
		if isNew {
			ctx.Spend(call.WorkStore)
			ctx.NeedMemory(int64(memberOverhead + v.Len()))
		} else {
			ctx.Spend(call.WorkFind)
		}
		return true
	}
}

// storeResult stores the result of an operation on the command's sets at the destination key.
func storeResult(ctx *call.Context, build builder, event string) {
	sets, ok := lookupOperands(ctx, ctx.Args[2:])
	if !ok {
		return
	}
	result := value.NewSet(ctx.DB.Memory(), ctx.Parameters.Limits.Intset)
	result.UseLimits(ctx.Parameters.Limits.Set)
	defer func() { dropUnfinished(ctx, result.Large()) }()
	build(ctx, sets, &result)
	key := ctx.Args[1]
	_, found := ctx.LookupWrite(key)
	old := ctx.OldValueOf(key)
	ctx.DB.PutSet(key, result, 0)
	if n := result.Len(); n > 0 {
		ctx.Touched(key)
		ctx.Overwritten(key, old)
		ctx.Event(call.EventSet, event, key)
	} else if found {
		ctx.Touched(key)
		ctx.Event(call.EventGeneric, "del", key)
	}
	ctx.Out.Int(int64(result.Len()))
}

// dropUnfinished frees a value that a command was building when Spend stopped the command. It must be deferred.
func dropUnfinished(ctx *call.Context, l value.Large) {
	if ctx.Stopped != call.NotStopped && l != nil {
		ctx.DB.FreeLater(l)
	}
}
