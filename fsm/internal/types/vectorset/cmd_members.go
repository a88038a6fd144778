package vectorset

import (
	"math"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/random"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// pointerBytes is the memory that an element takes in a list.
const pointerBytes = 8

// nth returns the element at a position in the order of the names.
func (s *set) nth(i int) *element {
	e, _ := s.byName.GetAt(i)
	return e
}

// answerNames replies with an array of the names of elements.
func answerNames(ctx *call.Context, elements []*element) {
	size := 0
	for _, e := range elements {
		size += len(e.name)
	}
	spendReply(ctx, len(elements), size)
	ctx.Out.Array(len(elements))
	for _, e := range elements {
		ctx.Out.Text(e.name)
	}
}

func randmemberCommand(ctx *call.Context) {
	switch len(ctx.Args) {
	case 2:
		randomMember(ctx)
	case 3:
		randomMembers(ctx)
	default:
		ctx.Out.Error(call.ErrArity(ctx.Name()))
	}
}

func randomMember(ctx *call.Context) {
	s, found, ok := datatype.Read[*set](ctx, ctx.Args[1])
	switch {
	case !ok:
	case !found || s.Len() == 0:
		ctx.Out.Null()
	default:
		ctx.Spend(s.workToFind(0))
		e := s.nth(ctx.Random.IntN(s.Len()))
		spendReply(ctx, 1, len(e.name))
		ctx.Out.Text(e.name)
	}
}

// randomMembers implements VRANDMEMBER with a count. If the count is negative, elements may repeat.
func randomMembers(ctx *call.Context) {
	count, ok := number.ParseInt(ctx.Args[2])
	switch {
	case !ok:
		ctx.Out.Error(errRandomCount)
		return
	case count == 0:
		ctx.Out.Array(0)
		return
	case count < -call.MaxDrawn:
		ctx.OverLimit(call.ErrManyDrawn(ctx, -max(count, -math.MaxInt64)))
		return
	}
	s, found, ok := datatype.Read[*set](ctx, ctx.Args[1])
	switch {
	case !ok:
	case !found || s.Len() == 0:
		ctx.Out.Array(0)
	case count < 0:
		ctx.Spend(-count * s.workToFind(0))
		ctx.GrowWorkingMemory(0, -count*pointerBytes)
		drawn := make([]*element, -count)
		for i := range drawn {
			drawn[i] = s.nth(ctx.Random.IntN(s.Len()))
		}
		answerNames(ctx, drawn)
	default:
		n := int(min(count, int64(s.Len())))
		ctx.SpendSample(s.Len(), n)
		ctx.GrowWorkingMemory(0, int64(n)*pointerBytes)
		answerNames(ctx, random.Sample(&ctx.Random, s.Len(), n, s.nth, ordered.All(s.byName)))
	}
}

// A bound is one end of a range of names.
type bound struct {
	kind byte // '-' or '+' for no bound, '[' if name is part of the range, or '(' if it is not
	name string
}

func parseBound(arg []byte) (b bound, ok bool) {
	if len(arg) == 0 {
		return b, false
	}
	b = bound{arg[0], string(arg[1:])}
	if b.name == "" {
		return b, b.kind == '-' || b.kind == '+'
	}
	return b, b.kind == '[' || b.kind == '('
}

// excludes reports whether the bound is the given name, and leaves it out.
func (b bound) excludes(name string) bool { return b.kind == '(' && name == b.name }

// A nameRange has the arguments of VRANGE.
type nameRange struct {
	start, end bound
	count      int64 // negative for no limit
}

func parseRange(ctx *call.Context) (r nameRange, problem string) {
	args := ctx.Args[2:]
	ctx.SpendBytes(len(args[0]) + len(args[1]))
	start, validStart := parseBound(args[0])
	end, validEnd := parseBound(args[1])
	r = nameRange{start, end, -1}
	validCount := true
	if len(args) > 2 {
		r.count, validCount = number.ParseInt(args[2])
	}
	switch {
	case len(args) > 3:
		return r, call.ErrArity(ctx.Name())
	case !validCount:
		return r, errRangeCount
	case !validStart:
		return r, errRangeStart
	case !validEnd:
		return r, errRangeEnd
	case start.kind == '+' || end.kind == '-':
		return r, errRangeOrder
	}
	return r, ""
}

func rangeCommand(ctx *call.Context) {
	r, problem := parseRange(ctx)
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	s, found, ok := datatype.Read[*set](ctx, ctx.Args[1])
	switch {
	case !ok:
	case !found:
		ctx.Out.Array(0)
	default:
		answerNames(ctx, r.collect(ctx, s))
	}
}

func (r nameRange) collect(ctx *call.Context, s *set) (elements []*element) {
	ctx.Spend(s.workToFind(len(r.start.name)))
	ordered.Ascend(s.byName, &element{name: r.start.name}, func(e *element) bool {
		ctx.Spend(call.WorkVisit + int64(len(e.name)/call.BytesPerUnit))
		beyond := r.end.kind != '+' && (e.name > r.end.name || r.end.excludes(e.name))
		if beyond || int64(len(elements)) == r.count {
			return false
		}
		if !r.start.excludes(e.name) {
			elements = append(elements, e)
		}
		return true
	})
	return elements
}
