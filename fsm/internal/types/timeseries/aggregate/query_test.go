package aggregate

import (
	"iter"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
)

func run(q Query, samples []chunk.Sample) (got []chunk.Sample) {
	l := chunk.NewList(false)
	for _, s := range samples {
		l.Append(s, 64)
	}
	source := func(from, to int64, reverse bool) iter.Seq[chunk.Sample] {
		return l.Samples(from, to, reverse, new(module.Tally))
	}
	q.Run(source, nil, func(s chunk.Sample, _ bool) bool {
		got = append(got, s)
		return len(got) < 1000
	})
	return got
}

func near(a, b chunk.Sample) bool {
	return a.Time == b.Time && (math.Abs(a.Value-b.Value) < 1e-6 || chunk.Bits(a.Value) == chunk.Bits(b.Value))
}

// TestBucketsAgainstDefinitions compares the aggregators with their textbook definitions, in both directions.
func TestBucketsAgainstDefinitions(t *testing.T) {
	sum := func(values []float64, term func(float64) float64) (total float64) {
		for _, v := range values {
			total += term(v)
		}
		return total
	}
	total := func(values []float64) float64 { return sum(values, func(v float64) float64 { return v }) }
	mean := func(values []float64) float64 { return total(values) / float64(len(values)) }
	squares := func(values []float64) float64 {
		return sum(values, func(v float64) float64 { return (v - mean(values)) * (v - mean(values)) })
	}
	definitions := map[Kind]func([]float64) float64{
		Min: slices.Min[[]float64], Max: slices.Max[[]float64], Sum: total, Avg: mean,
		Count: func(v []float64) float64 { return float64(len(v)) },
		Range: func(v []float64) float64 { return slices.Max(v) - slices.Min(v) },
		VarP:  func(v []float64) float64 { return squares(v) / float64(len(v)) },
		StdS:  func(v []float64) float64 { return math.Sqrt(squares(v) / float64(max(1, len(v)-1))) },
	}
	for seed := range uint64(100) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		buckets := Buckets{1 + rnd.Int64N(30), rnd.Int64N(50)}
		var samples []chunk.Sample
		var starts []int64
		values := map[int64][]float64{}
		for time := rnd.Int64N(5); time < 300; time += 1 + rnd.Int64N(15) {
			s := chunk.Sample{Time: time, Value: float64(rnd.IntN(40) - 20)}
			samples = append(samples, s)
			start := max(0, time-(time-buckets.Align+100*buckets.Duration)%buckets.Duration)
			starts = append(starts, start)
			values[start] = append(values[start], s.Value)
		}
		starts = slices.Compact(starts)
		for _, kind := range []Kind{Min, Max, Sum, Avg, Count, Range, VarP, StdS, TWA} {
			q := Query{To: math.MaxInt64, Kind: kind, Buckets: buckets}
			got := run(q, samples)
			q.Reverse = true
			want := run(q, samples)
			slices.Reverse(want)
			if !slices.EqualFunc(got, want, near) {
				t.Fatalf("seed %d, %v: got %v, and in reverse %v", seed, kind, got, want)
			}
			for i, start := range starts {
				if define := definitions[kind]; define != nil && !near(got[i], chunk.Sample{Time: start, Value: define(values[start])}) {
					t.Fatalf("seed %d, %v: got %v for %v at %d", seed, kind, got[i], values[start], start)
				}
			}
		}
	}
}

func TestExtremes(t *testing.T) {
	const top = math.MaxInt64
	ends := []chunk.Sample{{Time: 0, Value: 1}, {Time: top - 1, Value: 1}, {Time: top, Value: 1}}
	huge := []chunk.Sample{{Time: 0, Value: math.MaxFloat64}, {Time: 1, Value: math.MaxFloat64}, {Time: 2, Value: math.MaxFloat64}}
	for name, c := range map[string]struct {
		q             Query
		samples, want []chunk.Sample
	}{
		"the last buckets": {Query{To: top, Kind: Sum, Buckets: Buckets{Duration: 1}}, ends, ends},
		"the longest bucket": {Query{To: top, Kind: Sum, Buckets: Buckets{Duration: top}, Offset: top, Empty: true}, ends,
			[]chunk.Sample{{Time: top, Value: 2}, {Time: top, Value: 1}}},
		"a sum that overflows": {Query{To: top, Kind: Avg, Buckets: Buckets{Duration: 10}}, huge, huge[:1]},
	} {
		if got := run(c.q, c.samples); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
