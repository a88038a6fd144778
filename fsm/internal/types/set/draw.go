package set

import (
	"math"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/random"
	"github.com/redraftdb/redraft/fsm/value"
)

func spopCommand(ctx *call.Context) {
	switch len(ctx.Args) {
	case 2:
		popMember(ctx)
	case 3:
		popMembers(ctx)
	default:
		ctx.Out.Error(call.ErrSyntax)
	}
}

func popMember(ctx *call.Context) {
	key := ctx.Args[1]
	s, ref, ok := lookupSet(ctx, key)
	if !ok {
		return
	}
	if !ref.Found() {
		ctx.Out.Null()
		return
	}
	ctx.Spend(call.WorkNth(s.Len()))
	spendSearches(ctx, &s, 2)
	v := s.Nth(ctx.Random.IntN(s.Len()))
	ctx.Out.Bulk(ctx.Long(v.Bytes(ctx.Digits[:])))
	if v.Len() >= call.LongWord {
		v = stableMember(&s, v)
	}
	sendRemoved(ctx, key, s.Len() == 1, v)
	s.Remove(v)
	finishPop(ctx, key, s, ref, 1)
}

// stableMember returns the member v in a form that stays valid when members are removed from s, which may overwrite the bytes of any
// member. It copies v, unless v is a long member of a hash table.
func stableMember(s *value.Set, v value.Value) value.Value {
	if s.Large() != nil && v.Len() >= call.LongWord {
		return v
	}
	return value.Text(v.AppendValue(nil))
}

// finishPop stores a set from which n members were popped, and publishes the events.
func finishPop(ctx *call.Context, key []byte, s value.Set, ref keyspace.Ref, n int) {
	ctx.DB.PutSet(key, s, ref.Deadline())
	ctx.TouchedN(key, n)
	ctx.Event(call.EventSet, "spop", key)
	ctx.NotifyIfEmpty(key, s.Len())
}

// spopRebuildRatio is the ratio of removed to remaining members at which SPOP copies the remaining members to a new set.
const spopRebuildRatio = 5

// pickedBytes is roughly the memory that SPOP needs to draw a member and list it, without the member's bytes.
const pickedBytes = 32

// popMembers implements SPOP with a count.
func popMembers(ctx *call.Context) {
	count, ok := ctx.AtLeast(0, ctx.Args[2], call.ErrNotPositive)
	if !ok {
		return
	}
	key := ctx.Args[1]
	s, ref, ok := lookupSet(ctx, key)
	if !ok {
		return
	}
	if !ref.Found() || count == 0 {
		ctx.Out.Set(0)
		return
	}
	n := min(count, s.Len())
	ctx.SpendSample(s.Len(), n)
	ctx.SpendElements(ref, n, s.Len(), call.WorkStore)
	spendSearches(ctx, &s, n)
	fewRemain := (s.Len()-n)*spopRebuildRatio <= n
	renews := fewRemain && (s.Large() != nil || ctx.Parameters.Limits.Set.Listpack)
	if renews {
		ctx.Spend(int64(s.Len()-n) * call.WorkStore) // the work of renewSet
	}
	copied := min(ctx.DB.Size(ref)/int64(s.Len()), call.LongWord) // bytes of an average member; see stableMember
	ctx.GrowWorkingMemory(0, int64(n)*(pickedBytes+copied))
	picked := random.Sample(&ctx.Random, s.Len(), n, s.Nth, s.Each)
	ctx.Out.Set(n)
	for i, v := range picked {
		ctx.Out.Bulk(ctx.Long(v.Bytes(ctx.Digits[:])))
		picked[i] = stableMember(&s, v)
	}
	for _, v := range picked {
		s.Remove(v)
	}
	sendRemoved(ctx, key, s.Len() == 0, picked...)
	deadline := ref.Deadline()
	finishPop(ctx, key, s, ref, n)
	if renews && s.Len() > 0 {
		renewSet(ctx, key, deadline)
		ctx.Result.Effects.Incomplete = true
	}
}

