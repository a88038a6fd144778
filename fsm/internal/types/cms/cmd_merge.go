package cms

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func mergeCommand(ctx *call.Context) {
	// The arguments are checked first. If they are invalid, the command has no keys, and ACL rules have not been checked for any.
	keys, weights, problem := parseMerge(ctx.Args[2], ctx.Args[3:])
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	dst, ok := existing(ctx, datatype.Write)
	if !ok {
		return
	}
	const countersPerUnit = 2 // each counter is visited twice
	workPerSketch := int64(dst.width * dst.depth / countersPerUnit)
	terms := make([]term, len(keys))
	for i, key := range keys {
		terms[i].weight = 1
		if weights != nil {
			terms[i].weight, ok = number.ParseInt(weights[i])
		}
		if !ok {
			ctx.Out.Error(errWeight)
			return
		}
		terms[i].sketch, ok = lookupSource(ctx, key, dst)
		if !ok {
			return
		}
		ctx.Spend(workPerSketch)
	}
	ctx.Spend(workPerSketch)
	merged := dst.merge(ctx.DB.Memory(), terms)
	if !merged {
		ctx.Out.Error(errOverflow)
		return
	}
	ctx.Touched(ctx.Args[1])
	ctx.Out.Status("OK")
}

// parseMerge divides the arguments after numkeys. weights is nil if there are none. As in Redis, no source can be named WEIGHTS.
func parseMerge(numKeys []byte, args [][]byte) (keys, weights [][]byte, problem string) {
	n, ok := number.ParseInt(numKeys)
	at := slices.IndexFunc(args, func(arg []byte) bool { return command.IsWord(arg, "WEIGHTS") })
	switch {
	case !ok:
		return nil, nil, errNumKeys
	case n <= 0:
		return nil, nil, errNoKeys
	case at < 0 && n != int64(len(args)):
		return nil, nil, errKeyCount
	case at < 0:
		return args, nil, ""
	case n != int64(at) || len(args) != 2*at+1:
		return nil, nil, errWeightCount
	}
	return args[:at], args[at+1:], ""
}

// lookupSource returns the sketch at a key, which must have the dimensions of dst. Otherwise it replies with an error.
func lookupSource(ctx *call.Context, key []byte, dst *sketch) (_ *sketch, ok bool) {
	ref, found, ok := ctx.LookupTypedForRead(key, keyspace.TypeModule)
	if !ok {
		return nil, false
	}
	s, isSketch := datatype.At[*sketch](ctx.DB, ref)
	switch {
	case !found:
		ctx.Out.Error(errNotFound)
	case !isSketch:
		ctx.Out.Error(call.ErrWrongType)
	case s.width != dst.width || s.depth != dst.depth:
		ctx.Out.Error(errUnequal)
	default:
		return s, true
	}
	return nil, false
}
