package timeseries

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
)

// A rule aggregates the samples of a series into another series. The bucket that has the newest sample is open. Its result is written to
// the destination when a sample of a later bucket arrives.
//
// From feature level 13 on, each result covers all samples that its bucket has had, including those that the retention has removed.
type rule struct {
	dest    string
	buckets aggregate.Buckets
	open    progress

	// The history lets the rule follow a change without the samples that are gone, and usually without reading the others. A rule gets it
	// with the first write at level 13. Until then hasHistory is false, and open is a legacy accumulator.
	hasHistory bool
	before     progress // open as it was after the last accepted sample that is older than the newest. Only TWA needs it in a closed bucket
	removed    progress // open as it was after the last accepted sample that the retention has removed
	horizon    int64    // the samples before this time can no longer change, and those from it on are not in removed
	origin     int64    // the time of the oldest sample that the results cover and the source lacks, or math.MaxInt64
}

// A progress is a bucket with the samples that it has had so far.
type progress struct {
	start int64 // of the bucket, or noBucket
	aggregate.Accumulator
}

// noBucket is the start of a progress that has not seen a sample.
const noBucket = -1

func noProgress(kind aggregate.Kind) progress { return progress{noBucket, aggregate.New(kind)} }

// result returns the sample for the bucket as it is now. ok is false if there is nothing to aggregate.
func (p *progress) result() (_ chunk.Sample, ok bool) {
	return chunk.Sample{Time: p.start, Value: p.Value()}, p.start != noBucket && p.Filled()
}

// advance adds a sample of the same or a later bucket. If that closes a bucket with a result, it returns the result.
func (p *progress) advance(s chunk.Sample, buckets aggregate.Buckets) (closed chunk.Sample, ok bool) {
	if b := buckets.At(s.Time); b.Start > p.start {
		p.Follow(s)
		closed, ok = p.result()
		p.start = b.Start
		p.Begin(b.Start, b.End())
	}
	p.Add(s)
	return closed, ok
}

func newRule(dest string, kind aggregate.Kind, buckets aggregate.Buckets) rule {
	return rule{dest: dest, buckets: buckets, open: progress{noBucket, aggregate.NewLegacy(kind)}}
}

// ruleTo returns the position of the rule with a destination, or -1.
func (s *series) ruleTo(dest []byte) int {
	for i := range s.rules {
		if s.rules[i].dest == string(dest) {
			return i
		}
	}
	return -1
}

// hasSource reports whether the series names a key as its source.
func (s *series) hasSource(key []byte) bool { return s.source != nil && *s.source == string(key) }

// hasHistory reports whether any rule has a history.
func (s *series) hasHistory() bool {
	return slices.ContainsFunc(s.rules, func(r rule) bool { return r.hasHistory })
}

// interpolates reports whether the result of a bucket depends on the nearest samples in other buckets.
func (r *rule) interpolates() bool { return r.open.Kind() == aggregate.TWA }

// isOpenAt reports whether a time is in the open bucket.
func (r *rule) isOpenAt(time int64) bool { return r.buckets.At(time).Start == r.open.start }

// forget notes that the retention removes a sample. The samples must come in order.
func (r *rule) forget(s chunk.Sample) {
	if s.Time < r.horizon {
		return
	}
	r.horizon = s.Time + 1
	r.origin = min(r.origin, s.Time)
	if r.removed.Kind().Accepts(s.Value) {
		r.removed.advance(s, r.buckets)
	}
}

// predecessor returns the nearest sample before a time that TWA can use, even if the retention has removed it. ok is false if there is none,
// or if the rule does not interpolate.
func (r *rule) predecessor(stored aggregate.Source, time int64) (s chunk.Sample, ok bool) {
	if !r.interpolates() {
		return s, false
	}
	if s, ok := firstNumber(stored, 0, time-1, true); ok {
		return s, true
	}
	s, ok = r.removed.Previous()
	return s, ok && s.Time < time
}

// successor is like predecessor, but for the nearest sample after a time.
func (r *rule) successor(stored aggregate.Source, time int64) (s chunk.Sample, ok bool) {
	if !r.interpolates() || time == math.MaxInt64 {
		return s, false
	}
	return firstNumber(stored, time+1, math.MaxInt64, false)
}

