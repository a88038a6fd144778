// Package aggregate summarizes the samples of a time series. It knows nothing of keys and replies.
//
// An Accumulator computes one value from the samples of a bucket. Buckets says where the buckets are. A Query selects the samples of a
// range, and turns them into one sample per bucket. Reduce combines several series into one.
//
// A rule's Accumulator moves between RedisTimeSeries and redraft in the middle of a bucket, so it can be converted to Redis' form and back
// (legacy.go). Every product that is added to something is converted explicitly, which keeps the compiler from fusing the two operations.
package aggregate

import (
	"math"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
)

// A Kind is an aggregator. The numbers are stored in RDB files.
type Kind uint8

// The aggregators.
const (
	None Kind = iota
	Min
	Max
	Sum
	Avg
	Count // of the samples that are not NaN
	First
	Last
	Range
	StdP
	StdS
	VarP
	VarS
	TWA // the time-weighted average
	CountNaN
	CountAll
)

var names = [...]string{"", "MIN", "MAX", "SUM", "AVG", "COUNT", "FIRST", "LAST", "RANGE", "STD.P", "STD.S", "VAR.P", "VAR.S", "TWA",
	"COUNTNAN", "COUNTALL"}

// Parse returns the aggregator with a name in any case, or None.
func Parse(name []byte) Kind {
	return Kind(max(0, slices.IndexFunc(names[:], func(known string) bool { return command.IsWord(name, known) })))
}

// String returns the name in upper case.
func (k Kind) String() string { return names[k] }

// Lower returns the name in lower case.
func (k Kind) Lower() string { return strings.ToLower(names[k]) }

// Accepts reports whether the aggregator takes a value into account.
func (k Kind) Accepts(v float64) bool { return k == CountAll || math.IsNaN(v) == (k == CountNaN) }

// Reduces reports whether Reduce can use the aggregator, which must not depend on the order of the values.
func (k Kind) Reduces() bool { return k != None && k.IgnoresOrder() }

// IgnoresOrder reports whether the result is the same, apart from rounding, in whatever order the samples come.
func (k Kind) IgnoresOrder() bool { return k != First && k != Last && k != TWA }

func (k Kind) counts() bool { return k == Count || k == CountNaN || k == CountAll }

// A Bucket is the range of times [Start, Last].
type Bucket struct{ Start, Last int64 }

// Buckets divides time into buckets of the same duration, one of which starts at the time Align. The first bucket is cut off at 0, and the
// last at the highest time.
type Buckets struct{ Duration, Align int64 }

// At returns the bucket that contains a time.
func (b Buckets) At(time int64) Bucket {
	offset := (time - b.Align) % b.Duration
	if offset < 0 {
		offset += b.Duration
	}
	return Bucket{max(0, time-offset), later(time, b.Duration-offset-1)}
}

// End returns the time at which the next bucket starts, or the highest time if there is none.
func (b Bucket) End() int64 { return later(b.Last, 1) }

// Contains reports whether a time is in the bucket.
func (b Bucket) Contains(time int64) bool { return b.Start <= time && time <= b.Last }

// later adds a duration to a time, without overflow.
func later(time, duration int64) int64 { return time + min(duration, math.MaxInt64-time) }

// An Accumulator holds what an aggregator needs to know of the samples of a bucket. It may get them in either direction.
type Accumulator struct {
	kind   Kind
	legacy bool    // see NewLegacy
	filled bool    // it has accepted a sample
	flag   bool    // Avg: a is the mean, because the sum would overflow. TWA: previous is set
	count  uint64  // for Avg, First, TWA and the deviations
	a, b   float64 // a is the result or the sum so far. b is the sum of squares. For Min, Max and Range, they are the maximum and minimum

	origin, scale float64 // only for the deviations; see variance.go

	// Only for TWA.
	previous    chunk.Sample
	near, far   int64 // the edges of the bucket, in the direction of the samples
	first, last int64 // the times between which a has the area
}

// New returns an empty accumulator.
func New(kind Kind) Accumulator {
	acc := Accumulator{kind: kind, scale: 1}
	switch kind {
	case Min, Max, Range:
		acc.a, acc.b = -math.MaxFloat64, math.MaxFloat64
	case Last:
		acc.a = math.NaN()
	}
	return acc
}

// Kind returns the aggregator.
func (acc *Accumulator) Kind() Kind { return acc.kind }

// Filled reports whether the bucket has a sample that the aggregator accepts.
func (acc *Accumulator) Filled() bool { return acc.filled }

