package aggregate

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
)

// A Source yields the samples of a series whose times are in the range [from, to], from the oldest on or in reverse. It counts its work.
type Source func(from, to int64, reverse bool) iter.Seq[chunk.Sample]

// A Query selects samples, and may aggregate them.
type Query struct {
	From, To int64
	Reverse  bool

	Times    []int64 // if not nil, the only times that are selected, in rising order
	ByValue  bool    // only the values from Min to Max are selected
	Min, Max float64

	Kind    Kind // None for the samples themselves
	Buckets Buckets
	Offset  int64 // what is added to the start of a bucket to get its timestamp
	Empty   bool  // the result includes the empty buckets between the others

	// Legacy selects the results of feature level 12: those of NewLegacy. In reverse, First and Last change places. TWA interpolates towards
	// samples that the filters exclude.
	Legacy bool
}

// A Sink receives the result of a query, and returns false if it wants no more. isEmpty is set for a bucket without samples.
type Sink func(s chunk.Sample, isEmpty bool) bool

// Run passes the result of the query to sink. If latest is not nil, it is a further sample that is newer than those of the source.
func (q *Query) Run(source Source, latest *chunk.Sample, sink Sink) {
	if q.Kind == None {
		for s := range q.selected(source, latest) {
			if !sink(s, false) {
				return
			}
		}
		return
	}
	w := walk{Query: q, source: source, sink: sink, acc: q.newAccumulator()}
	w.run(q.selected(source, latest))
}

// newAccumulator returns the accumulator for samples that come in the direction of the query.
func (q *Query) newAccumulator() Accumulator {
	switch {
	case q.Legacy:
		return NewLegacy(q.Kind)
	case q.Reverse && q.Kind == First:
		return New(Last)
	case q.Reverse && q.Kind == Last:
		return New(First)
	}
	return New(q.Kind)
}

// FewTimes is the length of Query.Times up to which each time is looked up separately.
const FewTimes = 128

// selected yields the samples that pass the filters, in the direction of the query.
func (q *Query) selected(source Source, latest *chunk.Sample) iter.Seq[chunk.Sample] {
	return func(yield func(chunk.Sample) bool) {
		offer := func(s chunk.Sample) bool { return (q.ByValue && !(q.Min <= s.Value && s.Value <= q.Max)) || yield(s) }
		scan := func(from, to int64) bool {
			hasLatest := latest != nil && from <= latest.Time && latest.Time <= to
			if hasLatest && q.Reverse && !offer(*latest) {
				return false
			}
			for s := range source(from, to, q.Reverse) {
				if !offer(s) {
					return false
				}
			}
			return !hasLatest || q.Reverse || offer(*latest)
		}
		if q.Times == nil {
			scan(q.From, q.To)
			return
		}
		if len(q.Times) > FewTimes {
			q.scanTimes(source, latest, offer)
			return
		}
		times := slices.All(q.Times)
		if q.Reverse {
			times = slices.Backward(q.Times)
		}
		for _, time := range times {
			if q.From <= time && time <= q.To && !scan(time, time) {
				return
			}
		}
	}
}

// scanTimes passes the samples at the query's times to yield. A lookup decodes a whole chunk, so after each one it reads on, until it has
// passed many samples in vain.
func (q *Query) scanTimes(source Source, latest *chunk.Sample, yield func(chunk.Sample) bool) {
	const maxMisses = 1024
	span := Query{From: q.From, To: q.To, Reverse: q.Reverse}
	for done := false; !done; {
		low, _ := slices.BinarySearch(q.Times, span.From)
		high, isLast := slices.BinarySearch(q.Times, span.To)
		if isLast {
			high++
		}
		if low >= high {
			return
		}
		span.From = q.Times[low]
		span.To = q.Times[high-1]

		done = true
		misses := 0
		for s := range span.selected(source, latest) {
			if _, wanted := slices.BinarySearch(q.Times[low:high], s.Time); wanted {
				if !yield(s) {
					return
				}
				misses = 0
				continue
			}
			misses++
			if misses < maxMisses {
				continue
			}
			if q.Reverse {
				span.To = s.Time
			} else {
				span.From = s.Time
			}
			done = false
			break
		}
	}
}

// A walk goes through the buckets of a query, in its direction. Its methods return false once the sink wants no more.
type walk struct {
	*Query
	source Source
	sink   Sink
	bucket Bucket
	acc    Accumulator
}

