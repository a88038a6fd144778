package list

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func llenCommand(ctx *call.Context) {
	l, ref, ok := lookupList(ctx, ctx.Args[1])
	switch {
	case !ok:
	case !ref.Found():
		ctx.Out.Int(0)
	default:
		ctx.Out.Int(int64(l.Len()))
	}
}

// parseBounds parses the indexes of a range, or replies with an error. Negative indexes count from the end. resolve converts them
// to a range in a list of n elements.
func parseBounds(ctx *call.Context, start, stop []byte) (resolve func(n int) (from, count int), ok bool) {
	first, ok := ctx.Integer(start)
	if !ok {
		return nil, false
	}
	last, ok := ctx.Integer(stop)
	if !ok {
		return nil, false
	}
	return func(n int) (from, count int) {
		if first < 0 {
			first = max(first+int64(n), 0)
		}
		if last < 0 {
			last += int64(n)
		}
		last = min(last, int64(n-1))
		if first > last {
			return 0, 0
		}
		return int(first), int(last - first + 1)
	}, true
}

func lrangeCommand(ctx *call.Context) {
	resolve, ok := parseBounds(ctx, ctx.Args[2], ctx.Args[3])
	if !ok {
		return
	}
	l, ref, ok := lookupList(ctx, ctx.Args[1])
	if !ok {
		return
	}
	if !ref.Found() {
		ctx.Out.Array(0)
		return
	}
	from, count := resolve(l.Len())
	ctx.SpendElements(ref, count, l.Len(), call.WorkVisit)
	ctx.Out.Array(count)
	if count == 0 {
		return
	}
	l.Each(from, false, func(v value.Value) bool {
		ctx.Out.Bulk(ctx.Long(v.Bytes(ctx.Digits[:])))
		count--
		return count > 0
	})
}

// parseIndex parses the index of an element in a list of n elements, or replies with an error. It returns -1 if there is no such
// element.
func parseIndex(ctx *call.Context, arg []byte, n int) (int, bool) {
	i, ok := ctx.Integer(arg)
	if i < 0 {
		i += int64(n)
	}
	if i < 0 || i >= int64(n) {
		i = -1
	}
	return int(i), ok
}

func lindexCommand(ctx *call.Context) {
	l, ref, ok := lookupList(ctx, ctx.Args[1])
	if !ok {
		return
	}
	if !ref.Found() {
		ctx.Out.Null()
		return
	}
	i, ok := parseIndex(ctx, ctx.Args[2], l.Len())
	if !ok {
		return
	}
	ctx.SpendBytes(l.BytesAround(i))
	if v, found := l.At(i); found {
		ctx.Out.Bulk(v.Bytes(ctx.Digits[:]))
	} else {
		ctx.Out.Null()
	}
}

func lsetCommand(ctx *call.Context) {
	key := ctx.Args[1]
	l, ref, ok := lookupList(ctx, key)
	if !ok {
		return
	}
	if !ref.Found() {
		ctx.Out.Error(call.ErrNoSuchKey)
		return
	}
	i, ok := parseIndex(ctx, lsetIndex(ctx), l.Len())
	switch {
	case !ok:
	case i < 0:
		reserve(ctx, l, ref, ctx.Args[3])
		ctx.Out.Error(errIndex)
	default:
		ctx.SpendBytes(2 * l.BytesAround(i))
		l.Set(i, ctx.Args[3])
		l.Shrink()
		ctx.DB.PutList(key, l, ref.Deadline())
		ctx.Touched(key)
		ctx.Event(call.EventList, "lset", key)
		ctx.Out.Status("OK")
	}
}

// lsetIndex returns the index argument of an LSET. Redis 8.6 and Valkey 9.1 use only the lower 32 bits of the index, but replicate the
// command unchanged. So the index of a command from another server is truncated in the same way.
func lsetIndex(ctx *call.Context) []byte {
	if n, ok := number.ParseInt(ctx.Args[2]); ok && ctx.State.Foreign && ctx.HasRedis8() {
		return call.Decimal(int(int32(n)))
	}
	return ctx.Args[2]
}

