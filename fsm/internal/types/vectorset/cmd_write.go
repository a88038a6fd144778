package vectorset

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
)

// An addition has the arguments of VADD.
type addition struct {
	numbers  []float32
	name     []byte
	reduce   int // 0 without REDUCE
	encoding vector.Encoding
	m, ef    int

	attributes     []byte
	setsAttributes bool
}

func addCommand(ctx *call.Context) {
	a, problem := parseAddition(ctx)
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	s, found, ok := datatype.Write[*set](ctx, ctx.Args[1])
	if !ok {
		return
	}
	if found {
		problem = a.mismatch(s.shape)
	} else {
		s, problem = a.createSet(ctx)
	}
	if problem != "" {
		ctx.Fail(problem, errProjection)
		return
	}
	a.addTo(ctx, s, found)
}

func parseAddition(ctx *call.Context) (a addition, problem string) {
	a = addition{encoding: vector.Bytes, m: defaultM, ef: defaultAddEF}
	args := ctx.Args[2:]
	ok := true
	if command.IsWord(args[0], "REDUCE") {
		a.reduce, ok = parseBetween(args[1], 1, math.MaxInt)
		args = args[2:]
	}
	a.numbers, args = parseVector(ctx, args)
	switch {
	case !ok || a.numbers == nil || a.reduce > len(a.numbers):
		return a, errVector
	case len(args) == 0:
		return a, call.ErrArity(ctx.Name())
	}
	a.name = args[0]
	for args = args[1:]; len(args) > 0 && problem == ""; {
		args, problem = a.parseOption(args)
	}
	return a, problem
}

// parseOption parses the option at the start of args, and returns the arguments that follow.
func (a *addition) parseOption(args [][]byte) (rest [][]byte, problem string) {
	is := func(word string) bool { return command.IsWord(args[0], word) }
	switch {
	case is("CAS"): // lets Redis search in a thread
	case is("NOQUANT"):
		a.encoding = vector.Floats
	case is("Q8"):
		a.encoding = vector.Bytes
	case is("BIN"):
		a.encoding = vector.Bits
	case len(args) < 2:
		return nil, errAddOption
	default:
		return args[2:], a.parseValue(args[0], args[1])
	}
	return args[1:], ""
}

// parseValue parses an option that has a value.
func (a *addition) parseValue(option, value []byte) (problem string) {
	ok := false
	switch {
	case command.IsWord(option, "SETATTR"):
		a.attributes = value
		a.setsAttributes = true
		ok = true
	case command.IsWord(option, "EF"):
		a.ef, ok = parseBetween(value, 1, maxEF)
		problem = errEF
	case command.IsWord(option, "M"):
		a.m, ok = parseBetween(value, minM, maxM)
		problem = errM
	default:
		problem = errAddOption
	}
	if ok {
		return ""
	}
	return problem
}

// mismatch returns the error if the arguments do not fit an existing set.
func (a *addition) mismatch(s shape) (problem string) {
	dim := len(a.numbers)
	projects := s.inputDim > 0
	switch {
	case a.encoding != s.encoding:
		return errQuantization
	case a.m != s.m:
		return errOtherM
	case projects && a.reduce != s.dim, !projects && dim != s.dim:
		return errDimension(dim, s.dim)
	case !projects && a.reduce > 0:
		return errNoProjection
	case projects && dim != s.inputDim:
		return errInputDimension(dim, s.inputDim)
	}
	return ""
}

// createSet returns an empty set with the shape that the arguments describe.
func (a *addition) createSet(ctx *call.Context) (s *set, problem string) {
	dim, inputDim := len(a.numbers), 0
	if a.reduce > 0 {
		dim, inputDim = a.reduce, len(a.numbers)
	}
	sh, ok := newShape(uint64(dim), uint64(inputDim), uint64(a.encoding), uint64(a.m))
	if !ok { // the parser has checked everything else
		return nil, errProjection
	}
	s = newSet(sh)
	ctx.SpendGrowth(0, int(s.Bytes()))
	s.projection.fill(inputDim)
	return s, ""
}

// addTo adds the element to a set, and replies. Unless the set is stored already, addTo stores it at the command's key.
func (a *addition) addTo(ctx *call.Context, s *set, stored bool) {
	ctx.Spend(s.workOfEncoding())
	if s.projection != nil {
		a.numbers = s.projection.apply(a.numbers)
	}
	v, sc, finite := s.encode(a.numbers)
	if !finite && !ctx.State.Foreign { // Redis accepts such a vector, so a migration must not fail on it
		ctx.Out.Error(errVector)
		return
	}
	old := lookupIn(ctx, s, a.name)
	if old == nil && s.Len() == maxElements {
		ctx.OverLimit(errFull)
		return
	}
	ctx.SpendGrowth(0, elementBytes+len(a.name)+len(a.attributes)+s.graph.BytesOfNode())
	e := element{name: string(a.name), attributes: string(a.attributes), scale: sc}
	if old != nil && !a.setsAttributes {
		e.attributes = old.attributes
	}
	ctx.Spend(s.workToStore(&e))
	ctx.Afford(s.graph.WorkOfChange())

	if !stored {
		datatype.Put(ctx, ctx.Args[1], s)
	}
	ctx.SpendUnchecked(s.put(old, e, v, a.ef))
	ctx.Touched(ctx.Args[1])
	ctx.Out.Bool(old == nil)
}

func remCommand(ctx *call.Context) {
	s, e := writableElement(ctx)
	if e == nil {
		return
	}
	key := ctx.Args[1]
	if s.Len() == 1 {
		ref, _ := ctx.DB.Find(key)
		ctx.DB.Delete(ref)
	} else {
		ctx.Afford(s.graph.WorkOfChange())
		ctx.SpendUnchecked(s.remove(e))
	}
	ctx.Touched(key)
	ctx.Out.Bool(true)
}

func setattrCommand(ctx *call.Context) {
	s, e := writableElement(ctx)
	if e == nil {
		return
	}
	ctx.SpendGrowth(0, len(ctx.Args[3]))
	s.setAttributes(e, string(ctx.Args[3]))
	ctx.Touched(ctx.Args[1])
	ctx.Out.Bool(true)
}

// writableElement returns the set and the element that the command names, and counts the work of replacing the element. If e is nil, the
// command has been answered.
func writableElement(ctx *call.Context) (s *set, e *element) {
	s, found, ok := datatype.Write[*set](ctx, ctx.Args[1])
	if !ok {
		return nil, nil
	}
	if found {
		e = lookupIn(ctx, s, ctx.Args[2])
	}
	if e == nil {
		ctx.Out.Bool(false)
		return nil, nil
	}
	ctx.Spend(s.workToStore(e))
	return s, e
}
