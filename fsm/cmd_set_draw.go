package fsm

import (
	"math"

	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/random"
	"github.com/redraftdb/redraft/fsm/value"
)

func spopCommand(ctx *commandContext) {
	switch len(ctx.args) {
	case 2:
		ctx.popMember()
	case 3:
		ctx.popMembers()
	default:
		ctx.out.Error(errSyntax)
	}
}

func (ctx *commandContext) popMember() {
	key := ctx.args[1]
	s, ref, ok := ctx.set(key)
	if !ok {
		return
	}
	if !ref.Found() {
		ctx.out.Null()
		return
	}
	ctx.spend(workNth(s.Len()))
	v := s.Nth(ctx.random.IntN(s.Len()))
	ctx.out.Bulk(ctx.long(v.Bytes(ctx.digits[:])))
	ctx.sendRemoved(key, v)
	s.Remove(v)
	ctx.popped(key, s, ref, 1)
}

// popped stores a set from which n members were popped, and publishes the events.
func (ctx *commandContext) popped(key []byte, s value.Set, ref keyspace.Ref, n int) {
	ctx.db.PutSet(key, s, ref.Deadline())
	ctx.touchedN(key, n)
	ctx.event(EventSet, "spop", key)
	ctx.emptied(key, s.Len())
}

// spopRebuildRatio is how many times as many members SPOP must remove as it leaves, so that it copies the remaining
// members to a new set.
const spopRebuildRatio = 5

// popMembers is SPOP with a count.
func (ctx *commandContext) popMembers() {
	count, ok := ctx.atLeast(0, ctx.args[2], errNotPositive)
	if !ok {
		return
	}
	key := ctx.args[1]
	s, ref, ok := ctx.set(key)
	if !ok {
		return
	}
	if !ref.Found() || count == 0 {
		ctx.out.Set(0)
		return
	}
	n := min(count, s.Len())
	ctx.spendSample(s.Len(), n)
	ctx.spendElements(ref, n, s.Len(), workStore)
	if s.Large() != nil && (s.Len()-n)*spopRebuildRatio <= n {
		ctx.spend(int64(s.Len()-n) * workStore) // renewSet
	}
	picked := random.Sample(&ctx.random, s.Len(), n, s.Nth, s.Each)
	ctx.out.Set(n)
	for i, v := range picked {
		ctx.out.Bulk(ctx.long(v.Bytes(ctx.digits[:])))
		picked[i] = value.Text(v.AppendValue(nil)) // a removal may overwrite the bytes of another member
	}
	for _, v := range picked {
		s.Remove(v)
	}
	ctx.sendRemoved(key, picked...)
	at := ref.Deadline()
	ctx.popped(key, s, ref, n)
	if s.Large() != nil && s.Len() > 0 && s.Len()*spopRebuildRatio <= n {
		ctx.renewSet(key, at)
	}
}

// renewSet replaces a large set by a new one with the same members, which may be an intset.
func (ctx *commandContext) renewSet(key []byte, deadline int64) {
	s, _, _ := ctx.setAt(ctx.lookupTyped(key, keyspace.TypeSet))
	anew := value.NewSet(ctx.db.Memory(), ctx.state.parameters.limits.Intset)
	s.Each(func(v value.Value) bool {
		anew.Add(v)
		return true
	})
	ctx.db.PutSet(key, anew, deadline)
}

func srandmemberCommand(ctx *commandContext) {
	switch len(ctx.args) {
	case 2:
		s, ref, ok := ctx.set(ctx.args[1])
		switch {
		case !ok:
		case !ref.Found():
			ctx.out.Null()
		default:
			ctx.spend(workNth(s.Len()))
			ctx.out.Bulk(ctx.long(s.Nth(ctx.random.IntN(s.Len())).Bytes(ctx.digits[:])))
		}
	case 3:
		ctx.randomMembers()
	default:
		ctx.out.Error(errSyntax)
	}
}

// randomMembers is SRANDMEMBER with a count.
func (ctx *commandContext) randomMembers() {
	count, ok := ctx.integer(ctx.args[2])
	if !ok {
		return
	}
	if count == math.MinInt64 {
		ctx.out.Error(errBetween(-math.MaxInt64, math.MaxInt64))
		return
	}
	if count < -mostDrawn {
		ctx.out.Error(errOutOfRange)
		return
	}
	s, ref, ok := ctx.set(ctx.args[1])
	switch {
	case !ok:
	case !ref.Found() || count == 0:
		ctx.out.Array(0)
	case count < 0:
		ctx.spendElements(ref, int(-count), s.Len(), workNth(s.Len()))
		ctx.out.Array(int(-count))
		for range -count {
			ctx.out.Bulk(ctx.long(s.Nth(ctx.random.IntN(s.Len())).Bytes(ctx.digits[:])))
		}
	default:
		n := int(min(count, int64(s.Len())))
		ctx.spendSample(s.Len(), n)
		ctx.spendElements(ref, n, s.Len(), workVisit)
		picked := random.Sample(&ctx.random, s.Len(), n, s.Nth, s.Each)
		ctx.out.Array(len(picked))
		for _, v := range picked {
			ctx.out.Bulk(ctx.long(v.Bytes(ctx.digits[:])))
		}
	}
}
