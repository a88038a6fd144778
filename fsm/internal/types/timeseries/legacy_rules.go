package timeseries

import (
	"math"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
)

// This file has the rules as they work below feature level 13. They keep no history. So any change of a sample reads its whole bucket again,
// and loses the samples that have expired.

// isLegacy reports whether a command runs below feature level 13.
func isLegacy(ctx *call.Context) bool { return ctx.State.Level < call.LevelDefaults }

// dropHistories converts the rules of a draft to their form below level 13.
func (d *draft) dropHistories() {
	for i, r := range d.rules {
		d.rules[i] = rule{dest: r.dest, buckets: r.buckets, open: progress{r.open.start, r.open.Legacy()}}
	}
}

// addLegacySample is the second half of addSample.
func (e *edit) addLegacySample(d *draft, s chunk.Sample, p policy, record func()) (time int64, problem string) {
	isNewer := d.isNewer(s.Time)
	if !d.put(s, p, e.ctx) {
		return 0, errDuplicate
	}
	d.changed = true
	record()

	e.checkRules(d)
	e.ctx.Spend(workRule * int64(len(d.rules)))
	for i := range d.rules {
		r := &d.rules[i]
		if !isNewer {
			e.correctLegacy(d, r, s.Time)
		} else if closed, ok := r.open.advance(s, r.buckets); ok {
			e.writeDest(r, closed, true)
		}
	}
	return s.Time, ""
}

// correctLegacy aggregates a bucket again, after a sample of it has arrived late or was replaced.
func (e *edit) correctLegacy(d *draft, r *rule, time int64) {
	b := r.buckets.At(time)
	isOpen := b.Start == r.open.start || b.Contains(d.samples.Last().Time)
	if !isOpen {
		e.rewriteLegacyBucket(r, b, d.retained(e.ctx))
		return
	}
	if result, ok := r.open.result(); ok && r.open.start < b.Start { // TS.DEL has reopened an earlier bucket
		e.writeDest(r, result, false)
	}
	*r, _ = r.recompute(b, d.retained(e.ctx))
}

// deleteLegacyBuckets updates a rule and its destination after the samples in the range [from, to] were deleted. last was the newest time.
func (e *edit) deleteLegacyBuckets(d *draft, r *rule, from, to, last int64) {
	source := d.retained(e.ctx)
	open, low, high := r.buckets.At(last), r.buckets.At(from), r.buckets.At(to)
	if low.Start < open.Start {
		e.rewriteLegacyBucket(r, low, source)
		e.deleteFromDest(r, low.End(), high.Start-1)
	}
	if high.Start < open.Start {
		if high != low {
			e.rewriteLegacyBucket(r, high, source)
		}
		return
	}

	var isEmpty bool
	*r, isEmpty = r.recompute(open, source)
	if !isEmpty {
		return
	}

	// The open bucket is gone, so the destination's last bucket becomes the open one. A replayed effect could not find that.
	e.wholeForMoves = true
	var previous chunk.Sample
	var found bool
	if dest := e.destOf(r); dest != nil {
		previous, found = first(dest.retained(e.ctx), 0, open.Start-1, true)
	}
	*r, isEmpty = r.recompute(r.buckets.At(previous.Time), source)
	switch {
	case isEmpty: // the source no longer has the samples of that bucket, so it stays closed
		*r = newRule(r.dest, r.open.Kind(), r.buckets)
	case found:
		e.deleteFromDest(r, previous.Time, previous.Time)
	}
}

// rewriteLegacyBucket aggregates a closed bucket again.
func (e *edit) rewriteLegacyBucket(r *rule, b aggregate.Bucket, source aggregate.Source) {
	next, _ := r.recompute(b, source)
	if result, ok := next.open.result(); ok {
		e.writeDest(r, result, false)
	} else {
		e.deleteFromDest(r, b.Start, b.Start)
	}
}

// recompute returns the rule as it would be if b were its open bucket, and had all samples that the source has now. isEmpty says that the
// bucket has no samples, not even NaNs.
func (r rule) recompute(b aggregate.Bucket, source aggregate.Source) (_ rule, isEmpty bool) {
	r.open = progress{b.Start, aggregate.NewLegacy(r.open.Kind())}
	r.open.Begin(b.Start, b.End())
	if r.interpolates() {
		if s, ok := first(source, 0, b.Start-1, true); ok && !math.IsNaN(s.Value) {
			r.open.Precede(s)
		}
	}
	isEmpty = true
	for s := range source(b.Start, b.Last, false) {
		r.open.Add(s)
		isEmpty = false
	}
	if r.interpolates() && b.Last < math.MaxInt64 {
		if s, ok := first(source, b.End(), math.MaxInt64, false); ok {
			r.open.Follow(s)
		}
	}
	return r, isEmpty
}