func linsertCommand(ctx *call.Context) {
	after := command.IsWord(ctx.Args[2], "AFTER")
	if !after && !command.IsWord(ctx.Args[2], "BEFORE") {
		ctx.Out.Error(call.ErrSyntax)
		return
	}
	key := ctx.Args[1]
	l, ref, ok := lookupList(ctx, key)
	if !ok {
		return
	}
	if !ref.Found() {
		ctx.Out.Int(0)
		return
	}
	i := findElement(ctx, &l, ctx.Args[3])
	if i < 0 {
		reserve(ctx, l, ref, ctx.Args[4])
		ctx.Out.Int(-1)
		return
	}
	ctx.SpendBytes(2 * l.BytesAround(i))
	l.Insert(i, after, ctx.Args[4])
	ctx.DB.PutList(key, l, ref.Deadline())
	ctx.Touched(key)
	ctx.Event(call.EventList, "linsert", key)
	ctx.Out.Int(int64(l.Len()))
}

// reserve converts the list's encoding as if v were about to be added, although the index or pivot was not found. Redis, too,
// converts the list before it looks for the position.
func reserve(ctx *call.Context, l value.List, ref keyspace.Ref, v []byte) {
	converted := l.Reserve(v)
	if converted {
		ctx.SpendBytes(l.BytesAround(0))
		ctx.DB.PutList(ctx.Args[1], l, ref.Deadline())
		ctx.ChangesInPlace(ctx.Args[1])
	}
}

// findElement returns the index of the first element of a list that equals v, or -1.
func findElement(ctx *call.Context, l *value.List, v []byte) int {
	found := positions{rank: 1, count: 1}.find(&ctx.Meter, l, v)
	if len(found) > 0 {
		return found[0]
	}
	return -1
}

// parseDirected parses a number whose sign selects the end of the list to count from, or replies with an error.
func parseDirected(ctx *call.Context, arg []byte) (int64, bool) {
	n, ok := ctx.Integer(arg)
	if ok && n == math.MinInt64 && ctx.Dialect().Collections.SymmetricCounts {
		ctx.Out.Error(call.ErrBetween(-math.MaxInt64, math.MaxInt64))
		return 0, false
	}
	return n, ok
}

func lremCommand(ctx *call.Context) {
	count, ok := parseDirected(ctx, ctx.Args[2])
	if !ok {
		return
	}
	key := ctx.Args[1]
	l, ref, ok := lookupList(ctx, key)
	if !ok {
		return
	}
	if !ref.Found() {
		ctx.Out.Int(0)
		return
	}
	backwards := count < 0
	if backwards {
		count = -count
	}
	if count <= 0 { // 0 means all; so does the smallest integer, whose negation overflows
		count = math.MaxInt
	}
	removed := spendRemoval(ctx, &l, ctx.Args[3], int(count), backwards)
	if removed > 0 {
		l.Remove(ctx.Args[3], removed, backwards)
		l.Shrink()
		ctx.DB.PutList(key, l, ref.Deadline())
		ctx.TouchedN(key, removed)
		ctx.Event(call.EventList, "lrem", key)
		ctx.NotifyIfEmpty(key, l.Len())
	}
	ctx.Out.Int(int64(removed))
}

// spendRemoval counts the work of removing up to count elements that equal v from a list. It returns how many elements
// will be removed.
func spendRemoval(ctx *call.Context, l *value.List, v []byte, count int, backwards bool) (found int) {
	same := value.Matcher(v)
	at := 0
	if backwards {
		at = l.Len() - 1
	}
	l.Each(at, backwards, func(e value.Value) bool {
		ctx.Visit(e)
		if same(e) {
			ctx.Spend(call.WorkFind)
			found++
		}
		return found < count
	})
	return found
}