// renewSet replaces a set with a new one with the same members, which may have a different encoding.
func renewSet(ctx *call.Context, key []byte, deadline int64) {
	ref, found, ok := ctx.LookupTyped(key, keyspace.TypeSet)
	s, _, _ := setAt(ctx, ref, found, ok)
	ctx.DB.PutSet(key, s.Rebuilt(), deadline)
}

func srandmemberCommand(ctx *call.Context) {
	switch len(ctx.Args) {
	case 2:
		s, ref, ok := lookupSet(ctx, ctx.Args[1])
		switch {
		case !ok:
		case !ref.Found():
			ctx.Out.Null()
		default:
			ctx.Spend(call.WorkNth(s.Len()))
			spendSearches(ctx, &s, 1)
			ctx.Out.Bulk(ctx.Long(s.Nth(ctx.Random.IntN(s.Len())).Bytes(ctx.Digits[:])))
		}
	case 3:
		randomMembers(ctx)
	default:
		ctx.Out.Error(call.ErrSyntax)
	}
}

// randomMembers implements SRANDMEMBER with a count.
func randomMembers(ctx *call.Context) {
	count, ok := ctx.Integer(ctx.Args[2])
	if !ok {
		return
	}
	if count == math.MinInt64 {
		ctx.Out.Error(call.ErrBetween(-math.MaxInt64, math.MaxInt64))
		return
	}
	if count < -call.MaxDrawn {
		ctx.OverLimit(call.ErrManyDrawn(ctx, -count))
		return
	}
	s, ref, ok := lookupSet(ctx, ctx.Args[1])
	switch {
	case !ok:
	case !ref.Found() || count == 0:
		ctx.Out.Array(0)
	case count < 0:
		drawMembers(ctx, &s, ref, int(-count))
	default:
		n := int(min(count, int64(s.Len())))
		ctx.SpendSample(s.Len(), n)
		ctx.SpendElements(ref, n, s.Len(), call.WorkVisit)
		if random.FindsEach(s.Len(), n) {
			spendSearches(ctx, &s, n)
		}
		picked := random.Sample(&ctx.Random, s.Len(), n, s.Nth, s.Each)
		ctx.Out.Array(len(picked))
		for _, v := range picked {
			ctx.Out.Bulk(ctx.Long(v.Bytes(ctx.Digits[:])))
		}
	}
}

// drawMembers replies with count random members, which may repeat.
func drawMembers(ctx *call.Context, s *value.Set, ref keyspace.Ref, count int) {
	nth := s.Nth
	workPerDraw := call.WorkNth(s.Len())
	if s.IsListpack() || ctx.DrawsFromList(s.Len(), count) {
		ctx.Spend(int64(s.Len()) * call.WorkVisit)
		all := make([]value.Value, 0, s.Len())
		s.Each(func(v value.Value) bool {
			all = append(all, v)
			return true
		})
		nth = func(i int) value.Value { return all[i] }
		workPerDraw = call.WorkFind
	}
	ctx.SpendElements(ref, count, s.Len(), workPerDraw)
	ctx.Out.Array(count)
	for range count {
		ctx.Out.Bulk(ctx.Long(nth(ctx.Random.IntN(s.Len())).Bytes(ctx.Digits[:])))
	}
}

// sendRemoved sends SREM for members of the set at key to the Redis replicas and the change feed, and records it as the command's effect
// (call.Effects). emptied says that no member is left.
func sendRemoved(ctx *call.Context, key []byte, emptied bool, members ...value.Value) {
	for version := range ctx.Receivers() {
		if version != call.ChangeFeed || !emptied { // the feed records DEL for a key that is gone
			ctx.SendElements(version, "SREM", key, members)
		}
	}
	if ctx.Result.Effects.Wanted {
		ctx.Effect("SREM", call.KeyAndElements(key, members)...)
	}
}
