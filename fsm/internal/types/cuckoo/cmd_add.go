package cuckoo

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
)

func reserveCommand(ctx *call.Context) {
	s, problem := parseReserve(ctx)
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	key := ctx.Args[1]
	_, found, ok := datatype.Read[*filter](ctx, key)
	if !ok {
		return
	}
	if found {
		ctx.Out.Error(errExists)
		return
	}
	f := prepare(ctx, s)
	datatype.Put(ctx, key, f)
	ctx.Touched(key)
	announce(ctx, f.shape)
	ctx.Out.Status("OK")
}

// prepare returns a new filter, and counts its work and memory. That includes its pages, although a page is allocated only when it is
// first written.
func prepare(ctx *call.Context, s settings) *filter {
	f, _ := newFilter(s.shape()) // the ranges of the settings allow only valid shapes
	ctx.Spend(call.WorkStore)
	ctx.SpendGrowth(0, int(f.Bytes()))
	return f
}

func addCommand(ctx *call.Context) { insertion{items: ctx.Args[2:], single: true}.run(ctx) }

func addnxCommand(ctx *call.Context) {
	insertion{items: ctx.Args[2:], single: true, unique: true}.run(ctx)
}

func insertCommand(ctx *call.Context) { insertion{}.parseAndRun(ctx) }

func insertnxCommand(ctx *call.Context) { insertion{unique: true}.parseAndRun(ctx) }

// An insertion is a command that adds items.
type insertion struct {
	items    [][]byte
	capacity int64 // used if the key does not exist; 0 for that of the parameters
	noCreate bool
	unique   bool // items that the filter may contain are skipped
	single   bool // the reply is not an array

	maxLayers int64 // the command fails if it needs more layers; 0 for no limit
}

func (ins insertion) parseAndRun(ctx *call.Context) {
	problem := ins.parse(ctx)
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	ins.run(ctx)
}

func (ins insertion) run(ctx *call.Context) {
	key := ctx.Args[1]
	ref, found := ctx.LookupWrite(key)
	f, isFilter := datatype.At[*filter](ctx.DB, ref)
	switch {
	case found && !isFilter:
		ctx.Out.Error(call.ErrWrongType)
		return
	case !found && ins.noCreate:
		ctx.Out.Error(errNotFound)
		return
	case !found:
		s := configured(ctx)
		s.capacity = cmp.Or(ins.capacity, s.capacity)
		f = prepare(ctx, s)
	}
	limit := layerLimit(ctx)
	if limit > 0 && int64(len(f.layers)) >= limit {
		ctx.Out.Error(errMaxLayers)
		return
	}
	if ctx.State.Level >= call.LevelDefaults {
		ins.maxLayers = limit
	}
	if found {
		// This must follow the check of the parameter. From here on, the target of a move repeats the command, without that check.
		f = datatype.Writable[*filter](ctx, key, ref)
	}
	var buf [8]placement
	placements, problem := f.insert(buf[:0], ctx.DB.Memory(), ctx, ins)
	if problem != "" {
		if problem == errMaxLayers { // the target of a move must not repeat the command, which it would accept
			ctx.Result.Effects.Incomplete = true
		}
		ctx.Fail(problem, errTooLarge)
		return
	}
	if !found {
		datatype.Put(ctx, key, f)
		announce(ctx, f.shape)
	}
	if slices.ContainsFunc(placements, func(p placement) bool { return p.outcome == added }) {
		ctx.Touched(key)
	}
	if !ins.single {
		ctx.Out.Array(len(placements))
	}
	for _, p := range placements {
		ins.answer(ctx, p.outcome)
	}
}

// answer writes the reply for one item.
func (ins insertion) answer(ctx *call.Context, o outcome) {
	switch {
	case ins.single && o == full:
		ctx.Out.Error(errFull)
	case ins.single, !ins.unique && o == added:
		ctx.Out.Bool(o == added)
	case !ins.unique && ctx.Out.RESP3():
		ctx.Out.Bool(false)
	case o == added:
		ctx.Out.Int(1)
	case o == present:
		ctx.Out.Int(0)
	default:
		ctx.Out.Int(-1)
	}
}