func (w *walk) run(samples iter.Seq[chunk.Sample]) {
	if w.From > w.To {
		return
	}
	near, far := w.directed(w.From, w.To)

	// TWA can interpolate the empty buckets at the ends of the range. The other aggregators have nothing to say about them.
	fillsEnds := w.Empty && w.Kind == TWA

	var previous chunk.Sample
	begun := false
	for s := range samples {
		switch {
		case !begun:
			if fillsEnds && !w.fill(near, w.Buckets.At(s.Time), nil) {
				return
			}
			w.enter(s.Time)
			if before := w.neighbors(s.Time, !w.Reverse, 1); len(before) > 0 {
				w.acc.Precede(before[0])
			}
			begun = true
		case !w.bucket.Contains(s.Time):
			w.follow(s)
			if !w.leave() || (w.Empty && !w.fill(w.beyond(w.bucket), w.Buckets.At(s.Time), &[2]chunk.Sample{previous, s})) {
				return
			}
			w.enter(s.Time)
		}
		w.acc.Add(s)
		previous = s
	}
	if begun {
		if after := w.neighbors(w.acc.previous.Time, w.Reverse, 1); len(after) > 0 {
			w.acc.Follow(after[0])
		}
		if !w.leave() || w.bucket.Contains(far) {
			return
		}
		near = w.beyond(w.bucket)
	}
	if fillsEnds {
		w.fill(near, Bucket{-1, -1}, nil)
	}
}

// follow tells the accumulator of the first sample beyond its bucket. If that is NaN, TWA looks further.
func (w *walk) follow(s chunk.Sample) {
	if !w.Legacy && math.IsNaN(s.Value) && w.acc.Filled() {
		if after := w.neighbors(s.Time, w.Reverse, 1); len(after) > 0 {
			s = after[0]
		}
	}
	w.acc.Follow(s)
}

// emptyValue returns the result for a bucket without an accepted sample. It is not for TWA.
func (w *walk) emptyValue(b Bucket) float64 {
	switch {
	case w.acc.kind == w.Kind:
		empty := w.acc
		empty.Begin(0, 0)
		return empty.Value()
	case w.Kind == Last: // the walk has not yet reached the value that still holds
		older := *w.Query
		older.To = b.Start - 1
		for s := range older.selected(w.source, nil) {
			if !math.IsNaN(s.Value) {
				return s.Value
			}
		}
	}
	return math.NaN()
}

// directed returns two times in the direction of the query.
func (w *walk) directed(older, newer int64) (near, far int64) {
	if w.Reverse {
		return newer, older
	}
	return older, newer
}

// beyond returns the first time after a bucket, in the direction of the query.
func (w *walk) beyond(b Bucket) int64 {
	_, far := w.directed(b.Start-1, b.End())
	return far
}

// clip returns the edges of the part of a bucket that is in the range of the query.
func (w *walk) clip(b Bucket) (start, end int64) { return max(b.Start, w.From), min(b.End(), w.To) }

func (w *walk) enter(time int64) {
	w.bucket = w.Buckets.At(time)
	w.acc.Begin(w.directed(w.clip(w.bucket)))
}

func (w *walk) emit(b Bucket, value float64, isEmpty bool) bool {
	return w.sink(chunk.Sample{Time: later(b.Start, w.Offset), Value: value}, isEmpty)
}

// leave emits the current bucket. If the aggregator has accepted none of its samples, it is treated as empty.
func (w *walk) leave() bool {
	switch {
	case !w.acc.Filled() && !w.Empty:
		return true
	case !w.acc.Filled() && w.Kind == TWA:
		return w.emit(w.bucket, w.estimate(), false)
	case !w.acc.Filled():
		return w.emit(w.bucket, w.emptyValue(w.bucket), false)
	}
	return w.emit(w.bucket, w.acc.Value(), false)
}

// fill emits empty buckets, from the one at a time until the bucket stop, or to the end of the range. If around is not nil, it has the
// selected samples on either side of them.
func (w *walk) fill(time int64, stop Bucket, around *[2]chunk.Sample) bool {
	b := w.Buckets.At(time)
	if b == stop {
		return true
	}
	value := w.emptyValue(b)
	var line [2]chunk.Sample
	if w.Kind == TWA {
		var ok bool
		line, ok = w.lineAcross(b, around)
		if !ok {
			return true
		}
	}
	_, far := w.directed(w.From, w.To)
	for ; b != stop; b = w.Buckets.At(w.beyond(b)) {
		if w.Kind == TWA {
			value = w.meanOnLine(line[0], line[1], b)
		}
		if !w.emit(b, value, true) {
			return false
		}
		if b.Contains(far) {
			break
		}
	}
	return true
}

