package tdigest

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/value/number"
)

const defaultCompression = 100

// workCompress is the work of compressing a digest, for each centroid.
const workCompress = 1

func createCommand(ctx *call.Context) {
	key, options := ctx.Args[1], ctx.Args[2:]
	if len(options) != 0 && len(options) != 2 {
		ctx.Out.Error(call.ErrArity(ctx.Name()))
		return
	}
	_, found, ok := datatype.Read[*digest](ctx, key)
	if !ok {
		return
	}
	compression, problem := int64(defaultCompression), ""
	switch {
	case found:
		problem = errExists
	case indexOfWord(options, "COMPRESSION") >= 0:
		compression, problem = parseCompression(options[1])
	case len(options) > 0:
		problem = errKeyword
	}
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	d, ok := newDigest(compression)
	if !ok {
		ctx.OverLimit(errTooLarge)
		return
	}
	ctx.SpendGrowth(0, int(d.Bytes()))
	datatype.Put(ctx, key, d)
	ctx.Touched(key)
	ctx.Out.Status("OK")
}

func parseCompression(arg []byte) (compression int64, problem string) {
	compression, ok := number.ParseInt(arg)
	switch {
	case !ok:
		return 0, errCompression
	case compression <= 0:
		return 0, errCompressionRange
	}
	return compression, ""
}

// indexOfWord returns the index of the first argument that is the given keyword, or -1.
func indexOfWord(args [][]byte, word string) int {
	return slices.IndexFunc(args, func(arg []byte) bool { return command.IsWord(arg, word) })
}

// lookupWritable is like lookup, but returns a digest that the handler may change.
func lookupWritable(ctx *call.Context) (d *digest, ok bool) {
	d, found, ok := datatype.Write[*digest](ctx, ctx.Args[1])
	if ok && !found {
		ctx.Out.Error(errNotFound)
	}
	return d, ok && found
}

func resetCommand(ctx *call.Context) {
	d, ok := lookupWritable(ctx)
	if !ok {
		return
	}
	*d = digest{compression: d.compression}
	ctx.Touched(ctx.Args[1])
	ctx.Out.Status("OK")
}

func addCommand(ctx *call.Context) {
	d, ok := lookupWritable(ctx)
	if !ok {
		return
	}
	values, ok := parseArguments(ctx, parseObservation)
	if !ok {
		return
	}
	spendAdding(ctx, d, len(values))
	ok = d.addAll(ctx.DB.Memory(), values)
	if !ok {
		ctx.Out.Error(errOverflow)
		return
	}
	ctx.Touched(ctx.Args[1])
	ctx.Out.Status("OK")
}

func parseObservation(arg []byte) (v float64, problem string) {
	v, ok := number.ParseFloat(arg)
	switch {
	case !ok:
		return 0, errObservation
	case !isFinite(v):
		return 0, errObservationRange
	}
	return v, ""
}

// spendAdding counts the work of adding n centroids to a digest. The work for a new centroid includes its share of later compressions,
// and of moving the list of chunks when one of them is split.
func spendAdding(ctx *call.Context, d *digest, n int) {
	const workInsert, centroidsPerUnit = 20, chunkLen * chunkLen / 2
	longest := min(d.Len()+n, d.capacity())
	ctx.Spend(int64(n) * int64(workInsert+longest/centroidsPerUnit))
	if n > d.room() {
		ctx.Spend(workCompress * int64(d.Len()))
		ctx.GrowWorkingMemory(0, centroidBytes*int64(d.Len()))
	}
}
