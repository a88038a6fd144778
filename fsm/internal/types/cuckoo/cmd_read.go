package cuckoo

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
)

// lookupItems returns the command's filter or nil, and counts the work for its items. As in Redis, a key of another type is not an error.
func lookupItems(ctx *call.Context) *filter {
	ref, _ := ctx.Lookup(ctx.Args[1])
	f, ok := datatype.At[*filter](ctx.DB, ref)
	if !ok {
		return nil
	}
	for _, item := range ctx.Args[2:] {
		ctx.Spend(workOfHash(item) + f.workOfLookup())
	}
	return f
}

func existsCommand(ctx *call.Context) { answerExists(ctx, lookupItems(ctx)) }

func mexistsCommand(ctx *call.Context) {
	f := lookupItems(ctx)
	ctx.Out.Array(len(ctx.Args) - 2)
	answerExists(ctx, f)
}

func answerExists(ctx *call.Context, f *filter) {
	for _, item := range ctx.Args[2:] {
		ctx.Out.Bool(f != nil && f.has(markOf(item)))
	}
}

func countCommand(ctx *call.Context) {
	f := lookupItems(ctx)
	if f == nil {
		ctx.Out.Int(0)
		return
	}
	ctx.Out.Int(f.count(markOf(ctx.Args[2])))
}

// lookupExisting returns the command's filter. If the key does not exist, it replies with an error.
func lookupExisting(ctx *call.Context) (f *filter, ok bool) {
	f, found, ok := datatype.Read[*filter](ctx, ctx.Args[1])
	if ok && !found {
		ctx.Out.Error(errNotFound)
	}
	return f, ok && found
}

func infoCommand(ctx *call.Context) {
	f, ok := lookupExisting(ctx)
	if !ok {
		return
	}
	const redisFilterBytes, redisLayerBytes = 40, 16 // with these, the size is the same as in Redis
	layers := uint64(len(f.layers))
	fields := [...]struct {
		label string
		value uint64
	}{
		{"Size", redisFilterBytes + redisLayerBytes*layers + f.last().end()},
		{"Number of buckets", f.buckets},
		{"Number of filters", layers},
		{"Number of items inserted", f.items},
		{"Number of items deleted", f.deletes},
		{"Bucket size", f.bucketSize},
		{"Expansion rate", f.expansion},
		{"Max iterations", f.iterations},
	}
	ctx.Out.Map(len(fields))
	for _, field := range fields {
		ctx.Out.Status(field.label)
		ctx.Out.Int(int64(field.value))
	}
}

func debugCommand(ctx *call.Context) {
	f, ok := lookupExisting(ctx)
	if !ok {
		return
	}
	ctx.Out.Text(fmt.Sprintf("bktsize:%d buckets:%d items:%d deletes:%d filters:%d max_iterations:%d expansion:%d",
		f.bucketSize, f.buckets, f.items, f.deletes, len(f.layers), f.iterations, f.expansion))
}
