package topk

import (
	"math"
	"math/bits"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// The shape of a sketch if TOPK.RESERVE gives only k.
const defaultWidth, defaultDepth, defaultDecay = 8, 7, 0.9

// maxIncrement is Redis' limit for an increment.
const maxIncrement = 100_000

func reserveCommand(ctx *call.Context) {
	if len(ctx.Args) != 3 && len(ctx.Args) != 6 {
		ctx.Out.Error(call.ErrArity(ctx.Name()))
		return
	}
	key := ctx.Args[1]
	if _, found := ctx.LookupWrite(key); found { // as in Redis, the type does not matter
		ctx.Out.Error(errExists)
		return
	}
	wanted, problem := parseShape(ctx.Args[2:])
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	s, ok := newSketch(wanted)
	if !ok {
		ctx.OverLimit(errTooLarge)
		return
	}
	ctx.SpendGrowth(0, int(s.Bytes()))
	datatype.Put(ctx, key, s)
	ctx.Touched(key)
	ctx.Out.Status("OK")
}

// parseShape parses k, which may be followed by the width, the depth and the decay.
func parseShape(args [][]byte) (s shape, problem string) {
	k, ok := parseSize(args[0])
	if !ok {
		return s, errK
	}
	if len(args) == 1 {
		return shape{k, defaultWidth, defaultDepth, defaultDecay}, ""
	}
	width, widthOK := parseSize(args[1])
	depth, depthOK := parseSize(args[2])
	base, decayOK := number.ParseFloat(args[3])
	switch {
	case !widthOK:
		return s, errWidth
	case !depthOK:
		return s, errDepth
	case !decayOK || !decay(base).valid():
		return s, errDecay
	}
	return shape{k, width, depth, decay(base)}, ""
}

func parseSize(arg []byte) (size uint64, ok bool) {
	n, ok := number.ParseInt(arg)
	return uint64(n), ok && 1 <= n && n <= math.MaxUint32
}

// An addition is an item and its increment.
type addition struct {
	item      []byte
	increment uint32
}

func addCommand(ctx *call.Context) {
	s, ok := lookupWritable(ctx)
	if !ok {
		return
	}
	additions := make([]addition, len(ctx.Args)-2)
	for i, item := range ctx.Args[2:] {
		additions[i] = addition{item, 1}
	}
	spendAdditions(ctx, s, additions)
	ctx.Out.Array(len(additions))
	addAll(ctx, s, additions)
}

// incrbyCommand adds the items that precede the first invalid increment, as Redis does. Each remaining item gets an error.
func incrbyCommand(ctx *call.Context) {
	pairs := ctx.Args[2:]
	if len(pairs)%2 != 0 {
		ctx.Out.Error(call.ErrArity(ctx.Name()))
		return
	}
	s, ok := lookupWritable(ctx)
	if !ok {
		return
	}
	count := len(pairs) / 2
	additions := make([]addition, 0, count)
	for i := range count {
		increment, ok := number.ParseInt(pairs[2*i+1])
		if !ok || increment < 0 || increment > maxIncrement {
			break
		}
		additions = append(additions, addition{pairs[2*i], uint32(increment)})
	}
	rejected := count - len(additions)
	ctx.KeepReply(int64(rejected * len(errIncrement)))
	spendAdditions(ctx, s, additions)
	ctx.Out.Array(count)
	addAll(ctx, s, additions)
	for range rejected {
		ctx.Out.Error(errIncrement)
	}
}

// lookupWritable is like lookup, but returns a sketch that the handler may change.
func lookupWritable(ctx *call.Context) (s *sketch, ok bool) {
	s, found, ok := datatype.Write[*sketch](ctx, ctx.Args[1])
	if ok && !found {
		ctx.Out.Error(errNotFound)
	}
	return s, ok && found
}

// spendAdditions counts the most work that additions can take, because the command must not be stopped after the first of them.
func spendAdditions(ctx *call.Context, s *sketch, additions []addition) {
	const workDecayStep, workSiftStep = 5, 2
	heapBytes := s.top.itemBytes
	for _, a := range additions {
		decaying := int64(s.depth) * workDecayStep * s.decay.maxSteps(a.increment)
		sifting := workSiftStep * int64(bits.Len64(s.k))
		ctx.Spend(workOfBuckets(s, a.item) + decaying + workOfSearch(s, a.item, heapBytes) + sifting)
		heapBytes += int64(len(a.item))
	}
}

// addAll makes the additions, and replies to each with the item that it has expelled, or with a null.
func addAll(ctx *call.Context, s *sketch, additions []addition) {
	for _, a := range additions {
		expelled := s.add(ctx.DB.Memory(), a.item, a.increment)
		if expelled.isFree() {
			ctx.Out.Null()
		} else {
			ctx.SpendUnchecked(int64(len(expelled.item) / call.BytesPerUnit))
			ctx.Out.Text(expelled.item)
		}
	}
	if len(additions) > 0 {
		ctx.Touched(ctx.Args[1])
	}
}
