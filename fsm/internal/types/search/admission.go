package search

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// By the time a write's keys are indexed, it is too late to undo the write. So the machine first calls the functions in this file, which
// stop the command if its estimated cost is too high. If an estimate turns out to be too low, catalog.Catalog.Update enforces the limits.

// affordWork stops a write that names so many indexed keys that updating the indexes would probably exceed the work limit.
func affordWork(ctx *call.Context) {
	if ctx.Spec.LastKey() > 0 { // the command has a fixed number of keys
		return
	}
	var work int64
	ctx.Spec.EachKey(ctx.Args, func(key []byte, _ bool) {
		if ctx.State.Level < call.LevelProduction {
			work += indexesFor(ctx).Prefixes()
		}
		for _, x := range covering(ctx, key) {
			work += x.Estimate()
		}
		ctx.Afford(work)
	})
}

// covering returns the indexes that cover a key.
func covering(ctx *call.Context, key []byte) []*catalog.Index {
	indexes, work := indexesFor(ctx).Covering(key)
	if ctx.State.Level >= call.LevelProduction {
		ctx.Spend(work)
	}
	return indexes
}

// The values of command.Spec.Group for the commands that write documents.
const (
	groupHash = "hash"
	groupJSON = "json"
	groupKeys = "generic"
)

// writesDocuments reports whether a command may add indexed content to a key.
func writesDocuments(spec *command.Spec) bool {
	switch spec.Group {
	case groupHash, groupJSON:
		return spec.IsWrite()
	case groupKeys:
		return spec.Is(command.DenyOOM) || copiesKey(spec)
	}
	return false
}

// writesAnyKey reports whether a command changes keys of any type, as EXPIRE does.
func writesAnyKey(spec *command.Spec) bool { return spec.Group == groupKeys && spec.IsWrite() }

// copiesKey reports whether a command copies or moves the value of its first key to its last key, possibly in another database.
func copiesKey(spec *command.Spec) bool {
	return writesAnyKey(spec) && (spec.LastKey() == 2 || spec.Spread.CrossesDatabase0 != nil)
}

// storesInDatabase0 reports whether the destination of a write is the database that has the indexes.
func storesInDatabase0(ctx *call.Context) bool {
	crosses := ctx.Spec.Spread.CrossesDatabase0
	if crosses != nil && crosses(ctx.DBNumber, ctx.Args) {
		return ctx.DBNumber != 0
	}
	return ctx.DBNumber == 0
}

// affordMemory stops a command that writes documents if indexing them would probably take more than room bytes.
func affordMemory(ctx *call.Context, room int64) {
	size := int64(logitem.Size(ctx.Args))
	switch {
	case !storesInDatabase0(ctx):
		return
	case copiesKey(ctx.Spec):
		ref, found := ctx.DB.Find(ctx.Args[1])
		if !found {
			return
		}
		size += ctx.DB.Size(ref)
	case !ctx.Spec.Is(command.DenyOOM):
		return
	}
	documents := 1
	if ctx.Spec.LastKey() < 0 {
		documents = len(ctx.Args) // at most
	}
	if indexesFor(ctx).WorstGrowth(documents, size) <= room {
		return
	}
	keys, _ := ctx.Spec.AppendKeys(nil, ctx.Args)
	if copiesKey(ctx.Spec) {
		keys = keys[len(keys)-1:]
	}
	var need int64
	for i, key := range keys {
		step := (len(ctx.Args) - 1) / len(keys) // each key is followed by its own arguments
		args := ctx.Args[1+i*step:][1:step]
		for _, x := range covering(ctx, key) {
			need += estimateGrowth(ctx, x, args, room-need)
			ctx.NeedRoom(size + need)
		}
	}
}

// estimateGrowth estimates by how many bytes the index x grows when the command writes a key. args are the arguments that follow that key.
// estimateGrowth may stop counting once the estimate exceeds room.
func estimateGrowth(ctx *call.Context, x *catalog.Index, args [][]byte, room int64) int64 {
	onJSON := x.Definition().OnJSON
	switch {
	case copiesKey(ctx.Spec):
		return x.EstimateKey(ctx.DB, ctx.Args[1], room, ctx)
	case ctx.Spec.Group == groupHash && !onJSON:
		return x.EstimateFields(args, ctx)
	case ctx.Spec.Group == groupJSON && onJSON:
		return x.EstimateJSON(args, ctx)
	case ctx.Spec.Group == groupKeys:
		return x.EstimateDump(args, ctx)
	}
	return 0
}
