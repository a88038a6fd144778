package timeseries

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
)

// A rule aggregates the samples of a series into another series. The bucket that has the newest samples is open. Its result is written to
// the destination when a sample of a later bucket arrives.
type rule struct {
	dest    string
	buckets aggregate.Buckets
	start   int64                 // of the open bucket, or noBucket
	open    aggregate.Accumulator // has the samples of that bucket
}

// noBucket is the start of a rule that has not seen a sample.
const noBucket = -1

func newRule(dest string, kind aggregate.Kind, buckets aggregate.Buckets) rule {
	return rule{dest: dest, buckets: buckets, start: noBucket, open: aggregate.New(kind)}
}

// ruleTo returns the position of the rule with a destination, or -1.
func (s *series) ruleTo(dest []byte) int {
	return slices.IndexFunc(s.rules, func(r rule) bool { return r.dest == string(dest) })
}

// hasSource reports whether the series names a key as its source.
func (s *series) hasSource(key []byte) bool { return s.source != nil && *s.source == string(key) }

// result returns the sample for the open bucket as it is now. ok is false if there is nothing to aggregate.
func (r *rule) result() (_ chunk.Sample, ok bool) {
	return chunk.Sample{Time: r.start, Value: r.open.Value()}, r.start != noBucket && r.open.Filled()
}

// add takes a sample that is newer than all others. If that closes a bucket with a result, it returns the result.
func (r *rule) add(s chunk.Sample) (closed chunk.Sample, ok bool) {
	if b := r.buckets.At(s.Time); b.Start > r.start {
		r.open.Follow(s)
		closed, ok = r.result()
		r.start = b.Start
		r.open.Begin(b.Start, b.End())
	}
	r.open.Add(s)
	return closed, ok
}

// recompute returns the rule as it would be if b were its open bucket, and had all samples that the source has now. isEmpty says that the
// bucket has no samples, not even NaNs.
func (r rule) recompute(b aggregate.Bucket, source aggregate.Source) (_ rule, isEmpty bool) {
	r.start = b.Start
	r.open = aggregate.New(r.open.Kind())
	r.open.Begin(b.Start, b.End())
	hasNeighbors := r.open.Kind() == aggregate.TWA
	if hasNeighbors {
		if s, ok := first(source, 0, b.Start-1, true); ok && !math.IsNaN(s.Value) {
			r.open.Precede(s)
		}
	}
	isEmpty = true
	for s := range source(b.Start, b.Last, false) {
		r.open.Add(s)
		isEmpty = false
	}
	if hasNeighbors && b.Last < math.MaxInt64 {
		if s, ok := first(source, b.End(), math.MaxInt64, false); ok {
			r.open.Follow(s)
		}
	}
	return r, isEmpty
}

// first returns the first sample that a source yields for a range.
func first(source aggregate.Source, from, to int64, reverse bool) (_ chunk.Sample, ok bool) {
	for s := range source(from, to, reverse) {
		return s, true
	}
	return chunk.Sample{}, false
}