// lineAcross returns the samples between which TWA interpolates a series of empty buckets that begins with b.
func (w *walk) lineAcross(b Bucket, around *[2]chunk.Sample) (line [2]chunk.Sample, ok bool) {
	usesUnselected := w.Legacy && (w.ByValue || w.Times != nil)
	if around != nil && !usesUnselected && !math.IsNaN(around[0].Value) && !math.IsNaN(around[1].Value) {
		return *around, true
	}
	start, _ := w.clip(b)
	before, after := w.neighbors(start, true, 1), w.neighbors(start-1, false, 1)
	if len(before) == 0 || len(after) == 0 {
		return line, false
	}
	return [2]chunk.Sample{before[0], after[0]}, true
}

func (w *walk) meanOnLine(p, q chunk.Sample, b Bucket) float64 {
	start, end := w.clip(b)
	return (interpolate(p, q, start).Value + interpolate(p, q, end).Value) / 2
}

// estimate returns the time-weighted average of a bucket that has only NaNs. At either end of a series, the outermost value holds for half
// the interval to its neighbor.
func (w *walk) estimate() float64 {
	start, end := w.clip(w.bucket)
	before, after := w.neighbors(start, true, 2), w.neighbors(end-1, false, 2)
	switch {
	case len(before) > 0 && len(after) > 0:
		return w.meanOnLine(before[0], after[0], w.bucket)
	case len(after) > 1 && after[0].Time-end < (after[1].Time-after[0].Time)/2:
		return after[0].Value
	case len(before) > 1 && start-before[0].Time < (before[0].Time-before[1].Time)/2:
		return before[0].Value
	}
	return math.NaN()
}

// neighbors returns the n nearest samples that are older, or else newer, than a time, and are not NaN. It ignores the query's range, but
// not its filters. Only TWA needs neighbors, so it returns none for the other aggregators.
func (w *walk) neighbors(time int64, older bool, n int) (found []chunk.Sample) {
	if w.Kind != TWA || (!older && time == math.MaxInt64) {
		return nil
	}
	var side Query
	if !w.Legacy {
		side = *w.Query
	}
	side.From, side.To, side.Reverse = time+1, math.MaxInt64, older
	if older {
		side.From, side.To = 0, time-1
	}
	for s := range side.selected(w.source, nil) {
		if !math.IsNaN(s.Value) {
			found = append(found, s)
		}
		if len(found) == n {
			break
		}
	}
	return found
}

// Reduce combines several series into one, which has a sample for each time that any of them has. It aggregates their values with copies
// of the accumulator empty. The samples of each series must be in rising order. Reduce passes the result to sink in the same order.
func Reduce(empty Accumulator, series [][]chunk.Sample, work module.Meter, sink func(chunk.Sample)) {
	// A heap of what is left of each series. Equal times are ordered by series, so that rounding does not depend on the heap's layout.
	type rest struct {
		samples []chunk.Sample
		number  int
	}
	compare := func(a, b rest) int {
		return cmp.Or(cmp.Compare(a.samples[0].Time, b.samples[0].Time), cmp.Compare(a.number, b.number))
	}
	var heap []rest
	for i, samples := range series {
		if len(samples) > 0 {
			heap = append(heap, rest{samples, i})
		}
	}
	slices.SortFunc(heap, compare)

	for len(heap) > 0 {
		result, acc := chunk.Sample{Time: heap[0].samples[0].Time, Value: math.NaN()}, empty
		for len(heap) > 0 && heap[0].samples[0].Time == result.Time {
			acc.Add(heap[0].samples[0])
			heap[0].samples = heap[0].samples[1:]
			if len(heap[0].samples) == 0 {
				heap[0] = heap[len(heap)-1]
				heap = heap[:len(heap)-1]
			}
			work.Spend(1 + siftDown(heap, compare))
		}
		if acc.Filled() || acc.kind.counts() {
			result.Value = acc.Value()
		}
		sink(result)
	}
}

// siftDown restores the order of a heap whose first element has grown, and returns how far that element has sunk.
func siftDown[T any](heap []T, compare func(a, b T) int) (levels int64) {
	for parent := 0; ; levels++ {
		least := parent
		for child := 2*parent + 1; child < min(2*parent+3, len(heap)); child++ {
			if compare(heap[child], heap[least]) < 0 {
				least = child
			}
		}
		if least == parent {
			return levels
		}
		heap[parent], heap[least] = heap[least], heap[parent]
		parent = least
	}
}
