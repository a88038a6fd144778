package fsm

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func zpopCommands() []*command.Spec {
	const w = command.Write
	pop := command.RW | command.Access | command.Delete
	return []*command.Spec{
		{Name: "zpopmin", Usage: "key [count]", Group: "sorted-set", Since: "5.0.0", Complexity: "O(M log N) for M members of N",
			Summary: "Remove and return the members with the lowest scores", Flags: w | command.Fast,
			Keys: command.OneKey(pop), Handler: handler(zpopminCommand), Replicate: replicator(asIs)},
		{Name: "zpopmax", Usage: "key [count]", Group: "sorted-set", Since: "5.0.0", Complexity: "O(M log N) for M members of N",
			Summary: "Remove and return the members with the highest scores", Flags: w | command.Fast,
			Keys: command.OneKey(pop), Handler: handler(zpopmaxCommand), Replicate: replicator(asIs)},
		{Name: "zmpop", Usage: "numkeys key [key ...] <MIN | MAX> [COUNT count]", Group: "sorted-set", Since: "7.0.0",
			Complexity: "O(K + M log N) for K keys and M members of N",
			Summary:    "Remove and return the members with the lowest or highest scores of the first sorted set that exists", Flags: w,
			Keys: command.KeyNum(1, pop), Handler: handler(zmpopCommand), Replicate: replicator(asMultiPop)},
	}
}

// zpop says what to pop from a sorted set, and the form of the answer.
type zpop struct {
	max     bool // the highest scores, not the lowest
	count   int  // the most members to pop, at least 1
	nested  bool // each member with its score is an array
	withKey bool // the answer begins with the key
}

// zpopFirst pops from the first of the keys that exists, and answers. If none exists, it does not answer and returns false.
// If that key has another type, it answers with an error and returns true.
func (ctx *commandContext) zpopFirst(keys [][]byte, p zpop) (answered bool) {
	for _, key := range keys {
		z, ref, ok := ctx.zset(key)
		if !ok {
			return true
		}
		if ref.Found() {
			ctx.zpopFrom(key, z, ref, p)
			return true
		}
	}
	return false
}

// zpopFrom pops from the sorted set z, which zset returned with ref.
func (ctx *commandContext) zpopFrom(key []byte, z value.ZSet, ref keyspace.Ref, p zpop) {
	n := min(p.count, z.Len())
	from, event := 0, "zpopmin"
	if p.max {
		from, event = z.Len()-n, "zpopmax"
	}
	ctx.spendElements(ref, n, z.Len(), workFind)
	switch {
	case p.withKey && p.nested:
		ctx.out.Array(2)
		ctx.out.Bulk(key)
		ctx.out.Array(n)
	case p.withKey:
		ctx.out.Array(2*n + 1)
		ctx.out.Bulk(key)
	case p.nested:
		ctx.out.Array(n)
	default:
		ctx.out.Array(2 * n)
	}
	z.Range(from, from+n, p.max, func(member value.Value, score float64) bool {
		if p.nested {
			ctx.out.Array(2)
		}
		ctx.out.Bulk(ctx.long(member.Bytes(ctx.digits[:])))
		ctx.out.Double(score)
		return true
	})
	z.DeleteRange(from, from+n)
	ctx.db.PutZSet(key, z, ref.Deadline())
	ctx.touchedNCompat(key, n)
	ctx.event(EventZSet, event, key)
	ctx.zsetGone(key, &z)
}

func zpopminCommand(ctx *commandContext) { ctx.zpopKey(false) }
func zpopmaxCommand(ctx *commandContext) { ctx.zpopKey(true) }

// zpopKey executes ZPOPMIN and ZPOPMAX.
func (ctx *commandContext) zpopKey(highest bool) {
	p := zpop{max: highest, count: 1}
	if len(ctx.args) > 3 {
		ctx.out.Error(errSyntax)
		return
	}
	if len(ctx.args) == 3 {
		n, ok := number.ParseInt(ctx.args[2])
		if !ok || n < 0 {
			ctx.out.Error(errNotPositive)
			return
		}
		p.count, p.nested = int(n), ctx.out.RESP3()
	}
	key := ctx.args[1]
	z, ref, ok := ctx.zset(key)
	switch {
	case !ok:
	case !ref.Found() || p.count == 0:
		ctx.out.Array(0)
	default:
		ctx.zpopFrom(key, z, ref, p)
	}
}

func zmpopCommand(ctx *commandContext) {
	keys, p, ok := ctx.parseZmpop(1)
	if ok && !ctx.zpopFirst(keys, p) {
		ctx.out.NullArray()
	}
}

// parseZmpop parses the arguments of ZMPOP and BZMPOP, from numkeys at an index on, or answers with an error.
func (ctx *commandContext) parseZmpop(at int) (keys [][]byte, p zpop, ok bool) {
	n, ok := number.ParseInt(ctx.args[at])
	if !ok || n < 1 {
		ctx.out.Error(errNumKeys)
		return nil, p, false
	}
	rest := ctx.args[at+1:]
	if n >= int64(len(rest)) {
		ctx.out.Error(errSyntax)
		return nil, p, false
	}
	keys, rest = rest[:n], rest[n:]
	p = zpop{max: command.IsWord(rest[0], "MAX"), count: 1, nested: true, withKey: true}
	if !p.max && !command.IsWord(rest[0], "MIN") {
		ctx.out.Error(errSyntax)
		return nil, p, false
	}
	switch rest = rest[1:]; {
	case len(rest) == 0:
		return keys, p, true
	case len(rest) == 1 || !command.IsWord(rest[0], "COUNT"):
		ctx.out.Error(errSyntax)
		return nil, p, false
	}
	count, ok := number.ParseInt(rest[1])
	switch {
	case !ok || count < 1:
		ctx.out.Error(errCount)
		return nil, p, false
	case len(rest) > 2:
		ctx.out.Error(errSyntax)
		return nil, p, false
	}
	p.count = int(min(count, math.MaxInt32))
	return keys, p, true
}
