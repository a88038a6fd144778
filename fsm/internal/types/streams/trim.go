package streams

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

func xtrimCommand(ctx *call.Context) {
	o, _, ok := parseAdd(ctx, false)
	if !ok {
		return
	}
	key := ctx.Args[1]
	s, ok := lookupStream(ctx, key)
	if !ok {
		return
	}
	if s == nil {
		ctx.Out.Int(0)
		return
	}
	t := planTrim(ctx, s, &o)
	s = writableStream(ctx, key, s)
	n := t.run(ctx, s)
	if n > 0 {
		ctx.TouchedN(key, int(n))
		ctx.Event(call.EventStream, "xtrim", key)
		sendTrim(ctx, s, t.removed)
	}
	ctx.Out.Int(n)
}

// A trim is the trimming that XTRIM or XADD is about to do. Its work has already been counted.
type trim struct {
	stream.TrimOptions
	refs    references
	removed []stream.ID // entries removed by ACKED, if replicas need to know
}

// planTrim counts the work of trimming a stream. XADD may add an entry before the trim runs.
func planTrim(ctx *call.Context, s *stream.Stream, o *addOptions) trim {
	t := trim{TrimOptions: o.trim, refs: referencesOf(ctx, s, o.policy)}
	if o.policy.looksAtGroups() {
		t.spendEach(ctx, s)
	} else {
		spendTrim(ctx, s, &o.trim)
	}
	return t
}

// spendEach counts the work of a trim that checks each entry against the consumer groups (DELREF or ACKED).
func (t *trim) spendEach(ctx *call.Context, s *stream.Stream) {
	left := int64(s.Len()) + 1 - t.Max // maximum number of entries to remove
	if t.Limit > 0 {
		left = min(left, t.Limit)
	}
	if left <= 0 {
		return
	}
	reached := stream.MaxID()
	s.Range(stream.ID{}, stream.MaxID(), false, func(e *stream.Entry) bool {
		reachedMin := t.ByID && e.ID.Compare(t.Min) >= 0
		if left == 0 || e.ID.Compare(t.refs.last) > 0 || reachedMin {
			reached = e.ID
			return false
		}
		ctx.Spend(2*call.WorkVisit + int64(e.Len()))
		if !t.refs.spend(ctx, e.ID) {
			left--
		}
		return true
	})
	spendNodes(ctx, s, stream.ID{}, reached, 0, false)
}

// run trims a writable stream, and returns the number of entries that it has removed.
func (t *trim) run(ctx *call.Context, s *stream.Stream) int64 {
	if !t.refs.policy.looksAtGroups() {
		return s.Trim(ctx.DB.Memory(), t.TrimOptions)
	}
	return s.TrimEach(ctx.DB.Memory(), t.TrimOptions, t.refs.last, func(id stream.ID) bool {
		removable := t.refs.release(ctx, s, id)
		if removable && t.refs.policy == onlyAcked && ctx.State.Sends() {
			t.removed = append(t.removed, id)
		}
		return removable
	})
}
