package zset

import (
	"bytes"
	"sort"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value"
)

// unequalScores says how commands on a lexicographical range differ from Redis.
const unequalScores = "Redis leaves the result unspecified if the scores differ. Here, the range covers the ranks between " +
	"the positions of the two strings."

func zrangeCommands() []*command.Spec {
	const (
		group           = "sorted-set"
		readOnly        = command.ReadOnly
		rangeCost       = "O(log N + M) for M members of N"
		deprecatedSince = "6.2.0"
	)
	read := command.OneKey(command.RO | command.Access)
	return []*command.Spec{
		{Name: "zrange", Usage: "key start:string stop:string [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]", Group: group,
			Since: "1.2.0", Complexity: rangeCost, Summary: "Return a range of members by rank, by score or in lexicographic order",
			Flags: readOnly,
			Keys:  read, Handler: call.Handler(zrangeCommand)},
		{Name: "zrevrange", Usage: "key start stop [WITHSCORES]", Group: group, Since: "1.2.0", Complexity: rangeCost,
			Deprecated: deprecatedSince,
			ReplacedBy: "`ZRANGE` with the `REV` argument", Flags: readOnly, Keys: read,
			Summary: "Return a range of members by rank, in reverse order", Handler: call.Handler(zrevrangeCommand)},
		{Name: "zrangebyscore", Usage: "key min:double max:double [WITHSCORES] [LIMIT offset count]", Group: group, Since: "1.0.5",
			Complexity: rangeCost, Deprecated: deprecatedSince, ReplacedBy: "`ZRANGE` with the `BYSCORE` argument", Flags: readOnly,
			Keys:    read,
			Summary: "Return the members with scores in a range", Handler: call.Handler(zrangebyscoreCommand)},
		{Name: "zrevrangebyscore", Usage: "key max:double min:double [WITHSCORES] [LIMIT offset count]", Group: group, Since: "2.2.0",
			Complexity: rangeCost, Deprecated: deprecatedSince, ReplacedBy: "`ZRANGE` with the `REV` and `BYSCORE` arguments",
			Flags: readOnly, Keys: read,
			Summary: "Return the members with scores in a range, in reverse order", Handler: call.Handler(zrevrangebyscoreCommand)},
		{Name: "zrangebylex", Usage: "key min max [LIMIT offset count]", Group: group, Since: "2.8.9", Complexity: rangeCost,
			Deprecated: deprecatedSince,
			ReplacedBy: "`ZRANGE` with the `BYLEX` argument", Flags: readOnly, Keys: read,
			Summary: "Return the members in a lexicographic range, if all scores are equal",
			Differs: unequalScores, Handler: call.Handler(zrangebylexCommand)},
		{Name: "zrevrangebylex", Usage: "key max min [LIMIT offset count]", Group: group, Since: "2.8.9", Complexity: rangeCost,
			Deprecated: deprecatedSince,
			ReplacedBy: "`ZRANGE` with the `REV` and `BYLEX` arguments", Flags: readOnly, Keys: read,
			Summary: "Return the members in a lexicographic range in reverse order, if all scores are equal",
			Differs: unequalScores, Handler: call.Handler(zrevrangebylexCommand)},
		{Name: "zrangestore", Usage: "dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]", Group: group, Since: "6.2.0",
			Complexity: rangeCost, Summary: "Store a range of members as another sorted set",
			Flags:   command.Write | command.DenyOOM | command.Amplifies,
			Keys:    command.Keys(command.OneKey(command.OW|command.Update), command.KeyAt(2, command.RO|command.Access)),
			Handler: call.Handler(zrangestoreCommand)},
	}
}

// order says what selects the members of a range.
type order int

const (
	anyOrder order = iota // the options of the command decide
	byRank
	byScore
	byLex
)

// zrange is a range of members, as a command asks for it.
type zrange struct {
	by         order
	reverse    bool
	withScores bool
	limited    bool
	offset     int64
	count      int64 // maximum number of members to return; negative for all

	start, stop int64          // by rank
	in          value.Interval // by score or by the members' bytes
}

