package zset

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

func zcombineCommands() []*command.Spec {
	const (
		group    = "sorted-set"
		readOnly = command.ReadOnly
		write    = command.Write | command.DenyOOM | command.Amplifies
		options  = " [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>]"
		keys     = "numkeys key [key ...]"
		union    = "O(N + M log M) for N members altogether and M in the result"
		inter    = "O(N K + M log M) for N members of the smallest of K sets and M in the result"
		diff     = "O(L + M log M) for L members altogether and M in the result"
	)
	read := command.KeyNum(1, command.RO|command.Access)
	store := command.Keys(command.KeyAt(1, command.OW|command.Update), command.KeyNum(2, command.RO|command.Access))
	return []*command.Spec{
		{Name: "zunion", Usage: keys + options + " [WITHSCORES]", Group: group, Since: "6.2.0", Complexity: union, Flags: readOnly,
			Keys:    read,
			Summary: "Return the union of sorted sets", Handler: call.Handler(zunionCommand)},
		{Name: "zinter", Usage: keys + options + " [WITHSCORES]", Group: group, Since: "6.2.0", Complexity: inter, Flags: readOnly,
			Keys:    read,
			Summary: "Return the intersection of sorted sets", Handler: call.Handler(zinterCommand)},
		{Name: "zdiff", Usage: keys + " [WITHSCORES]", Group: group, Since: "6.2.0", Complexity: diff, Flags: readOnly, Keys: read,
			Summary: "Return the members of a sorted set that are in none of the others", Handler: call.Handler(zdiffCommand)},
		{Name: "zunionstore", Usage: "destination " + keys + options, Group: group, Since: "2.0.0", Complexity: union, Flags: write,
			Keys:    store,
			Summary: "Store the union of sorted sets", Handler: call.Handler(zunionstoreCommand)},
		{Name: "zinterstore", Usage: "destination " + keys + options, Group: group, Since: "2.0.0", Complexity: inter, Flags: write,
			Keys:    store,
			Summary: "Store the intersection of sorted sets", Handler: call.Handler(zinterstoreCommand)},
		{Name: "zdiffstore", Usage: "destination " + keys, Group: group, Since: "6.2.0", Complexity: diff, Flags: write, Keys: store,
			Summary: "Store the members of a sorted set that are in none of the others", Handler: call.Handler(zdiffstoreCommand)},
		{Name: "zintercard", Usage: keys + " [LIMIT limit]", Group: group, Since: "7.0.0", Flags: readOnly, Keys: read,
			Complexity: "O(N K) for N members of the smallest of K sets",
			Summary:    "Return the size of the intersection of sorted sets", Handler: call.Handler(zintercardCommand)},
	}
}

// memberSource is an input of ZUNION, ZINTER and ZDIFF: a sorted set, or a set, whose members all have the score 1.
type memberSource interface {
	Len() int
	Score(member []byte) (score float64, ok bool)
	Each(visit func(member value.Value, score float64) bool)
}

// noMembers is the memberSource of a key that does not exist.
type noMembers struct{}

func (noMembers) Len() int                                      { return 0 }
func (noMembers) Score([]byte) (float64, bool)                  { return 0, false }
func (noMembers) Each(func(member value.Value, _ float64) bool) {}

// setMembers is the memberSource of a set.
type setMembers struct{ value.Set }

// Score returns 1 for a member.
func (s *setMembers) Score(member []byte) (float64, bool) { return 1, s.Has(value.Text(member)) }

// Each visits the members.
func (s *setMembers) Each(visit func(member value.Value, score float64) bool) {
	s.Set.Each(func(member value.Value) bool { return visit(member, 1) })
}

// weighted is an input with its weight.
type weighted struct {
	memberSource
	weight float64
}

// zcombination is a ZUNION, ZINTER or ZDIFF with its arguments.
type zcombination struct {
	ctx        *call.Context
	name       string // "union", "inter" or "diff"
	inputs     []weighted
	aggregate  func(a, b float64) float64
	withScores bool
	limit      int64 // of ZINTERCARD; 0 for no limit
}

func zunionCommand(ctx *call.Context)      { zcombine(ctx, "union") }
func zinterCommand(ctx *call.Context)      { zcombine(ctx, "inter") }
func zdiffCommand(ctx *call.Context)       { zcombine(ctx, "diff") }
func zunionstoreCommand(ctx *call.Context) { zcombineStore(ctx, "union") }
func zinterstoreCommand(ctx *call.Context) { zcombineStore(ctx, "inter") }
func zdiffstoreCommand(ctx *call.Context)  { zcombineStore(ctx, "diff") }

