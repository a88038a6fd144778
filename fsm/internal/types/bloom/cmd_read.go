package bloom

import (
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
)

// spendLookups counts the work of hashing items, and of visiting all their bits in each of the given layers.
func spendLookups(ctx *call.Context, layers []layer, items [][]byte) {
	const workBit, hashedPerUnit = 2, call.BytesPerUnit / 2
	workPerItem := workBit * sum(layers).hashes
	for _, item := range items {
		ctx.Spend(workPerItem + int64(len(item)/hashedPerUnit))
	}
}

func existsCommand(ctx *call.Context) { answerExists(ctx, lookupItems(ctx)) }

func mexistsCommand(ctx *call.Context) {
	f := lookupItems(ctx)
	ctx.Out.Array(len(ctx.Args) - 2)
	answerExists(ctx, f)
}

// lookupItems returns the command's filter or nil, and counts the work for its items. As in Redis, a key of another type is not an error.
func lookupItems(ctx *call.Context) *filter {
	ref, _ := ctx.Lookup(ctx.Args[1])
	f, ok := datatype.At[*filter](ctx.DB, ref)
	if ok {
		spendLookups(ctx, f.layers, ctx.Args[2:])
	}
	return f
}

func answerExists(ctx *call.Context, f *filter) {
	for _, item := range ctx.Args[2:] {
		ctx.Out.Bool(f != nil && f.has(f.hash(item)))
	}
}

func cardCommand(ctx *call.Context) {
	if f, found, ok := datatype.Read[*filter](ctx, ctx.Args[1]); ok && found {
		ctx.Spend(int64(f.Len()))
		ctx.Out.Int(sum(f.layers).items)
	} else if ok {
		ctx.Out.Int(0)
	}
}

// lookupExisting returns the command's filter, and counts a visit to its layers. If the key does not exist, it replies with an error.
func lookupExisting(ctx *call.Context) (f *filter, ok bool) {
	f, found, ok := datatype.Read[*filter](ctx, ctx.Args[1])
	if ok && found {
		ctx.Spend(call.WorkVisit * int64(f.Len()))
	} else if ok {
		ctx.Out.Error(errNotFound)
	}
	return f, ok && found
}

// An infoField is one field of the reply to BF.INFO.
type infoField struct {
	option, label string
	value         int64
	null          bool
}

func infoFields(f *filter) []infoField {
	total := sum(f.layers)
	return []infoField{
		{option: "CAPACITY", label: "Capacity", value: total.capacity},
		{option: "SIZE", label: "Size", value: f.Bytes()},
		{option: "FILTERS", label: "Number of filters", value: int64(f.Len())},
		{option: "ITEMS", label: "Number of items inserted", value: total.items},
		{option: "EXPANSION", label: "Expansion rate", value: int64(f.expansion), null: !f.scales()},
	}
}

func infoCommand(ctx *call.Context) {
	if len(ctx.Args) > 3 {
		ctx.Out.Error(call.ErrArity(ctx.Name()))
		return
	}
	f, ok := lookupExisting(ctx)
	if !ok {
		return
	}
	fields := infoFields(f)
	if len(ctx.Args) == 3 {
		fields = slices.DeleteFunc(fields, func(field infoField) bool { return !command.IsWord(ctx.Args[2], field.option) })
	}
	switch {
	case len(fields) == 0:
		ctx.Out.Error(errInfoField)
	case len(fields) == 1 && !ctx.Out.RESP3():
		ctx.Out.Array(1)
		fields[0].answer(ctx)
	default:
		ctx.Out.Map(len(fields))
		for _, field := range fields {
			ctx.Out.Status(field.label)
			field.answer(ctx)
		}
	}
}

func (field infoField) answer(ctx *call.Context) {
	if field.null {
		ctx.Out.Null()
	} else {
		ctx.Out.Int(field.value)
	}
}

func debugCommand(ctx *call.Context) {
	f, ok := lookupExisting(ctx)
	if !ok {
		return
	}
	ctx.Spend(call.WorkStore * int64(f.Len()))
	width := 32
	if f.options&hash64 != 0 {
		width = 64
	}
	ctx.Out.Array(1 + f.Len())
	ctx.Out.Text(fmt.Sprint("size:", sum(f.layers).items))
	for _, l := range f.layers {
		ctx.Out.Text(fmt.Sprintf("bytes:%d bits:%d hashes:%d hashwidth:%d capacity:%d size:%d ratio:%.6g",
			l.bitmap.Len(), l.bits, l.hashes, width, l.capacity, l.items, l.errorRate))
	}
}
