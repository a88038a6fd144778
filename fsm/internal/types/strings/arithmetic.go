package strings

import (
	"cmp"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// An arithmetic provides the operations of INCREX for one kind of number that a string can hold. A result named problem is the error to
// reply with, or empty on success.
type arithmetic[N any] interface {
	// defaults returns the increment 1, with the smallest and the largest finite number as its bounds.
	defaults() boundedStep[N]
	// parse parses the text of an argument. name is what the error calls the argument.
	parse(name string, text []byte) (n N, problem string)
	infinite(n N) bool
	less(a, b N) bool
	// add adds finite numbers. If the sum is out of range, overflow is the sign of the sum. Otherwise it is 0.
	add(a, b N) (sum N, overflow int)
	subtract(a, b N) (difference N, problem string)

	// load returns the finite number at ref, or 0 for a missing key.
	load(ctx *call.Context, ref keyspace.Ref) (n N, problem string)
	// store makes n the value of the command's key, marks the key as changed, and publishes the keyspace event.
	store(ctx *call.Context, n N, deadline int64)
	answer(ctx *call.Context, n N)
}

var (
	_ arithmetic[int64] = integers{}
	_ arithmetic[float] = floats{}
)

// integers is the arithmetic of 64-bit integers.
type integers struct{}

func (integers) defaults() boundedStep[int64] {
	return boundedStep[int64]{1, math.MinInt64, math.MaxInt64}
}
func (integers) infinite(int64) bool               { return false }
func (integers) less(a, b int64) bool              { return a < b }
func (integers) answer(ctx *call.Context, n int64) { ctx.Out.Int(n) }

func (integers) parse(name string, text []byte) (int64, string) {
	if n, ok := number.ParseInt(text); ok {
		return n, ""
	}
	return 0, errNoInteger(name)
}

func (integers) add(a, b int64) (int64, int) {
	if sum := a + b; (sum < a) == (b < 0) { // no overflow: the sum moved in the direction of b's sign
		return sum, 0
	}
	return 0, cmp.Compare(b, 0)
}

func (integers) subtract(a, b int64) (int64, string) {
	if difference := a - b; (difference < 0) == (a < b) { // no overflow: the difference has the right sign
		return difference, ""
	}
	return 0, errAppliedOverflow
}

func (integers) load(ctx *call.Context, ref keyspace.Ref) (int64, string) {
	if !ref.Found() {
		return 0, ""
	}
	if n, ok := ctx.DB.IntAt(ref); ok {
		return n, ""
	}
	return 0, call.ErrNotInteger
}

func (integers) store(ctx *call.Context, n, deadline int64) {
	ctx.DB.PutInt(ctx.Args[1], n, deadline)
	ctx.Touched(ctx.Args[1])
	ctx.Event(call.EventString, "incrby", ctx.Args[1])
}

// floats is the arithmetic of INCRBYFLOAT.
type floats struct{}

type float = *number.LongDouble

func (floats) defaults() boundedStep[float] {
	largest := number.MaxLongDouble()
	return boundedStep[float]{number.NewLongDouble(1), largest.Neg(), largest}
}

func (floats) infinite(n float) bool               { return n.IsInf() }
func (floats) less(a, b float) bool                { return a.Cmp(b) < 0 }
func (f floats) answer(ctx *call.Context, n float) { ctx.Out.Decimal(f.format(ctx, n)) }

// format returns the digits of n, in ctx.Scratch. There may be thousands, and each takes about a unit of work.
func (floats) format(ctx *call.Context, n float) []byte {
	ctx.Scratch = n.Append(ctx.Scratch[:0])
	ctx.SpendUnchecked(int64(len(ctx.Scratch)))
	return ctx.Scratch
}

func (floats) parse(name string, text []byte) (float, string) {
	if n, ok := number.ParseLongDouble(text); ok {
		return n, ""
	}
	return nil, errNoFloat(name)
}

func (floats) add(a, b float) (float, int) {
	if sum, ok := a.Add(b); ok {
		return sum, 0
	}
	return nil, b.Cmp(number.NewLongDouble(0))
}

func (floats) subtract(a, b float) (float, string) {
	if difference, ok := a.Add(b.Neg()); ok {
		return difference, ""
	}
	return nil, errAppliedInfinite
}

func (floats) load(ctx *call.Context, ref keyspace.Ref) (float, string) {
	if !ref.Found() {
		return number.NewLongDouble(0), ""
	}
	n, ok := number.ParseLongDouble(ctx.Text(ref).Flat) // this fails for a paged string, which is too long for a number anyway
	switch {
	case !ok:
		return nil, call.ErrNotFloat
	case n.IsInf():
		return nil, errInfiniteValue
	default:
		return n, ""
	}
}

func (f floats) store(ctx *call.Context, n float, deadline int64) {
	ctx.DB.PutText(ctx.Args[1], f.format(ctx, n), deadline)
	ctx.Touched(ctx.Args[1])
	ctx.Event(call.EventString, "incrbyfloat", ctx.Args[1])
}
