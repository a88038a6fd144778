package search

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/slots"
)

// deleteWork is the number of units of work after which deleteInSlots does not start another slot: about 20 ms.
const deleteWork = 1_000_000

func deletesKeys(args [][]byte) bool { return len(args) == 3 && command.IsWord(args[2], "DD") }

func dropCommand(ctx *call.Context) {
	if isPartial(ctx) {
		deleteInSlots(ctx)
	} else {
		redefining(drop)(ctx)
	}
}

func drop(ctx *call.Context) {
	x := lookup(ctx, ctx.Args[1], errDropUnknownIndex)
	switch {
	case x == nil:
	case len(ctx.Args) == 2 || (len(ctx.Args) == 3 && len(ctx.Args[2]) == 0): // redis-py may send an empty string instead of DD
		remove(ctx, x)
	case !deletesKeys(ctx.Args):
		ctx.Out.Error(errArgument)
	case ctx.State.Guarded && isNested(ctx):
		ctx.Out.Error(errNestedDelete)
	case ctx.State.Guarded:
		ctx.Out.Error(ErrChanging)
	case ctx.State.Foreign && x.Building():
		// The other server has already deleted the keys, and its replication stream cannot wait for the build to finish.
		deleteKeys(ctx, keysWhenBuilt(ctx, x))
		remove(ctx, x)
	case mayDeleteKeys(ctx, x):
		deleteKeys(ctx, slices.Collect(x.Keys()))
		remove(ctx, x)
	}
}

// remove drops an index. Redis replicas get the command without DD, followed by a DEL for each key that the command has deleted.
func remove(ctx *call.Context, x *catalog.Index) {
	indexesFor(ctx).Drop(x)
	send(ctx, []byte(x.Name()))
	redefined(ctx)
}

// keysWhenBuilt returns the keys that x will contain when it is complete. It tests each key by adding it to a scratch index. The scratch
// index is replaced every few keys, because a large vector graph takes minutes to build.
func keysWhenBuilt(ctx *call.Context, x *catalog.Index) (keys []string) {
	const scratchKeys = 16
	scratch := index.New(x.Definition())
	for cursor, more := uint64(0), true; more; more = cursor != 0 {
		cursor = ctx.DB.ScanStored(cursor, func(ref keyspace.Ref) {
			key := ctx.DB.Key(ref)
			ctx.SpendUnchecked(call.WorkKey + scratch.Update(ctx.DB, key))
			if scratch.Has(key) {
				keys = append(keys, string(key))
			}
			if scratch.Len() == scratchKeys {
				scratch = index.New(x.Definition())
			}
		})
	}
	return keys
}

// mayDeleteKeys reports whether the keys of an index can be deleted. If not, it answers with an error.
func mayDeleteKeys(ctx *call.Context, x *catalog.Index) bool {
	if x.Building() {
		ctx.Out.Error(errBuilding(ctx))
		return false
	}
	return permitted(ctx, x.Definition(), command.Delete)
}

// deleteInSlots is one group's share of FT.DROPINDEX DD. As with FLUSHDB, an extra last argument lists slots. It deletes
// the index's keys in as many of those slots as its work limit allows, and replies with the slots that it has finished.
// The server drops the index when all slots are done.
func deleteInSlots(ctx *call.Context) {
	wanted, err := slots.Parse(string(ctx.Args[len(ctx.Args)-1]))
	if err != nil {
		ctx.Out.Error(call.ErrSyntax)
		return
	}
	x := lookup(ctx, ctx.Args[1], errDropUnknownIndex)
	if x == nil || !mayDeleteKeys(ctx, x) {
		return
	}
	var done slots.Set
	stopBudget := ctx.Budget - min(deleteWork, ctx.Budget/2)
	for slot := range wanted.Intersect(machine.ContextOf(ctx).State.Ownership.Writable()).Slots() {
		deleteKeys(ctx, keysInSlot(ctx, x, slot))
		updateForCommand(machine.ContextOf(ctx))
		done.Add(slot)
		if ctx.Budget < stopBudget {
			break
		}
	}
	ctx.Out.Text(done.String())
}

func keysInSlot(ctx *call.Context, x *catalog.Index, slot int) (keys []string) {
	ctx.Spend(call.WorkKey * int64(ctx.DB.StoredIn(slot)))
	ctx.DB.ScanSlot(uint16(slot), 0, ctx.DB.StoredIn(slot), func(ref keyspace.Ref) {
		if key := ctx.DB.Key(ref); x.Has(key) {
			keys = append(keys, string(key))
		}
	})
	return keys
}

func deleteKeys(ctx *call.Context, keys []string) {
	ctx.Spend(call.WorkStore * int64(len(keys)))
	for _, name := range keys {
		key := []byte(name)
		if ref, found := ctx.LookupWrite(key); found {
			ctx.DB.Delete(ref)
			ctx.Touched(key)
			ctx.Event(call.EventGeneric, "del", key)
		}
	}
}