func zrangeCommand(ctx *call.Context)           { runZrange(ctx, zrange{}) }
func zrevrangeCommand(ctx *call.Context)        { runZrange(ctx, zrange{by: byRank, reverse: true}) }
func zrangebyscoreCommand(ctx *call.Context)    { runZrange(ctx, zrange{by: byScore}) }
func zrevrangebyscoreCommand(ctx *call.Context) { runZrange(ctx, zrange{by: byScore, reverse: true}) }
func zrangebylexCommand(ctx *call.Context)      { runZrange(ctx, zrange{by: byLex}) }
func zrevrangebylexCommand(ctx *call.Context)   { runZrange(ctx, zrange{by: byLex, reverse: true}) }

// runZrange implements ZRANGE and the older commands, such as ZRANGEBYSCORE, that have some of its options built in.
func runZrange(ctx *call.Context, q zrange) {
	if !parseZrange(ctx, &q, ctx.Args[2:], false) {
		return
	}
	z, ref, ok := lookupZSet(ctx, ctx.Args[1])
	if !ok {
		return
	}
	from, to := 0, 0
	if ref.Found() {
		from, to = q.ranks(ctx, &z)
		ctx.SpendElements(ref, to-from, z.Len(), call.WorkVisit)
	}
	show := beginMembers(ctx, to-from, q.withScores)
	z.Range(from, to, q.reverse, func(member value.Value, score float64) bool {
		show(member, score)
		return true
	})
}

func zrangestoreCommand(ctx *call.Context) {
	var q zrange
	if !parseZrange(ctx, &q, ctx.Args[3:], true) {
		return
	}
	source, ref, ok := sourceZSet(ctx, ctx.Args[2])
	if !ok {
		return
	}
	from, to, knownLen := 0, 0, 0
	if ref.Found() {
		from, to = q.ranks(ctx, &source)
		ctx.SpendElements(ref, to-from, source.Len(), call.WorkStore)
		ctx.NeedMemory(ctx.DB.Size(ref) / int64(source.Len()) * int64(to-from))
	}
	if q.by == byRank {
		knownLen = to - from
	}
	result := newZSet(ctx, knownLen, 0)
	if ref.Found() {
		source.Range(from, to, q.reverse, func(member value.Value, score float64) bool {
			result.Set(member.Bytes(ctx.Digits[:]), score, ctx.Parameters.Limits.ZSet)
			return true
		})
	}
	storeZSet(ctx, ctx.Args[1], result, "zrangestore")
}

// storeZSet stores a result, or deletes the key if the result is empty, and replies with the number of members.
func storeZSet(ctx *call.Context, key []byte, z value.ZSet, event string) {
	_, found := ctx.LookupWrite(key)
	n := z.Len()
	old := ctx.OldValueOf(key)
	ctx.DB.PutZSet(key, z, 0)
	if n > 0 {
		ctx.Touched(key)
		ctx.Overwritten(key, old)
		ctx.Event(call.EventZSet, event, key)
	} else if found {
		ctx.Touched(key)
		ctx.Event(call.EventGeneric, "del", key)
	}
	ctx.Out.Int(int64(n))
}

// parseZrange parses the two bounds of a range and the options after them, or replies with an error.
func parseZrange(ctx *call.Context, q *zrange, args [][]byte, store bool) bool {
	if !parseZrangeOptions(ctx, q, args[2:], store) {
		return false
	}
	if q.by == anyOrder {
		q.by = byRank
	}
	switch {
	case q.limited && q.count != -1 && q.by == byRank:
		ctx.Out.Error(errRankLimit)
		return false
	case q.withScores && q.by == byLex:
		ctx.Out.Error(errLexScores)
		return false
	}
	low, high := args[0], args[1]
	var ok bool
	if q.by == byRank {
		q.start, ok = ctx.Integer(low)
		if ok {
			q.stop, ok = ctx.Integer(high)
		}
		return ok
	}
	if q.reverse {
		low, high = high, low
	}
	q.in, ok = parseInterval(ctx, q.by, low, high)
	return ok
}

