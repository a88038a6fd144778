package timeseries

import (
	"math"

	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
)

// A destination may have results whose samples the source lacks. An earlier rule, an earlier source or a client has written them, and one
// late sample would replace a whole result. So a rule either continues such a result from its remnant, or moves its horizon past it, which
// makes the source reject the sample. The exception is a source that is being loaded again.

// takeOver adapts the new history of a rule to the results in its destination. begin is the time of the source's first sample, or of the one
// that it is about to get.
func (e *edit) takeOver(source *draft, r *rule, dest *draft, begin int64) {
	stored, results := source.stored(e.ctx), dest.stored(e.ctx)
	isNew := r.open.start == noBucket // otherwise the rule has been running in Redis or at an earlier level
	mayReplace := !isNew || e.ctx.State.Foreign || isLoadedAgain(source, r, dest, begin)
	if !mayReplace && dest.samples.Len() > 0 {
		e.exceedsSteps = true // a consumer that repeats the steps may always replace
		r.origin = dest.samples.First().Time
		if dest.remnant != nil {
			r.origin = dest.remnant.oldest
		}
	}

	if rem := dest.remnantFor(r); rem != nil && isNew {
		followsOn := begin > rem.newest && r.buckets.At(begin).Start == rem.start
		if followsOn || (source.samples.Len() == 0 && !mayReplace) {
			r.removed = rem.progress
			r.horizon = rem.newest + 1
			return
		}
	}

	// Checking every result would read the whole source. So only those at both ends are checked.
	b := r.buckets.At(begin)
	last, ok := first(results, 0, b.Start, true)
	if ok && last.Time == b.Start && (!isClosed(stored, b) || r.explains(stored, last)) {
		last, ok = first(results, 0, b.Start-1, true)
	}
	if ok {
		r.keep(stored, last)
	}
	if mayReplace || dest.samples.Len() == 0 {
		return
	}
	for _, time := range [...]int64{b.Start, dest.samples.Last().Time} {
		result, ok := first(results, time, time, false)
		if ok && !r.explains(stored, result) && !isBackfill(source, r, dest, result) {
			r.keep(stored, result)
		}
	}
}

// isLoadedAgain reports whether a client has created a rule in order to compute all results again: the source begins no later than the first
// sample that the destination's results cover. The rules of ts-compaction-policy never count, because any sample may create their source.
func isLoadedAgain(source *draft, r *rule, dest *draft, begin int64) bool {
	return !source.isNew && dest.remnant != nil && begin <= dest.remnant.oldest && r.buckets.At(begin).Start <= dest.samples.First().Time
}

// isBackfill reports whether a result is in the source's open bucket, which the source has seen from its start, and no earlier source has
// written it. Then a client has computed it from the source.
func isBackfill(source *draft, r *rule, dest *draft, result chunk.Sample) bool {
	b := r.buckets.At(result.Time)
	return dest.remnant == nil && source.samples.Len() > 0 && source.samples.First().Time < b.Start && b.Contains(source.samples.Last().Time)
}

// keep moves the horizon past the bucket of a result.
func (r *rule) keep(stored aggregate.Source, result chunk.Sample) {
	if end := r.buckets.At(result.Time).End(); end > r.horizon {
		r.removed = r.replay(stored, r.buckets.At(end), -1)
		r.horizon = end
	}
}

// isClosed reports whether there is a sample after a bucket.
func isClosed(stored aggregate.Source, b aggregate.Bucket) bool {
	_, ok := first(stored, b.End(), math.MaxInt64, false)
	return ok
}

// explains reports whether the samples that the rule knows give a bucket its result, apart from rounding. The result of a bucket that is not
// closed may lack the newest samples.
func (r *rule) explains(stored aggregate.Source, result chunk.Sample) bool {
	const tolerance = 1e-9
	matches := func(own chunk.Sample, ok bool) bool {
		isClose := math.Abs(own.Value-result.Value) <= tolerance*math.Abs(result.Value)
		return ok && (chunk.Bits(own.Value) == chunk.Bits(result.Value) || isClose)
	}
	b := r.buckets.At(result.Time)
	if matches(r.closedResult(stored, b)) {
		return true
	}
	if isClosed(stored, b) {
		return false
	}
	p := r.replay(stored, b, -1)
	for s := range stored(b.Start, b.Last, false) {
		p.Add(s)
		if matches(p.result()) {
			return true
		}
	}
	return false
}

// isCorrected reports whether a time is in the closed bucket that has lost some of its samples, and a client has changed that bucket's
// result. The client could not change the source instead, so the rule must not compute the result again.
func (e *edit) isCorrected(source *draft, r *rule, time int64) bool {
	b := r.buckets.At(time)
	if b.Start != r.removed.start || !r.removed.Filled() || r.isOpenAt(time) {
		return false
	}
	dest := e.destOf(r)
	if dest == nil || dest.remnant != nil { // takeOver has just checked it
		return false
	}
	result, ok := first(dest.stored(e.ctx), b.Start, b.Start, false)
	return ok && !r.explains(source.stored(e.ctx), result)
}
