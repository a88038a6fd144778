package fsm

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func zsetCommands() []*command.Spec {
	const (
		w = command.Write | command.Fast
		f = command.ReadOnly | command.Fast
	)
	read := command.OneKey(command.RO | command.Access)
	return []*command.Spec{
		{Name: "zadd", Usage: "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]", Group: "sorted-set",
			Since: "1.2.0", Complexity: "O(log N) for each member, of N", Summary: "Add members to a sorted set, or change their scores",
			Flags: w | command.DenyOOM, Keys: command.OneKey(command.RW | command.Update), Handler: handler(zaddCommand),
			Replicate: replicator(asIs)},
		{Name: "zincrby", Usage: "key increment member", Group: "sorted-set", Since: "1.2.0", Complexity: "O(log N) for N members",
			Summary: "Add to the score of a member; the score of a missing member counts as 0", Flags: w | command.DenyOOM,
			Keys: command.OneKey(command.RW | command.Access | command.Update), Handler: handler(zincrbyCommand),
			Replicate: replicator(asIs)},
		{Name: "zrem", Usage: "key member [member ...]", Group: "sorted-set", Since: "1.2.0",
			Complexity: "O(log N) for each member, of N", Summary: "Remove members from a sorted set",
			Flags: w, Keys: command.OneKey(command.RW | command.Delete), Handler: handler(zremCommand), Replicate: replicator(asIs)},
		{Name: "zcard", Usage: "key", Group: "sorted-set", Since: "1.2.0", Complexity: "O(1)",
			Summary: "Return the number of members", Flags: f, Keys: command.OneKey(command.RO), Handler: handler(zcardCommand)},
		{Name: "zscore", Usage: "key member", Group: "sorted-set", Since: "1.2.0", Complexity: "O(1)",
			Summary: "Return the score of a member", Flags: f, Keys: read, Handler: handler(zscoreCommand)},
		{Name: "zmscore", Usage: "key member [member ...]", Group: "sorted-set", Since: "6.2.0", Complexity: "O(N) for N members asked for",
			Summary: "Return the scores of several members", Flags: f, Keys: read, Handler: handler(zmscoreCommand)},
		{Name: "zrank", Usage: "key member", Group: "sorted-set", Since: "2.0.0", Complexity: "O(log N) for N members",
			Summary: "Return the rank of a member, in order of ascending scores", Flags: f, Keys: read, Handler: handler(zrankCommand)},
		{Name: "zrevrank", Usage: "key member", Group: "sorted-set", Since: "2.0.0", Complexity: "O(log N) for N members",
			Summary: "Return the rank of a member, in order of descending scores", Flags: f, Keys: read, Handler: handler(zrevrankCommand)},
		{Name: "zscan", Usage: "key cursor [MATCH pattern] [COUNT count]", Group: "sorted-set", Since: "2.8.0",
			Complexity: "O(1) for a call, O(N) for all N members", Flags: command.ReadOnly, Keys: read,
			Summary: "Iterate over the members of a sorted set with their scores",
			Tips:    []string{"nondeterministic_output"}, Handler: handler(zscanCommand),
			Differs: "Cursors are valid on all nodes, and after a restart. An empty cursor, or one with a sign, is an error: `ERR invalid cursor`."},
	}
}

// zaddOptions are the options of ZADD.
type zaddOptions struct {
	nx, xx, gt, lt bool
	changed        bool // CH: count changed scores, too
	incr           bool // INCR: add to the score
}

// parse parses the options at the front of args and returns the rest.
func (o *zaddOptions) parse(args [][]byte) (pairs [][]byte) {
	for i, arg := range args {
		switch {
		case command.IsWord(arg, "NX"):
			o.nx = true
		case command.IsWord(arg, "XX"):
			o.xx = true
		case command.IsWord(arg, "GT"):
			o.gt = true
		case command.IsWord(arg, "LT"):
			o.lt = true
		case command.IsWord(arg, "CH"):
			o.changed = true
		case command.IsWord(arg, "INCR"):
			o.incr = true
		default:
			return args[i:]
		}
	}
	return nil
}

// conflict returns an error if the options, and the number of arguments behind them, do not fit together.
func (o *zaddOptions) conflict(args int) string {
	switch {
	case args == 0 || args%2 != 0:
		return errSyntax
	case o.nx && o.xx:
		return errBothNXXX
	case o.gt && o.nx || o.lt && o.nx || o.gt && o.lt:
		return errGTLTNX
	case o.incr && args > 2:
		return errIncrPairs
	}
	return ""
}

