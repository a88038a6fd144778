package vectorset

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
	"github.com/redraftdb/redraft/fsm/internal/types/vectorset/filter"
)

// A search is one call of VSIM.
type search struct {
	ctx   *call.Context
	set   *set
	query vector.Search

	epsilon    float64        // the maximum of 1 minus the score
	filter     *filter.Filter // nil for none
	filterEF   int
	scores     bool
	attributes bool
}

// A match is an element that a search has found.
type match struct {
	*element
	distance float64
}

// score turns a distance into a similarity between 0 and 1.
func score(distance float64) float64 { return 1 - float64(distance/2) }

func simCommand(ctx *call.Context) {
	s, found, ok := datatype.Read[*set](ctx, ctx.Args[1])
	if !ok {
		return
	}
	if !found {
		ctx.Out.Array(0)
		return
	}
	q := search{ctx: ctx, set: s, query: vector.Search{Count: defaultCount, EF: defaultSearchEF}, epsilon: 1}
	q.query.Adaptive = ctx.State.Level >= call.LevelDefaults
	args, problem := q.parseTarget(ctx.Args[2:])
	for len(args) > 0 && problem == "" {
		args, problem = q.parseOption(args)
	}
	if problem != "" {
		ctx.Fail(problem, filter.ErrLimit)
		return
	}
	q.answer(q.run())
}

// parseTarget parses the vector or the element at the start of args, and returns the arguments that follow. For a set with a projection, a
// vector may have the dimension of either the input or the stored vectors.
func (q *search) parseTarget(args [][]byte) (rest [][]byte, problem string) {
	s := q.set
	if command.IsWord(args[0], "ELE") {
		e := lookupIn(q.ctx, s, args[1])
		if e == nil {
			return nil, errNoElement
		}
		q.query.Vector = s.graph.At(e.node)
		return args[2:], ""
	}
	numbers, rest := parseVector(q.ctx, args)
	q.ctx.Spend(s.workOfEncoding())
	switch dim := len(numbers); {
	case dim == 0:
		return nil, errVector
	case dim == s.inputDim:
		numbers = s.projection.apply(numbers)
	case dim == s.dim:
	case s.projection != nil:
		return nil, errInputDimension(dim, s.inputDim)
	default:
		return nil, errDimension(dim, s.dim)
	}
	v, _, finite := s.encode(numbers)
	if !finite {
		return nil, errVector
	}
	q.query.Vector = v
	return rest, ""
}

// parseOption parses the option at the start of args, and returns the arguments that follow.
func (q *search) parseOption(args [][]byte) (rest [][]byte, problem string) {
	is := func(word string) bool { return command.IsWord(args[0], word) }
	switch {
	case is("NOTHREAD"): // keeps Redis from searching in a thread
	case is("WITHSCORES"):
		q.scores = true
	case is("WITHATTRIBS"):
		q.attributes = true
	case is("TRUTH"):
		q.query.Exact = true
	case len(args) < 2:
		return nil, errSimOption
	case is("FILTER"):
		return args[2:], q.parseFilter(args[1])
	default:
		return args[2:], q.parseNumber(args[0], args[1])
	}
	return args[1:], ""
}

// parseNumber parses an option that has a number.
func (q *search) parseNumber(option, value []byte) (problem string) {
	ok := false
	switch {
	case command.IsWord(option, "COUNT"):
		q.query.Count, ok = parseBetween(value, 1, math.MaxInt)
		problem = errCount
	case command.IsWord(option, "EF"):
		q.query.EF, ok = parseBetween(value, 1, maxEF)
		q.query.Adaptive = false
		problem = errEF
	case command.IsWord(option, "FILTER-EF"):
		q.filterEF, ok = parseBetween(value, 1, math.MaxInt)
		problem = errFilterEF
	case command.IsWord(option, "EPSILON"):
		q.epsilon, ok = parseFloat(q.ctx, value)
		ok = ok && q.epsilon > 0
		q.epsilon = float64(toFloat32(q.epsilon)) // distances have this precision
		problem = errEpsilon
	default:
		problem = errSimOption
	}
	if ok {
		return ""
	}
	return problem
}

func (q *search) parseFilter(expression []byte) (problem string) {
	expression = expression[:min(len(expression), filter.MaxBytes+1)] // enough to exceed the limit
	q.ctx.GrowWorkingMemory(0, int64(len(expression))*filter.MemoryPerByte)
	f, err := filter.Compile(string(expression), &q.ctx.Meter)
	if err != nil {
		return err.Error()
	}
	q.filter = f
	return ""
}

// run returns the nearest elements that pass the filter, the nearest first. Each node that the graph returns has at least one of them, so
// it is enough to ask for as many nodes as elements.
func (q *search) run() (matches []match) {
	const memoryPerCandidate = 64
	s := q.set
	if q.filter != nil {
		q.query.Allows = q.allowsNode
		q.query.Effort = int64(q.filterEF)
	}
	q.ctx.GrowWorkingMemory(0, memoryPerCandidate*int64(min(max(q.query.Count, q.query.EF), s.Len())))
	for _, n := range s.graph.Nearest(q.query, &q.ctx.Meter) {
		if n.Distance/2 > q.epsilon {
			break
		}
		q.ctx.Spend(s.workToFind(0))
		for e := range s.elementsOf(n.Doc) {
			if len(matches) == q.query.Count {
				return matches
			}
			if q.allows(e) {
				matches = append(matches, match{e, n.Distance})
			}
		}
	}
	return matches
}

// allowsNode reports whether any element of a node passes the filter.
func (q *search) allowsNode(node uint32) bool {
	q.ctx.Spend(q.set.workToFind(0))
	for e := range q.set.elementsOf(node) {
		if q.allows(e) {
			return true
		}
	}
	return false
}

func (q *search) allows(e *element) bool {
	q.ctx.Spend(call.WorkVisit)
	return q.filter == nil || q.filter.Matches(e.attributes)
}

// answer replies with the matches. In RESP3, their scores and attributes are the values of a map.
func (q *search) answer(matches []match) {
	details, size := 0, 0
	if q.scores {
		details++
		q.ctx.Spend(workDouble * int64(len(matches)))
	}
	if q.attributes {
		details++
	}
	for _, m := range matches {
		size += len(m.name)
		if q.attributes {
			size += len(m.attributes)
		}
	}
	spendReply(q.ctx, len(matches)*(1+details), size)

	out := q.ctx.Out
	isMap := out.RESP3() && details > 0
	if isMap {
		out.Map(len(matches))
	} else {
		out.Array(len(matches) * (1 + details))
	}
	for _, m := range matches {
		out.Text(m.name)
		if isMap && details > 1 {
			out.Array(details)
		}
		if q.scores {
			answerNumber(q.ctx, score(m.distance))
		}
		if q.attributes {
			answerAttributes(out, m.element)
		}
	}
}
