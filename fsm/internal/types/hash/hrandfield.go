package hash

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/random"
	"github.com/redraftdb/redraft/fsm/value"
)

func hrandfieldCommand(ctx *call.Context) {
	if len(ctx.Args) > 2 {
		randomFields(ctx)
		return
	}
	h, ref, ok := lookupAll(ctx)
	switch {
	case !ok:
	case !ref.Found():
		ctx.Out.Null()
	case h.LiveLen() == 0:
		ctx.Out.Null()
	default:
		ctx.Spend(call.WorkNth(h.Len()))
		live := listLive(ctx, &h)
		field, _ := live.nth(&h, ctx.Random.IntN(h.LiveLen()))
		ctx.Out.Bulk(ctx.Long(field.Bytes(ctx.Digits[:])))
	}
}

// liveFields lists the fields of a hash that have not expired, with their values. A nil list means that no field has expired, so nth can
// use the hash itself. That is the usual case, unless active expiry is off, or fields expire faster than log entries can delete them.
type liveFields [][2]value.Value

func listLive(ctx *call.Context, h *value.Hash) liveFields {
	if h.LiveLen() == h.Len() {
		return nil
	}
	return listFields(ctx, h)
}

// listFields is like listLive, but lists the fields even if none has expired.
func listFields(ctx *call.Context, h *value.Hash) liveFields {
	ctx.Spend(int64(h.Len()) * call.WorkVisit)
	live := make(liveFields, 0, h.LiveLen())
	h.Each(func(field, v value.Value) bool {
		live = append(live, [2]value.Value{field, v})
		return true
	})
	return live
}

// nth returns the n-th field of h that has not expired.
func (l liveFields) nth(h *value.Hash, n int) (field, v value.Value) {
	if l == nil {
		return h.Nth(n)
	}
	return l[n][0], l[n][1]
}

// randomFields implements HRANDFIELD with a count.
func randomFields(ctx *call.Context) {
	count, withValues, ok := ctx.ParseDraw("WITHVALUES")
	if !ok {
		return
	}
	h, ref, ok := lookupAll(ctx)
	if !ok {
		return
	}
	if !ref.Found() || count == 0 || h.LiveLen() == 0 {
		ctx.Out.Array(0)
		return
	}
	n := h.LiveLen()
	live := listLive(ctx, &h)
	if count < 0 {
		workPerDraw := call.WorkNth(n)
		if ctx.DrawsFromList(n, int(-count)) {
			live = listFields(ctx, &h)
			workPerDraw = call.WorkFind
		}
		ctx.SpendElements(ref, int(-count), h.Len(), workPerDraw)
		show := beginFields(ctx, int(-count), withValues)
		for range -count {
			show(live.nth(&h, ctx.Random.IntN(n)))
		}
		return
	}
	sampleSize := int(min(count, int64(n)))
	ctx.SpendSample(n, sampleSize)
	ctx.SpendElements(ref, sampleSize, h.Len(), call.WorkVisit)
	show := beginFields(ctx, sampleSize, withValues)
	if sampleSize == n {
		h.Each(func(field, v value.Value) bool { show(field, v); return true })
		return
	}
	type pair struct{ field, v value.Value }
	nth := func(i int) pair {
		field, v := live.nth(&h, i)
		return pair{field, v}
	}
	each := func(visit func(p pair) bool) {
		h.Each(func(field, v value.Value) bool { return visit(pair{field, v}) })
	}
	for _, p := range random.Sample(&ctx.Random, n, sampleSize, nth, each) {
		show(p.field, p.v)
	}
}

// beginFields begins a reply of n fields, with or without values, and returns a function that writes each of them.
func beginFields(ctx *call.Context, n int, withValues bool) (show func(field, v value.Value)) {
	nested := withValues && ctx.Out.RESP3()
	if withValues && !nested {
		ctx.Out.Array(2 * n)
	} else {
		ctx.Out.Array(n)
	}
	return func(field, v value.Value) {
		if nested {
			ctx.Out.Array(2)
		}
		ctx.Out.Bulk(ctx.Long(field.Bytes(ctx.Digits[:])))
		if withValues {
			ctx.Out.Bulk(ctx.Long(v.Bytes(ctx.Digits[:])))
		}
	}
}