// zcombine implements ZUNION, ZINTER and ZDIFF.
func zcombine(ctx *call.Context, name string) {
	c := zcombination{ctx: ctx, name: name}
	parseOption := func(args [][]byte) (int, bool) {
		n, ok := c.weights(ctx, args)
		if n > 0 || !ok {
			return n, ok
		}
		c.withScores = command.IsWord(args[0], "WITHSCORES")
		if c.withScores {
			return 1, true
		}
		return 0, true
	}
	if !parseCombination(ctx, &c, 1, parseOption) {
		return
	}
	all := c.run()
	show := beginMembers(ctx, len(all), c.withScores)
	for _, s := range all {
		show(value.Text(s.member), s.score)
	}
}

// zcombineStore implements ZUNIONSTORE, ZINTERSTORE and ZDIFFSTORE.
func zcombineStore(ctx *call.Context, name string) {
	c := zcombination{ctx: ctx, name: name}
	if !parseCombination(ctx, &c, 2, func(args [][]byte) (int, bool) { return c.weights(ctx, args) }) {
		return
	}
	storeMembers(ctx, ctx.Args[1], c.run(), "z"+name+"store")
}

// storeMembers stores members as a sorted set, and replies with their number.
func storeMembers(ctx *call.Context, key []byte, all []combined, event string) {
	longest, size := 0, 0
	for i := range all {
		longest = max(longest, len(all[i].member))
		size += len(all[i].member)
	}
	ctx.Spend(int64(len(all)*call.WorkStore + size/call.BytesPerUnit))
	const memberOverhead = 56 // approximate, in bytes
	ctx.NeedMemory(int64(len(all)*memberOverhead + size))
	z := newZSet(ctx, len(all), longest)
	for _, s := range all {
		z.Set(s.member, s.score, ctx.Parameters.Limits.ZSet)
	}
	storeZSet(ctx, key, z, event)
}

func zintercardCommand(ctx *call.Context) {
	c := zcombination{ctx: ctx, name: "inter"}
	parseOption := func(args [][]byte) (int, bool) {
		if len(args) < 2 || !command.IsWord(args[0], "LIMIT") {
			return 0, true
		}
		n, ok := number.ParseInt(args[1])
		if !ok || n < 0 {
			ctx.Out.Error(call.ErrLimit)
			return 0, false
		}
		c.limit = n
		return 2, true
	}
	if !parseCombination(ctx, &c, 1, parseOption) {
		return
	}
	n := int64(0)
	c.inter(func([]byte, float64) bool {
		n++
		return n != c.limit
	})
	ctx.Out.Int(n)
}

// parseCombination parses numkeys, which is the argument at index numKeysAt, the input keys, and the options after them. parseOption parses
// one option and returns the number of arguments consumed, or 0 if it does not know the option. If anything is invalid, parseCombination
// replies with an error.
func parseCombination(ctx *call.Context, c *zcombination, numKeysAt int, parseOption func(args [][]byte) (words int, ok bool)) bool {
	n, ok := ctx.Integer(ctx.Args[numKeysAt])
	if !ok {
		return false
	}
	rest := ctx.Args[numKeysAt+1:]
	switch {
	case n < 1:
		ctx.Out.Error(errInputKeys(ctx.Name()))
		return false
	case n > int64(len(rest)):
		ctx.Out.Error(call.ErrSyntax)
		return false
	}
	c.aggregate = sumScores
	c.inputs = make([]weighted, n)
	for i, key := range rest[:n] {
		source, ok := lookupSource(ctx, key)
		if !ok {
			return false
		}
		c.inputs[i] = weighted{source, 1}
	}
	for rest = rest[n:]; len(rest) > 0; {
		words, ok := parseOption(rest)
		if !ok {
			return false
		}
		if words == 0 {
			ctx.Out.Error(call.ErrSyntax)
			return false
		}
		rest = rest[words:]
	}
	return true
}

// lookupSource looks up a sorted set or a set, or replies with an error.
func lookupSource(ctx *call.Context, key []byte) (source memberSource, ok bool) {
	ref, found := ctx.Lookup(key)
	switch {
	case !found:
		return noMembers{}, true
	case ref.Type() == keyspace.TypeZSet:
		z := ctx.DB.ZSetAt(ref)
		return &z, true
	case ref.Type() == keyspace.TypeSet:
		return &setMembers{ctx.DB.SetAt(ref, ctx.Parameters.Limits.Intset)}, true
	}
	ctx.Out.Error(call.ErrWrongType)
	return nil, false
}