// next returns the new score of a member. If ok is false, the score stays as it is.
func (o *zaddOptions) next(old float64, found bool, score float64) (next float64, ok bool) {
	if !found {
		return score, !o.xx
	}
	if o.incr {
		score += old
	}
	// Only an increment can result in NaN, which passes both comparisons. The caller rejects it.
	if o.nx || o.lt && score >= old || o.gt && score <= old {
		return 0, false
	}
	return score, true
}

func zaddCommand(ctx *commandContext)    { ctx.zadd(zaddOptions{}) }
func zincrbyCommand(ctx *commandContext) { ctx.zadd(zaddOptions{incr: true}) }

// zadd executes ZADD and ZINCRBY.
func (ctx *commandContext) zadd(o zaddOptions) {
	pairs := o.parse(ctx.args[2:])
	if text := o.conflict(len(pairs)); text != "" {
		ctx.out.Error(text)
		return
	}
	for i := 0; i < len(pairs); i += 2 {
		if _, ok := number.ParseFloat(pairs[i]); !ok {
			ctx.out.Error(errNotFloat)
			return
		}
	}
	ctx.addScores(o, len(pairs)/2, func(i int) (member []byte, score float64) {
		score, _ = number.ParseFloat(pairs[2*i])
		return pairs[2*i+1], score
	})
}

// addScores sets the scores of n members of the command's key, according to the options, and answers.
func (ctx *commandContext) addScores(o zaddOptions, n int, pair func(i int) (member []byte, score float64)) {
	key := ctx.args[1]
	z, ref, ok := ctx.zset(key)
	if !ok {
		return
	}
	added, updated := 0, 0
	var score float64 // of the last member
	for i := range n {
		member, number := pair(i)
		old, found := z.Score(member)
		if score, ok = o.next(old, found, number); !ok {
			continue
		}
		if math.IsNaN(score) {
			ctx.out.Error(errScoreNaN)
			return
		}
		if z.Set(member, score, ctx.state.parameters.limits.ZSet) {
			added++
		} else if score != old {
			updated++
		}
	}
	ctx.zadded(key, z, ref, added+updated, o.incr)
	switch {
	case o.incr && ok:
		ctx.out.Double(score)
	case o.incr:
		ctx.out.Null()
	case o.changed:
		ctx.out.Int(int64(added + updated))
	default:
		ctx.out.Int(int64(added))
	}
}

// zadded stores a sorted set after ZADD has changed it, and publishes the events.
func (ctx *commandContext) zadded(key []byte, z value.ZSet, ref keyspace.Ref, changes int, incr bool) {
	if changes == 0 {
		return
	}
	ctx.db.PutZSet(key, z, ref.Deadline())
	ctx.touchedNCompat(key, changes)
	if incr {
		ctx.event(EventZSet, "zincr", key)
	} else {
		ctx.event(EventZSet, "zadd", key)
	}
}

func zremCommand(ctx *commandContext) {
	key := ctx.args[1]
	z, ref, ok := ctx.zset(key)
	if !ok {
		return
	}
	n := 0
	if ref.Found() {
		for _, member := range ctx.args[2:] {
			if z.Delete(member) {
				n++
			}
		}
	}
	ctx.zremoved(key, z, ref, n, "zrem")
}

// zremoved stores a sorted set after n members were removed, publishes the event, and answers with the number.
func (ctx *commandContext) zremoved(key []byte, z value.ZSet, ref keyspace.Ref, n int, event string) {
	if n > 0 {
		ctx.db.PutZSet(key, z, ref.Deadline())
		ctx.touchedNCompat(key, n)
		ctx.event(EventZSet, event, key)
		ctx.zsetGone(key, &z)
	}
	ctx.out.Int(int64(n))
}

func zcardCommand(ctx *commandContext) {
	z, ref, ok := ctx.zset(ctx.args[1])
	switch {
	case !ok:
	case !ref.Found():
		ctx.out.Int(0)
	default:
		ctx.out.Int(int64(z.Len()))
	}
}

