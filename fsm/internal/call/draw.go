package call

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/random"
)

// MaxDrawn is the maximum number of elements that a command may draw with repetition. It limits the size of the answer.
const MaxDrawn = 1 << 24

// WorkNth returns the work of finding one of n elements by its number in canonical order.
func WorkNth(n int) int64 { return 60 + int64(n/3000) }

// drawnBytes is roughly the memory of an element in a sample, or in the list from which it is drawn.
const drawnBytes = 64

// SpendSample counts the work and the memory of random.Sample.
func (ctx *Context) SpendSample(n, count int) {
	ctx.UseMemory(int64(count) * drawnBytes)
	if random.FindsEach(n, count) {
		ctx.Spend(int64(count) * WorkNth(n))
	} else {
		ctx.Spend(int64(n) * WorkVisit)
	}
}

// DrawsFromList reports whether to copy the n elements of a table to a list before drawing count times with repetition, because that costs
// less work. It always returns false below LevelSizes. It counts the memory of the list.
func (ctx *Context) DrawsFromList(n, count int) bool {
	copies := ctx.HasLevelSizes() && int64(count)*(WorkNth(n)-WorkNth(0)) > int64(n)*WorkFind
	if copies {
		ctx.UseMemory(int64(n) * drawnBytes)
	}
	return copies
}

// ParseDraw parses the count of HRANDFIELD or ZRANDMEMBER, and the optional word after it (WITHVALUES or WITHSCORES). hasWord is set
// if the word was given. If the arguments are invalid, ParseDraw answers with an error.
func (ctx *Context) ParseDraw(word string) (count int64, hasWord, ok bool) {
	count, ok = ctx.Integer(ctx.Args[2])
	if !ok {
		return 0, false, false
	}
	hasWord = len(ctx.Args) == 4 && command.IsWord(ctx.Args[3], word)
	switch {
	case count == math.MinInt64:
		ctx.Out.Error(ErrBetween(-math.MaxInt64, math.MaxInt64))
	case len(ctx.Args) > 4 || (len(ctx.Args) == 4 && !hasWord):
		ctx.Out.Error(ErrSyntax)
	case hasWord && max(count, -count) > math.MaxInt64/2:
		ctx.Out.Error(ErrOutOfRange)
	case count < -MaxDrawn:
		ctx.OverLimit(ErrManyDrawn(ctx, -count))
	default:
		return count, hasWord, true
	}
	return 0, false, false
}
