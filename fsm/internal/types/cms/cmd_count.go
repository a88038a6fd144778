package cms

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// existing returns the command's sketch, which it finds with datatype.Read or datatype.Write. If there is none, it replies with an error.
func existing(ctx *call.Context, lookup func(*call.Context, []byte) (s *sketch, found, ok bool)) (s *sketch, ok bool) {
	s, found, ok := lookup(ctx, ctx.Args[1])
	if ok && !found {
		ctx.Out.Error(errNotFound)
	}
	return s, ok && found
}

// spendRows counts the work of hashing an item, and of visiting its counter, in each row.
func spendRows(ctx *call.Context, s *sketch, item []byte) {
	const workCounter, hashedPerUnit = 2, call.BytesPerUnit / 4
	ctx.Spend(int64(s.depth) * (workCounter + int64(len(item)/hashedPerUnit)))
}

func incrbyCommand(ctx *call.Context) {
	if len(ctx.Args)%2 != 0 {
		ctx.Out.Error(call.ErrArity(ctx.Name()))
		return
	}
	s, ok := existing(ctx, datatype.Write)
	if !ok {
		return
	}
	pairs := ctx.Args[2:]
	for pair := range slices.Chunk(pairs, 2) {
		n, ok := number.ParseInt(pair[1])
		if !ok {
			ctx.Out.Error(errIncrement)
			return
		}
		if n < 0 {
			ctx.Out.Error(errNegative)
			return
		}
		spendRows(ctx, s, pair[0])
	}
	ctx.Out.Array(len(pairs) / 2)
	for pair := range slices.Chunk(pairs, 2) {
		n, _ := number.ParseInt(pair[1])
		estimate := s.increase(ctx.DB.Memory(), pair[0], uint64(n))
		if estimate == saturated && !ctx.State.Foreign { // Redis replicates the command despite this error, so a migration must not fail on it
			ctx.Out.Error(errSaturated)
		} else {
			ctx.Out.Int(int64(estimate))
		}
	}
	ctx.Touched(ctx.Args[1])
}

func queryCommand(ctx *call.Context) {
	s, ok := existing(ctx, datatype.Read)
	if !ok {
		return
	}
	items := ctx.Args[2:]
	for _, item := range items {
		spendRows(ctx, s, item)
	}
	ctx.Out.Array(len(items))
	for _, item := range items {
		ctx.Out.Int(int64(s.estimate(item)))
	}
}

func infoCommand(ctx *call.Context) {
	s, ok := existing(ctx, datatype.Read)
	if !ok {
		return
	}
	ctx.Out.Map(3)
	ctx.Out.Status("width")
	ctx.Out.Int(int64(s.width))
	ctx.Out.Status("depth")
	ctx.Out.Int(int64(s.depth))
	ctx.Out.Status("count")
	ctx.Out.Int(int64(s.total))
}