// scoreOrNull answers with the score of a member, or null if it does not exist.
func (ctx *commandContext) scoreOrNull(z *value.ZSet, ref keyspace.Ref, member []byte) {
	if ref.Found() {
		if score, ok := z.Score(member); ok {
			ctx.out.Double(score)
			return
		}
	}
	ctx.out.Null()
}

func zscoreCommand(ctx *commandContext) {
	if z, ref, ok := ctx.zset(ctx.args[1]); ok {
		ctx.scoreOrNull(&z, ref, ctx.args[2])
	}
}

func zmscoreCommand(ctx *commandContext) {
	z, ref, ok := ctx.zset(ctx.args[1])
	if !ok {
		return
	}
	ctx.out.Array(len(ctx.args) - 2)
	for _, member := range ctx.args[2:] {
		ctx.scoreOrNull(&z, ref, member)
	}
}

func zrankCommand(ctx *commandContext)    { ctx.zrank(false) }
func zrevrankCommand(ctx *commandContext) { ctx.zrank(true) }

func (ctx *commandContext) zrank(reverse bool) {
	z, ref, ok := ctx.zset(ctx.args[1])
	if !ok {
		return
	}
	rank, found := 0, false
	if ref.Found() {
		rank, found = z.Rank(ctx.args[2])
	}
	switch {
	case !found:
		ctx.out.Null()
	case reverse:
		ctx.out.Int(int64(z.Len() - 1 - rank))
	default:
		ctx.out.Int(int64(rank))
	}
}

func zscanCommand(ctx *commandContext) {
	ctx.scanValue(func(key []byte) (scanner, bool, bool) {
		z, ref, ok := ctx.zset(key)
		return func(cursor uint32, count int, show func(value.Value, ...value.Value)) uint32 {
			return z.Scan(cursor, count, func(member, score value.Value) { show(member, score) })
		}, ref.Found(), ok
	})
}

// beginMembers begins an answer of n members, with or without scores, and returns a function that writes each of them.
func (ctx *commandContext) beginMembers(n int, with bool) (show func(member value.Value, score float64)) {
	nested := with && ctx.out.RESP3()
	if with && !nested {
		ctx.out.Array(2 * n)
	} else {
		ctx.out.Array(n)
	}
	return func(member value.Value, score float64) {
		if nested {
			ctx.out.Array(2)
		}
		ctx.out.Bulk(ctx.long(member.Bytes(ctx.digits[:])))
		if with {
			ctx.out.Double(score)
		}
	}
}

// zset looks up a sorted set, for reading or writing as the command does. For a key that does not exist it returns a new one
// to a command that writes. If the key has another type, zset answers with an error and ok is false.
func (ctx *commandContext) zset(key []byte) (z value.ZSet, ref keyspace.Ref, ok bool) {
	z, ref, ok = ctx.zsetAt(ctx.lookupTyped(key, keyspace.TypeZSet))
	ctx.spendLookups(z.Small())
	return z, ref, ok
}

// sourceZSet is zset for a key that the command only reads.
func (ctx *commandContext) sourceZSet(key []byte) (z value.ZSet, ref keyspace.Ref, ok bool) {
	return ctx.zsetAt(ctx.lookupTypedForRead(key, keyspace.TypeZSet))
}

func (ctx *commandContext) zsetAt(ref keyspace.Ref, found, ok bool) (value.ZSet, keyspace.Ref, bool) {
	var z value.ZSet
	switch {
	case !ok:
	case found:
		z = ctx.db.ZSetAt(ref)
	case ctx.writing:
		z = value.NewZSet(ctx.db.Memory())
	}
	return z, ref, ok
}

// newZSet returns an empty sorted set for a number of members, the longest of which has longest bytes. If they exceed the
// limits of a listpack, it is large from the beginning. Clients can see that: a listpack does not distinguish -0 from 0.
func (ctx *commandContext) newZSet(members, longest int) value.ZSet {
	limits := ctx.state.parameters.limits.ZSet
	if members > limits.Entries || longest > limits.Value {
		return value.LargeZSet(ctx.db.Memory(), value.NewSortedDict(ctx.db.Memory()))
	}
	return value.NewZSet(ctx.db.Memory())
}

// zsetGone publishes the event of a deleted key if its sorted set has no members left.
func (ctx *commandContext) zsetGone(key []byte, z *value.ZSet) {
	if z.Len() == 0 {
		ctx.event(EventGeneric, "del", key)
	}
}
