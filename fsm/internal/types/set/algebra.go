package set

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

func setAlgebraCommands() []*command.Spec {
	const (
		write    = command.Write | command.DenyOOM | command.Amplifies
		readOnly = command.ReadOnly
	)
	all := command.AllKeys(command.RO | command.Access)
	rest := command.KeyRange(2, -1, 1, command.RO|command.Access)
	store := command.Keys(command.OneKey(command.OW|command.Update), rest)
	unordered := []string{"nondeterministic_output_order"}
	const productCost, sumCost = "O(N*M) for N members of the smallest of M sets", "O(N) for N members of all sets"
	return []*command.Spec{
		{Name: "sinter", Usage: "key [key ...]", Group: "set", Since: "1.0.0", Complexity: productCost, Tips: unordered,
			Summary: "Return the intersection of sets", Flags: readOnly, Keys: all, Handler: call.Handler(sinterCommand)},
		{Name: "sinterstore", Usage: "destination key [key ...]", Group: "set", Since: "1.0.0", Complexity: productCost,
			Summary: "Store the intersection of sets", Flags: write,
			Keys: command.Keys(command.OneKey(command.RW|command.Update), rest), Handler: call.Handler(sinterstoreCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "sintercard", Usage: "numkeys key [key ...] [LIMIT limit]", Group: "set", Since: "7.0.0", Complexity: productCost,
			Summary: "Return the size of the intersection of sets, up to a limit", Flags: readOnly,
			Keys: command.KeyNum(1, command.RO|command.Access), Handler: call.Handler(sintercardCommand)},
		{Name: "sunion", Usage: "key [key ...]", Group: "set", Since: "1.0.0", Complexity: sumCost, Tips: unordered,
			Summary: "Return the union of sets", Flags: readOnly, Keys: all, Handler: call.Handler(sunionCommand)},
		{Name: "sunionstore", Usage: "destination key [key ...]", Group: "set", Since: "1.0.0", Complexity: sumCost,
			Summary: "Store the union of sets", Flags: write, Keys: store, Handler: call.Handler(sunionstoreCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "sdiff", Usage: "key [key ...]", Group: "set", Since: "1.0.0", Complexity: sumCost, Tips: unordered,
			Summary: "Return the members of a set that are in none of the others", Flags: readOnly, Keys: all,
			Handler: call.Handler(sdiffCommand)},
		{Name: "sdiffstore", Usage: "destination key [key ...]", Group: "set", Since: "1.0.0", Complexity: sumCost,
			Summary: "Store the members of a set that are in none of the others", Flags: write, Keys: store,
			Handler:   call.Handler(sdiffstoreCommand),
			Replicate: call.Replicator(call.AsIs)},
	}
}

// The approximate working memory for each member, including the copies that a growing map or slice makes.
const (
	bytesPerMapEntry = 56
	bytesPerResult   = 96
)

// operation calls visit with the members of the intersection, the union or the difference of sets, until visit returns
// false, and counts the work. Sets that do not exist are nil. A member may be visited more than once.
type operation func(ctx *call.Context, sets []*value.Set, visit func(v value.Value) bool)

// lookupOperands looks up the sets at keys, with nil for a key that does not exist. If a key has another type, it replies
// with an error.
func lookupOperands(ctx *call.Context, keys [][]byte) (sets []*value.Set, ok bool) {
	for _, key := range keys {
		s, ref, ok := sourceSet(ctx, key)
		switch {
		case !ok:
			return nil, false
		case ref.Found():
			sets = append(sets, &s)
		default:
			sets = append(sets, nil)
		}
	}
	return sets, true
}

// intersect is the operation that visits the members which are in all sets.
func intersect(ctx *call.Context, sets []*value.Set, visit func(v value.Value) bool) {
	if slices.Contains(sets, nil) {
		return
	}
	slices.SortStableFunc(sets, func(a, b *value.Set) int { return a.Len() - b.Len() })
	sets[0].Each(func(v value.Value) bool {
		workPerLookup := ctx.WorkToFind(ctx.Visit(v))
		for _, s := range sets[1:] {
			ctx.Spend(workPerLookup)
			spendSearches(ctx, s, 1)
			if !s.Has(v) {
				return true
			}
		}
		return visit(v)
	})
}

// unite is the operation that visits the members of all sets.
func unite(ctx *call.Context, sets []*value.Set, visit func(v value.Value) bool) {
	more := true
	for _, s := range sets {
		if s != nil && more {
			s.Each(func(v value.Value) bool {
				ctx.Visit(v)
				more = visit(v)
				return more
			})
		}
	}
}

// subtract is the operation that visits the members of the first set that are in no other set. It either looks up the first set's members
// in the other sets, or the other sets' members in the first set, whichever is less work.
func subtract(ctx *call.Context, sets []*value.Set, visit func(v value.Value) bool) {
	first := sets[0]
	if first == nil {
		return
	}
	others := slices.DeleteFunc(slices.Clone(sets[1:]), func(s *value.Set) bool { return s == nil })
	slices.SortStableFunc(others, func(a, b *value.Set) int { return b.Len() - a.Len() })
	if othersAreCheaper(sets) {
		subtractEach(ctx, first, others, visit)
		return
	}
	first.Each(func(v value.Value) bool {
		workPerLookup := ctx.WorkToFind(ctx.Visit(v))
		for _, s := range others {
			ctx.Spend(workPerLookup)
			spendSearches(ctx, s, 1)
			if s.Has(v) {
				return true
			}
		}
		return visit(v)
	})
}

// othersAreCheaper reports whether it takes less work to compute a difference by iterating over the other sets than over the first set. The
// first set must exist.
func othersAreCheaper(sets []*value.Set) bool {
	lookups, members := 0, 0
	for _, s := range sets {
		if s != nil {
			lookups += sets[0].Len()
			members += s.Len()
		}
	}
	return lookups/2 > members
}

// subtractEach implements subtract by looking up the members of the other sets in the first one.
func subtractEach(ctx *call.Context, first *value.Set, others []*value.Set, visit func(v value.Value) bool) {
	gone := map[string]bool{}
	unite(ctx, others, func(v value.Value) bool {
		ctx.Spend(ctx.WorkToFind(v.Len()))
		spendSearches(ctx, first, 1)
		if first.Has(v) {
			ctx.UseMemory(bytesPerMapEntry + int64(v.Len()))
			gone[v.String()] = true
		}
		return len(gone) < first.Len()
	})
	first.Each(func(v value.Value) bool {
		ctx.Spend(ctx.WorkToFind(ctx.Visit(v)))
		var digits [20]byte
		return gone[string(v.Bytes(digits[:]))] || visit(v)
	})
}

func sinterCommand(ctx *call.Context) { showResult(ctx, intersect, false) }
func sunionCommand(ctx *call.Context) { showResult(ctx, unite, true) }
func sdiffCommand(ctx *call.Context)  { showResult(ctx, subtract, false) }

// showResult replies with the result of op on the command's sets. mayRepeat says that op may visit a member more than once.
func showResult(ctx *call.Context, op operation, mayRepeat bool) {
	sets, ok := lookupOperands(ctx, ctx.Args[1:])
	if !ok {
		return
	}
	mayRepeat = mayRepeat && len(sets) > 1
	var members []value.Value
	seen := map[string]bool{}
	op(ctx, sets, func(v value.Value) bool {
		ctx.Spend(call.WorkFind)
		if mayRepeat {
			b := v.Bytes(ctx.Digits[:])
			if seen[string(b)] {
				return true
			}
			ctx.UseMemory(bytesPerMapEntry + int64(len(b)))
			seen[bigcopy.String(b)] = true
		}
		ctx.UseMemory(bytesPerResult)
		members = call.Append(members, v)
		return true
	})
	if sets[0] == nil || !sets[0].IsListpack() { // an intersection keeps the order of its smallest set, which is now the first
		sortIntegers(ctx, members)
	}
	ctx.Out.Set(len(members))
	for _, v := range members {
		ctx.Out.Bulk(v.Bytes(ctx.Digits[:]))
	}
}

// sortIntegers sorts members numerically if they would fit into an intset, because an intset would list them in that order.
func sortIntegers(ctx *call.Context, members []value.Value) {
	if len(members) > ctx.Parameters.Limits.Intset {
		return
	}
	for i, v := range members {
		n, ok := number.ParseInt(v.Bytes(ctx.Digits[:]))
		if !ok {
			return
		}
		members[i] = value.Number(n)
	}
	slices.SortFunc(members, func(a, b value.Value) int {
		x, _ := a.Int()
		y, _ := b.Int()
		return cmp.Compare(x, y)
	})
}

func sintercardCommand(ctx *call.Context) {
	n, ok := ctx.AtLeast(1, ctx.Args[1], call.ErrNumKeys)
	if !ok {
		return
	}
	if n > len(ctx.Args)-2 {
		ctx.Out.Error(call.ErrTooManyKeys)
		return
	}
	limit := 0
	for options := ctx.Args[n+2:]; len(options) > 0; options = options[2:] {
		if len(options) < 2 || !command.IsWord(options[0], "LIMIT") {
			ctx.Out.Error(call.ErrSyntax)
			return
		}
		limit, ok = ctx.AtLeast(0, options[1], call.ErrLimit)
		if !ok {
			return
		}
	}
	sets, ok := lookupOperands(ctx, ctx.Args[2:n+2])
	if !ok {
		return
	}
	count := 0
	intersect(ctx, sets, func(value.Value) bool {
		count++
		return count != limit
	})
	ctx.Out.Int(int64(count))
}
