package tdigest

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// workEstimate is the work of finding one estimate in a summary, and of formatting it.
const workEstimate = 15

// lookup returns the digest at the command's key. If there is none, it replies with an error.
func lookup(ctx *call.Context) (d *digest, ok bool) {
	d, found, ok := datatype.Read[*digest](ctx, ctx.Args[1])
	if ok && !found {
		ctx.Out.Error(errNotFound)
	}
	return d, ok && found
}

// summarize returns the summary of a digest. It counts the work and the memory even if the summary is cached, because that differs between
// nodes.
func summarize(ctx *call.Context, d *digest) summary {
	ctx.Spend(call.WorkStore + workCompress*int64(d.Len()))
	ctx.GrowWorkingMemory(0, placedCentroidBytes*int64(d.Len()))
	return d.summary()
}

// A parser converts an argument, or returns the error for the client.
type parser[T int64 | float64] func(arg []byte) (v T, problem string)

// parseArguments parses all arguments after the key, or replies with an error.
func parseArguments[T int64 | float64](ctx *call.Context, parse parser[T]) (values []T, ok bool) {
	values = make([]T, len(ctx.Args)-2)
	for i, arg := range ctx.Args[2:] {
		ctx.Spend(int64(len(arg) / call.DigitsPerUnit))
		v, problem := parse(arg)
		if problem != "" {
			ctx.Out.Error(problem)
			return nil, false
		}
		values[i] = v
	}
	return values, true
}

// anyNumber returns a parser that accepts any number, and returns errText for anything else.
func anyNumber(errText string) parser[float64] {
	return func(arg []byte) (v float64, problem string) {
		v, ok := number.ParseFloat(arg)
		if !ok {
			return 0, errText
		}
		return v, ""
	}
}

func parseQuantile(arg []byte) (q float64, problem string) {
	q, ok := number.ParseFloat(arg)
	switch {
	case !ok:
		return 0, errQuantile
	case !isQuantile(q):
		return 0, errQuantileRange
	}
	return q, ""
}

func isQuantile(q float64) bool { return 0 <= q && q <= 1 }

func parseRank(arg []byte) (rank int64, problem string) {
	rank, ok := number.ParseInt(arg)
	switch {
	case !ok:
		return 0, errRank
	case rank < 0:
		return 0, errRankRange
	}
	return rank, ""
}

func answerDouble(ctx *call.Context, f float64) {
	ctx.Out.Decimal(number.AppendShortest(ctx.Digits[:0], f))
}

func answerInt(ctx *call.Context, n int64) { ctx.Out.Int(n) }

// estimateEach runs a command that replies with one estimate for each argument after the key.
func estimateEach[In, Out int64 | float64](ctx *call.Context, parse parser[In], estimate func(summary, In) Out,
	answer func(*call.Context, Out)) {
	d, ok := lookup(ctx)
	if !ok {
		return
	}
	inputs, ok := parseArguments(ctx, parse)
	if !ok {
		return
	}
	ctx.Spend(workEstimate * int64(len(inputs)))
	s := summarize(ctx, d)
	ctx.Out.Array(len(inputs))
	for _, input := range inputs {
		answer(ctx, estimate(s, input))
	}
}

func quantileCommand(ctx *call.Context) {
	estimateEach(ctx, parseQuantile, summary.quantile, answerDouble)
}

func cdfCommand(ctx *call.Context) { estimateEach(ctx, anyNumber(errCDF), summary.cdf, answerDouble) }

func rankCommand(ctx *call.Context) { estimateEach(ctx, anyNumber(errValue), summary.rank, answerInt) }

func revrankCommand(ctx *call.Context) {
	estimateEach(ctx, anyNumber(errValue), summary.reverseRank, answerInt)
}

func byrankCommand(ctx *call.Context) { estimateEach(ctx, parseRank, summary.byRank, answerDouble) }

func byrevrankCommand(ctx *call.Context) {
	estimateEach(ctx, parseRank, summary.byReverseRank, answerDouble)
}

func trimmedMeanCommand(ctx *call.Context) {
	d, ok := lookup(ctx)
	if !ok {
		return
	}
	ctx.Spend(int64((len(ctx.Args[2]) + len(ctx.Args[3])) / call.DigitsPerUnit))
	low, lowOK := number.ParseFloat(ctx.Args[2])
	high, highOK := number.ParseFloat(ctx.Args[3])
	switch {
	case !lowOK:
		ctx.Out.Error(errLowCut)
	case !highOK:
		ctx.Out.Error(errHighCut)
	case !isQuantile(low) || !isQuantile(high):
		ctx.Out.Error(errCutRange)
	case low >= high:
		ctx.Out.Error(errCutOrder)
	default:
		answerDouble(ctx, summarize(ctx, d).trimmedMean(low, high))
	}
}

func minCommand(ctx *call.Context) {
	d, ok := lookup(ctx)
	if ok {
		answerDouble(ctx, d.min())
	}
}

func maxCommand(ctx *call.Context) {
	d, ok := lookup(ctx)
	if ok {
		answerDouble(ctx, d.max())
	}
}

func infoCommand(ctx *call.Context) {
	d, ok := lookup(ctx)
	if !ok {
		return
	}
	unmerged := int64(d.unmerged)
	fields := []struct {
		label string
		value int64
	}{
		{"Compression", d.compression},
		{"Capacity", int64(d.capacity())},
		{"Merged nodes", int64(d.Len()) - unmerged},
		{"Unmerged nodes", unmerged},
		{"Merged weight", d.observations() - unmerged},
		{"Unmerged weight", unmerged},
		{"Observations", d.observations()},
		{"Total compressions", d.compressions},
		{"Memory usage", d.Bytes()},
	}
	ctx.Out.Map(len(fields))
	for _, field := range fields {
		ctx.Out.Status(field.label)
		ctx.Out.Int(field.value)
	}
}