func parseZrangeOptions(ctx *call.Context, q *zrange, args [][]byte, store bool) (ok bool) {
	fixed := q.by != anyOrder
	q.count = -1
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case command.IsWord(arg, "WITHSCORES") && !store:
			q.withScores = true
		case command.IsWord(arg, "LIMIT") && i+2 < len(args):
			q.offset, ok = ctx.Integer(args[i+1])
			if !ok {
				return false
			}
			q.count, ok = ctx.Integer(args[i+2])
			if !ok {
				return false
			}
			q.limited = true
			i += 2
		case command.IsWord(arg, "REV") && !fixed && !q.reverse:
			q.reverse = true
		case command.IsWord(arg, "BYLEX") && q.by == anyOrder:
			q.by = byLex
		case command.IsWord(arg, "BYSCORE") && q.by == anyOrder:
			q.by = byScore
		default:
			ctx.Out.Error(call.ErrSyntax)
			return false
		}
	}
	return true
}

// parseInterval parses the bounds of an interval, or replies with an error.
func parseInterval(ctx *call.Context, by order, low, high []byte) (interval value.Interval, ok bool) {
	problem := errScoreRange
	if by == byScore {
		interval, ok = value.ParseScoreInterval(low, high)
		if ok && ctx.Dialect().SortedSets.DecimalBounds {
			ok = isDecimalBound(low) && isDecimalBound(high)
		}
	} else {
		interval, ok = value.ParseLexInterval(low, high)
		problem = errLexRange
	}
	if !ok {
		ctx.Out.Error(problem)
	}
	return interval, ok
}

// isDecimalBound reports whether a bound that has already been parsed contains no spaces and is not hexadecimal. Like the parser, it
// ignores everything after a zero byte.
func isDecimalBound(bound []byte) bool {
	bound, _, _ = bytes.Cut(bound, []byte{0})
	return !bytes.ContainsAny(bound, "xX \t\n\v\f\r")
}

// ranks returns the ranks [from, to) that the command selects.
func (q *zrange) ranks(ctx *call.Context, z *value.ZSet) (from, to int) {
	if q.by == byRank {
		from, to = clampRanks(q.start, q.stop, z.Len())
		if q.reverse {
			from, to = z.Len()-to, z.Len()-from
		}
		return from, to
	}
	from, to = findRanks(ctx, z, q.in)
	n := int64(to - from)
	if !q.limited {
		return from, to
	}
	if q.offset < 0 || q.offset >= n {
		return from, from
	}
	n -= q.offset
	if q.count >= 0 {
		n = min(n, q.count)
	}
	if q.reverse {
		to -= int(q.offset)
		return to - int(n), to
	}
	from += int(q.offset)
	return from, from + int(n)
}

// findRanks is like z.Find, but with a result that depends only on the members and their scores. If the scores differ, the members
// are not in lexicographic order. The result of a search for a member would then depend on the shape of the tree, which a snapshot
// does not preserve. So findRanks bisects the ranks instead.
func findRanks(ctx *call.Context, z *value.ZSet, interval value.Interval) (from, to int) {
	if interval.ByScore() || z.Large() == nil || ctx.State.Level < call.LevelSizes {
		return z.Find(interval)
	}
	_, lowestScore := z.Nth(0)
	if _, highestScore := z.Nth(z.Len() - 1); lowestScore == highestScore {
		return z.Find(interval)
	}
	name := func(rank int) []byte {
		member, _ := z.Nth(rank)
		return member.Bytes(nil)
	}
	from = sort.Search(z.Len(), func(rank int) bool { return !interval.StartsAfter(name(rank), 0) })
	to = sort.Search(z.Len(), func(rank int) bool { return interval.EndsBefore(name(rank), 0) })
	return from, max(from, to)
}

// clampRanks converts the inclusive indexes start and stop to the ranks [from, to) of a sorted set of n members. Negative indexes count
// from the end.
func clampRanks(start, stop int64, n int) (from, to int) {
	if start < 0 {
		start = max(0, start+int64(n))
	}
	if stop < 0 {
		stop += int64(n)
	}
	stop = min(stop, int64(n)-1)
	if start > stop {
		return 0, 0
	}
	return int(start), int(stop) + 1
}