// Begin empties the accumulator for the next bucket, which has the given edges. It remembers the last sample where that matters.
func (acc *Accumulator) Begin(near, far int64) {
	old := *acc
	*acc = New(old.kind)
	acc.legacy = old.legacy
	switch old.kind {
	case Last:
		acc.a = old.a
	case TWA:
		acc.near, acc.far = near, far
		if old.filled || (old.flag && !old.legacy) {
			acc.Precede(old.previous)
		}
	}
}

// Precede tells an empty accumulator for TWA of the nearest sample before its bucket.
func (acc *Accumulator) Precede(s chunk.Sample) { acc.previous, acc.flag = s, true }

// Previous returns the last sample that an accumulator for TWA has accepted, or has been told of by Precede. ok is false if there is none.
func (acc *Accumulator) Previous() (_ chunk.Sample, ok bool) {
	return acc.previous, acc.kind == TWA && (acc.filled || acc.flag)
}

// Follow tells the accumulator of the nearest sample after its bucket. That matters only to TWA.
func (acc *Accumulator) Follow(s chunk.Sample) {
	if acc.kind == TWA && acc.filled && !math.IsNaN(s.Value) {
		acc.a += area(acc.previous, interpolate(acc.previous, s, acc.far))
		acc.last = acc.far
	}
}

// Add adds a sample of the bucket, if the aggregator accepts it.
func (acc *Accumulator) Add(s chunk.Sample) {
	v := s.Value
	if !acc.kind.Accepts(v) {
		return
	}
	switch acc.kind {
	case Min:
		acc.b = min(acc.b, v)
	case Max:
		acc.a = max(acc.a, v)
	case Range:
		acc.a, acc.b = max(acc.a, v), min(acc.b, v)
	case Sum:
		acc.a += v
	case Count, CountNaN, CountAll:
		acc.a++
	case First:
		if acc.count == 0 {
			acc.a, acc.count = v, 1
		}
	case Last:
		acc.a = v
	case Avg:
		acc.addToMean(v)
	case TWA:
		acc.addToArea(s)
	default:
		acc.addToVariance(v)
	}
	acc.filled = true
}

func (acc *Accumulator) addToMean(v float64) {
	acc.count = min(acc.count+1, maxCount)
	n := float64(acc.count)
	switch {
	case acc.flag && !math.IsInf(acc.a, 0):
		acc.a += v/n - acc.a/n
	case math.IsInf(acc.a+v, 0):
		acc.a, acc.flag = acc.a/n+v/n, true
	default:
		acc.a += v
	}
}

func (acc *Accumulator) addToArea(s chunk.Sample) {
	switch {
	case acc.count > 0:
		acc.a += area(acc.previous, s)
	case acc.flag:
		acc.first = acc.near
		acc.a += area(interpolate(acc.previous, s, acc.near), s)
	default:
		acc.first = s.Time
	}
	acc.previous, acc.last = s, s.Time
	acc.count++
}

// interpolate returns the point at a time on the line through two samples.
func interpolate(p, q chunk.Sample, time int64) chunk.Sample {
	if p.Time > q.Time {
		p, q = q, p
	}
	return chunk.Sample{Time: time, Value: p.Value + float64(time-p.Time)*(q.Value-p.Value)/float64(q.Time-p.Time)}
}

// area returns the area below the line between two samples.
func area(p, q chunk.Sample) float64 { return float64((p.Value + q.Value) * span(p.Time, q.Time) / 2) }

func span(a, b int64) float64 { return math.Abs(float64(a - b)) }

// SetValue replaces the result of a bucket that is Filled. It returns false if the aggregator could not continue from that value alone.
func (acc *Accumulator) SetValue(v float64) (ok bool) {
	switch kind := acc.kind; {
	case math.IsNaN(v):
		return false
	case kind == Min:
		acc.b = v
	case kind == Max || kind == Sum || kind == First || kind == Last || kind.counts():
		acc.a = v
	default:
		return false
	}
	return true
}

// Value returns the result. For a bucket that is not Filled, that is 0 for sums and counts, the previous value for Last, and otherwise NaN.
func (acc *Accumulator) Value() float64 {
	switch kind := acc.kind; {
	case kind == Sum || kind == Last || kind.counts():
		return acc.a
	case !acc.filled:
		return math.NaN()
	case kind == Min:
		return acc.b
	case kind == Range:
		return acc.a - acc.b
	case kind == Avg && !acc.flag:
		return acc.a / float64(acc.count)
	case kind == TWA && acc.first == acc.last:
		return acc.previous.Value
	case kind == TWA:
		return acc.a / span(acc.first, acc.last)
	case kind.isDeviation():
		return acc.deviation()
	}
	return acc.a
}