func ltrimCommand(ctx *call.Context) {
	resolve, ok := parseBounds(ctx, ctx.Args[2], ctx.Args[3])
	if !ok {
		return
	}
	key := ctx.Args[1]
	l, ref, ok := lookupList(ctx, key)
	if !ok {
		return
	}
	if ref.Found() {
		before := l.Len()
		from, count := resolve(before)
		ctx.SpendBytes(2 * (l.BytesAround(from) + l.BytesAround(from+count)))
		ctx.Spend(int64(before - count))
		if rest := before - from - count; rest > 0 {
			l.Delete(from+count, rest)
		}
		if from > 0 {
			l.Delete(0, from)
		}
		converted := l.Shrink()
		if converted || count < before {
			ctx.DB.PutList(key, l, ref.Deadline())
		}
		ctx.TouchedN(key, before-count)
		ctx.Event(call.EventList, "ltrim", key)
		ctx.NotifyIfEmpty(key, count)
	}
	ctx.Out.Status("OK")
}

// positions are the options of LPOS.
type positions struct {
	rank   int64 // rank of the first match to return; counts from the end if negative
	count  int   // number of matches to return; 0 for all, -1 for a single match without an array
	length int   // number of elements to compare; 0 for all
}

func parsePositions(ctx *call.Context, args [][]byte) (p positions, ok bool) {
	p = positions{rank: 1, count: -1}
	for i := 0; i < len(args); i += 2 {
		if i+1 == len(args) {
			ctx.Out.Error(call.ErrSyntax)
			return p, false
		}
		switch v := args[i+1]; {
		case command.IsWord(args[i], "RANK"):
			p.rank, ok = parseDirected(ctx, v)
			if ok && p.rank == 0 {
				ctx.Out.Error(errRank)
				return p, false
			}
		case command.IsWord(args[i], "COUNT"):
			p.count, ok = ctx.AtLeast(0, v, errCountNegative)
		case command.IsWord(args[i], "MAXLEN"):
			p.length, ok = ctx.AtLeast(0, v, errMaxLen)
		default:
			ctx.Out.Error(call.ErrSyntax)
			return p, false
		}
		if !ok {
			return p, false
		}
	}
	return p, true
}

func lposCommand(ctx *call.Context) {
	p, ok := parsePositions(ctx, ctx.Args[3:])
	if !ok {
		return
	}
	l, ref, ok := lookupList(ctx, ctx.Args[1])
	if !ok {
		return
	}
	var found []int
	if ref.Found() {
		found = p.find(&ctx.Meter, &l, ctx.Args[2])
	}
	switch {
	case p.count >= 0:
		ctx.Out.Array(len(found))
		for _, i := range found {
			ctx.Out.Int(int64(i))
		}
	case len(found) == 0:
		ctx.Out.Null()
	default:
		ctx.Out.Int(int64(found[0]))
	}
}

// find returns the indexes of the elements that equal v, limited by the options in p.
func (p positions) find(m *call.Meter, l *value.List, v []byte) (found []int) {
	skip := p.rank - 1
	at := 0
	step := 1
	if p.rank < 0 {
		skip = -(p.rank + 1)
		at = l.Len() - 1
		step = -1
	}
	if p.rank == math.MinInt64 {
		skip = 0 // the negation of the smallest integer overflows; Redis returns the last match
	}
	wanted := max(p.count, -p.count) // a count of -1 asks for one match
	looked := 0
	same := value.Matcher(v)
	l.Each(at, step < 0, func(e value.Value) bool {
		m.Visit(e)
		if same(e) {
			if skip == 0 {
				found = append(found, at)
			}
			skip = max(skip-1, 0)
		}
		at += step
		looked++
		wantsMore := wanted == 0 || len(found) < wanted
		mayLookFurther := p.length == 0 || looked < p.length
		return wantsMore && mayLookFurther
	})
	return found
}
