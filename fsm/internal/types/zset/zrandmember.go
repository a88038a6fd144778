package zset

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/random"
	"github.com/redraftdb/redraft/fsm/value"
)

func zrandmemberCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "zrandmember", Usage: "key options=[count [WITHSCORES]]", Group: "sorted-set", Since: "6.2.0",
			Complexity: "O(M log N) for M members of N", Summary: "Return random members", Flags: command.ReadOnly,
			Keys: command.OneKey(command.RO | command.Access), Tips: []string{"nondeterministic_output"},
			Differs: "A count below -16777216 is out of range, so that the reply cannot use unbounded memory.",
			Handler: call.Handler(zrandmemberCommand)},
	}
}

func zrandmemberCommand(ctx *call.Context) {
	if len(ctx.Args) > 2 {
		randomScored(ctx)
		return
	}
	z, ref, ok := lookupZSet(ctx, ctx.Args[1])
	switch {
	case !ok:
	case !ref.Found():
		ctx.Out.Null()
	default:
		ctx.Spend(call.WorkNth(z.Len()))
		member, _ := z.Nth(ctx.Random.IntN(z.Len()))
		ctx.Out.Bulk(ctx.Long(member.Bytes(ctx.Digits[:])))
	}
}

// randomScored implements ZRANDMEMBER with a count.
func randomScored(ctx *call.Context) {
	count, withScores, ok := ctx.ParseDraw("WITHSCORES")
	if !ok {
		return
	}
	z, ref, ok := lookupZSet(ctx, ctx.Args[1])
	if !ok {
		return
	}
	if !ref.Found() || count == 0 {
		ctx.Out.Array(0)
		return
	}
	n := z.Len()
	if count < 0 {
		workPerDraw := call.WorkNth(n)
		if ctx.HasLevelSizes() {
			workPerDraw = call.WorkNth(0) // in a tree the work hardly grows with n
		}
		ctx.SpendElements(ref, int(-count), n, workPerDraw)
		show := beginMembers(ctx, int(-count), withScores)
		for range -count {
			show(z.Nth(ctx.Random.IntN(n)))
		}
		return
	}
	sampleSize := int(min(count, int64(n)))
	ctx.SpendSample(n, sampleSize)
	ctx.SpendElements(ref, sampleSize, n, call.WorkVisit)
	show := beginMembers(ctx, sampleSize, withScores)
	type pair struct {
		member value.Value
		score  float64
	}
	nth := func(i int) pair {
		member, score := z.Nth(i)
		return pair{member, score}
	}
	each := func(visit func(p pair) bool) {
		z.Each(func(member value.Value, score float64) bool { return visit(pair{member, score}) })
	}
	for _, p := range random.Sample(&ctx.Random, n, sampleSize, nth, each) {
		show(p.member, p.score)
	}
}
