package cms

import (
	"math"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func initbydimCommand(ctx *call.Context) { create(ctx, parseDimensions) }

func initbyprobCommand(ctx *call.Context) { create(ctx, parseAccuracy) }

// create stores a new sketch at the command's key. parse returns its size from the two arguments after the key, or an error.
func create(ctx *call.Context, parse func(first, second []byte) (width, depth int64, problem string)) {
	key := ctx.Args[1]
	if _, found := ctx.LookupWrite(key); found {
		ctx.Out.Error(errExists)
		return
	}
	ctx.Spend(int64((len(ctx.Args[2]) + len(ctx.Args[3])) / call.DigitsPerUnit))
	width, depth, problem := parse(ctx.Args[2], ctx.Args[3])
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	if depth < 1 || width > math.MaxInt64/depth {
		ctx.Out.Error(errDimensions)
		return
	}
	s, ok := newSketch(uint64(width), uint64(depth))
	if !ok {
		ctx.OverLimit(errTooLarge)
		return
	}
	ctx.Spend(call.WorkStore)
	ctx.SpendGrowth(0, int(s.Bytes())) // this includes the pages, although a page is allocated only when it is first written
	datatype.Put(ctx, key, s)
	ctx.Touched(key)
	ctx.Out.Status("OK")
}

func parseDimensions(first, second []byte) (width, depth int64, problem string) {
	width, ok := number.ParseInt(first)
	if !ok || width < 1 {
		return 0, 0, errWidth
	}
	depth, ok = number.ParseInt(second)
	if !ok || depth < 1 {
		return 0, 0, errDepth
	}
	return width, depth, ""
}

func parseAccuracy(first, second []byte) (width, depth int64, problem string) {
	overestimate, ok := number.ParseFloat(first)
	if !ok || overestimate <= 0 || overestimate >= 1 {
		return 0, 0, errError
	}
	probability, ok := number.ParseFloat(second)
	if !ok || probability <= 0 || probability >= 1 {
		return 0, 0, errProbability
	}
	width, depth, ok = dimensionsFor(overestimate, probability)
	if !ok {
		return 0, 0, errDimensions
	}
	return width, depth, ""
}

// replicateDimensions sends CMS.INITBYPROB as CMS.INITBYDIM, because the logarithms of a replica's C library may round differently.
func replicateDimensions(ctx *call.Context) {
	width, depth, _ := parseAccuracy(ctx.Args[2], ctx.Args[3])
	ctx.Send("CMS.INITBYDIM", ctx.Args[1], call.Decimal(width), call.Decimal(depth))
}