// replay aggregates the samples of a bucket up to and including a time.
func (r *rule) replay(stored aggregate.Source, b aggregate.Bucket, to int64) progress {
	p, from := r.removed, r.horizon
	if p.start != b.Start || !p.Filled() {
		p = progress{b.Start, aggregate.New(r.open.Kind())}
		p.Begin(b.Start, b.End())
		if s, ok := r.predecessor(stored, b.Start); ok {
			p.Precede(s)
		}
		from = b.Start
	}
	for s := range stored(from, min(to, b.Last), false) {
		p.Add(s)
	}
	return p
}

// canReplay reports whether replay still knows all samples of a bucket.
func (r *rule) canReplay(b aggregate.Bucket) bool { return b.Start >= r.removed.start }

// reopen makes the bucket of the newest sample the open one, and aggregates it again.
func (r *rule) reopen(stored aggregate.Source, newest chunk.Sample) {
	b := r.buckets.At(newest.Time)
	r.before = r.replay(stored, b, newest.Time-1)
	if s, ok := r.before.Previous(); ok && !r.before.Filled() && r.canReplay(r.buckets.At(s.Time)) {
		r.before = r.replay(stored, r.buckets.At(s.Time), newest.Time-1)
	}
	r.open = r.before
	r.open.advance(newest, r.buckets)
}

// beginHistory gives a history to a rule that is new, or comes from Redis or from an earlier feature level.
//
// Nobody has recorded which samples the retention has removed so far, so any before the horizon may be gone. If the horizon is in the open
// bucket, their share follows from the rule's result. If it is in a closed bucket, that bucket can no longer change.
func (r *rule) beginHistory(s *series, stored aggregate.Source) {
	legacy, newest := r.open, s.samples.Last()
	r.hasHistory = true
	r.origin = math.MaxInt64
	r.removed = noProgress(legacy.Kind())
	r.horizon = min(s.oldest(), s.samples.First().Time)
	switch b := r.buckets.At(r.horizon); {
	case r.horizon == b.Start:
	case b.Start == legacy.start:
		next, _ := firstNumber(stored, b.Start, b.Last, false)
		r.removed = progress{b.Start, legacy.Without(r.replay(stored, b, b.Last).Accumulator, next)}
		if previous, ok := r.removed.Previous(); ok {
			r.horizon = max(r.horizon, min(previous.Time, newest.Time-1)+1)
		} else if !r.removed.Filled() {
			r.removed.Begin(b.Start, b.End())
		}
	case !b.Contains(newest.Time):
		r.removed = r.replay(stored, r.buckets.At(b.End()), -1)
		r.horizon = b.End()
	}

	switch {
	case legacy.start == noBucket || s.samples.Len() == 0:
		r.open = noProgress(legacy.Kind())
		r.before = r.open
	case r.isOpenAt(newest.Time):
		r.reopen(stored, newest)
	default: // TS.DEL has reopened an earlier bucket
		r.open = r.replay(stored, r.buckets.At(legacy.start), math.MaxInt64)
		r.before = r.open
	}
}

// closedResult aggregates a closed bucket again. ok is false if there is nothing to aggregate.
func (r *rule) closedResult(stored aggregate.Source, b aggregate.Bucket) (_ chunk.Sample, ok bool) {
	p := r.replay(stored, b, b.Last)
	if s, ok := r.successor(stored, b.Last); ok {
		p.Follow(s)
	}
	return p.result()
}

// first returns the first sample that a source yields for a range.
func first(source aggregate.Source, from, to int64, reverse bool) (_ chunk.Sample, ok bool) {
	for s := range source(from, to, reverse) {
		return s, true
	}
	return chunk.Sample{}, false
}

// firstNumber is like first, but skips NaNs.
func firstNumber(source aggregate.Source, from, to int64, reverse bool) (_ chunk.Sample, ok bool) {
	for s := range source(from, to, reverse) {
		if !math.IsNaN(s.Value) {
			return s, true
		}
	}
	return chunk.Sample{}, false
}