// weights parses WEIGHTS or AGGREGATE for parseCombination. ZDIFF does not have them.
func (c *zcombination) weights(ctx *call.Context, args [][]byte) (words int, ok bool) {
	switch {
	case c.name == "diff":
	case len(args) > len(c.inputs) && command.IsWord(args[0], "WEIGHTS"):
		for i := range c.inputs {
			c.inputs[i].weight, ok = number.ParseFloat(args[1+i])
			if !ok {
				ctx.Out.Error(errWeight)
				return 0, false
			}
		}
		return 1 + len(c.inputs), true
	case len(args) >= 2 && command.IsWord(args[0], "AGGREGATE"):
		switch {
		case command.IsWord(args[1], "SUM"):
			c.aggregate = sumScores
		case command.IsWord(args[1], "MIN"):
			c.aggregate = minScore
		case command.IsWord(args[1], "MAX"):
			c.aggregate = maxScore
		default:
			ctx.Out.Error(call.ErrSyntax)
			return 0, false
		}
		return 2, true
	}
	return 0, true
}

// sumScores adds two scores. The sum of +Inf and -Inf is 0.
func sumScores(a, b float64) float64 { return numberOrZero(a + b) }

// minScore and maxScore return a if b is NaN.
func minScore(a, b float64) float64 {
	if b < a {
		return b
	}
	return a
}

func maxScore(a, b float64) float64 {
	if b > a {
		return b
	}
	return a
}

func numberOrZero(f float64) float64 {
	if math.IsNaN(f) {
		return 0
	}
	return f
}

// combined is a member of the result. Its bytes either point into an input, or are the digits of an integer member.
type combined struct {
	member []byte
	score  float64
}

// run returns the result in order. The sum of floating-point scores depends on the order of the additions, so inputs
// are added from the smallest to the largest, as in Redis.
func (c *zcombination) run() []combined {
	var all []combined
	switch c.name {
	case "diff":
		all = c.diff()
	case "union":
		all = c.union()
	default:
		c.inter(func(member []byte, score float64) bool {
			all = c.add(all, member, score)
			return true
		})
	}
	size := 0
	for i := range all {
		size += len(all[i].member)
	}
	c.ctx.SpendSorting(len(all), size)
	slices.SortFunc(all, func(a, b combined) int {
		if c := cmp.Compare(a.score, b.score); c != 0 {
			return c
		}
		return bytes.Compare(a.member, b.member)
	})
	return all
}

// add appends a member to the result, and counts its memory.
func (c *zcombination) add(all []combined, member []byte, score float64) []combined {
	const bytesPerMember = 96 // including the copy that a growing slice makes
	c.ctx.UseMemory(bytesPerMember)
	return call.Append(all, combined{member, score})
}

func (c *zcombination) bySize() {
	slices.SortStableFunc(c.inputs, func(a, b weighted) int { return cmp.Compare(a.Len(), b.Len()) })
}

// inter visits the members that are in all inputs, in the order of the smallest input, until visit returns false.
func (c *zcombination) inter(visit func(member []byte, score float64) bool) {
	c.bySize()
	smallest := &c.inputs[0]
	smallest.Each(func(member value.Value, score float64) bool {
		workPerLookup := c.ctx.WorkToFind(c.ctx.Visit(member))
		memberBytes := member.Bytes(nil)
		sum := numberOrZero(float64(smallest.weight * score))
		for i := 1; i < len(c.inputs); i++ {
			input := &c.inputs[i]
			c.ctx.Spend(workPerLookup)
			other, ok := input.Score(memberBytes)
			if !ok {
				return true
			}
			sum = c.aggregate(sum, float64(other*input.weight))
		}
		return visit(memberBytes, sum)
	})
}

// union returns the members of all inputs.
func (c *zcombination) union() (all []combined) {
	c.bySize()
	indexOf := map[string]int{}
	for i := range c.inputs {
		input := &c.inputs[i]
		input.Each(func(member value.Value, score float64) bool {
			c.ctx.Visit(member)
			c.ctx.Spend(call.WorkFind)
			score = numberOrZero(float64(input.weight * score))
			memberBytes := member.Bytes(nil)
			if at, found := indexOf[string(memberBytes)]; found {
				all[at].score = c.aggregate(all[at].score, score)
				return true
			}
			const bytesPerMapEntry = 56 // approximate
			c.ctx.UseMemory(bytesPerMapEntry + int64(len(memberBytes)))
			indexOf[bigcopy.String(memberBytes)] = len(all)
			all = c.add(all, memberBytes, score)
			return true
		})
	}
	return all
}

// diff returns the members of the first input that are in none of the other inputs.
func (c *zcombination) diff() (all []combined) {
	c.inputs[0].Each(func(member value.Value, score float64) bool {
		workPerLookup := c.ctx.WorkToFind(c.ctx.Visit(member))
		memberBytes := member.Bytes(nil)
		for i := range c.inputs[1:] {
			c.ctx.Spend(workPerLookup)
			if _, found := c.inputs[1+i].Score(memberBytes); found {
				return true
			}
		}
		all = c.add(all, memberBytes, score)
		return true
	})
	return all
}
