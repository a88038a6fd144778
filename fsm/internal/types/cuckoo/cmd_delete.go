package cuckoo

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
)

// lookupWritable returns the command's filter for a change. As in Redis, a missing key and a key of another type get the same error.
func lookupWritable(ctx *call.Context, errMissing string) (f *filter, ok bool) {
	key := ctx.Args[1]
	ref, _ := ctx.LookupWrite(key)
	if _, ok := datatype.At[*filter](ctx.DB, ref); !ok {
		ctx.Out.Error(errMissing)
		return nil, false
	}
	return datatype.Writable[*filter](ctx, key, ref), true
}

func delCommand(ctx *call.Context) {
	f, ok := lookupWritable(ctx, errDelNotFound)
	if !ok {
		return
	}
	item := ctx.Args[2]
	ctx.Spend(workOfHash(item))
	removed := f.remove(ctx.DB.Memory(), ctx, markOf(item))
	if removed {
		ctx.Touched(ctx.Args[1])
	}
	ctx.Out.Bool(removed)
}

func compactCommand(ctx *call.Context) {
	f, ok := lookupWritable(ctx, errCompactNotFound)
	if !ok {
		return
	}
	f.spendCompaction(ctx, allLayers)
	f.compact(ctx.DB.Memory(), allLayers)
	ctx.Touched(ctx.Args[1])
	ctx.Out.Status("OK")
}
