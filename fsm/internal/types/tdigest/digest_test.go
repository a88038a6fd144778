package tdigest

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

func newMemory() *value.Memory { return keyspace.New(1).Memory() }

func filled(m *value.Memory, compression int64, values ...float64) *digest {
	d, _ := newDigest(compression)
	d.addAll(m, values)
	return d
}

func drawn(n int, draw func() float64) []float64 {
	values := make([]float64, n)
	for i := range values {
		values[i] = draw()
	}
	return values
}

func uniform(n int) []float64 { return drawn(n, rand.New(rand.NewPCG(1, 2)).Float64) }

// checkInvariants checks everything that the other code assumes about a digest.
func checkInvariants(t *testing.T, d *digest) {
	t.Helper()
	previous := math.Inf(-1)
	var count int
	var weight int64
	for c := range d.centroids.all() {
		if !isFinite(c.mean) || c.mean < previous || c.weight <= 0 {
			t.Fatalf("centroid %d is %v, after a mean of %v", count, c, previous)
		}
		previous = c.mean
		count++
		weight += c.weight
	}
	if count != d.Len() || count > d.capacity() || d.unmerged > count || weight != d.observations() || weight > maxWeight {
		t.Fatalf("%d centroids with a weight of %d, but the digest has %d (%d unmerged) and %d", count, weight, d.Len(), d.unmerged,
			d.observations())
	}
}

func TestListMatchesSortedSlice(t *testing.T) {
	rnd, m := rand.New(rand.NewPCG(3, 4)), newMemory()
	var list centroidList
	var want []centroid
	for i := range int64(20 * chunkLen) {
		c := centroid{mean: float64(rnd.IntN(40)), weight: i + 1} // the weights show the order of equal means
		list.insert(m, c)
		want = append(want, c)
	}
	slices.SortStableFunc(want, func(a, b centroid) int { return cmp.Compare(a.mean, b.mean) })
	if !slices.Equal(slices.Collect(list.all()), want) {
		t.Error("the list is not in stable order")
	}
}

func TestForkCopiesOnlyChangedChunks(t *testing.T) {
	m := newMemory()
	viewed := filled(m, 10_000, uniform(20*chunkLen)...)
	want := slices.Collect(viewed.centroids.all())
	m.Freeze()
	d := viewed.Fork(m).(*digest)
	d.addAll(m, []float64{0.5})
	copied := 0
	for _, ch := range d.centroids.chunks {
		if m.Exclusive(ch.born) {
			copied++
		}
	}
	if copied == 0 || copied > 2 {
		t.Errorf("%d chunks were copied", copied)
	}
	d.addAll(m, append(uniform(10*chunkLen), 2, 3))
	if !slices.Equal(slices.Collect(viewed.centroids.all()), want) {
		t.Error("the fork has changed the original")
	}
}

// TestEstimatesMatchSortedValues compares with the exact answers. The error of a rank must shrink towards both ends.
func TestEstimatesMatchSortedValues(t *testing.T) {
	rnd := rand.New(rand.NewPCG(5, 6))
	var counter float64
	for name, draw := range map[string]func() float64{
		"uniform": rnd.Float64, "normal": rnd.NormFloat64, "exponential": rnd.ExpFloat64,
		"ascending":  func() float64 { counter++; return counter },
		"descending": func() float64 { counter--; return counter },
	} {
		m := newMemory()
		values := drawn(testsize.Of(50_000, 2_000_000), draw)
		half := len(values) / 2
		merged := filled(m, 200, values[:half]...)
		merged.merge(m, filled(m, 200, values[half:]...).summary())
		whole := filled(m, 200, values...)
		slices.Sort(values)
		for _, d := range []*digest{whole, merged} {
			checkInvariants(t, d)
			checkEstimates(t, name, d, values)
		}
	}
}

func checkEstimates(t *testing.T, name string, d *digest, sorted []float64) {
	s, n := d.summary(), len(sorted)
	if d.min() != sorted[0] || d.max() != sorted[n-1] || s.quantile(0) != d.min() || s.quantile(1) != d.max() {
		t.Errorf("%s: the range is %v to %v", name, d.min(), d.max())
	}
	for _, q := range []float64{0.0005, 0.01, 0.1, 0.5, 0.75, 0.99, 0.9995} {
		rank := int(q * float64(n))
		tolerance := 3 + 0.1*q*(1-q)*float64(n)
		for what, got := range map[string]float64{
			"quantile":      float64(sort.SearchFloat64s(sorted, s.quantile(q))),
			"byRank":        float64(sort.SearchFloat64s(sorted, s.byRank(int64(rank)))),
			"byReverseRank": float64(sort.SearchFloat64s(sorted, s.byReverseRank(int64(n-1-rank)))),
			"cdf":           s.cdf(sorted[rank]) * float64(n),
			"rank":          float64(s.rank(sorted[rank])),
			"reverseRank":   float64(int64(n-1) - s.reverseRank(sorted[rank])),
		} {
			if !(math.Abs(got-float64(rank)) <= tolerance) {
				t.Errorf("%s: %s is at rank %v, want %d", name, what, got, rank)
			}
		}
	}
	var sum float64
	for _, v := range sorted[n/10 : n/2] {
		sum += v
	}
	want := sum / float64(n/2-n/10)
	if got := s.trimmedMean(0.1, 0.5); !(math.Abs(got-want) <= 0.03*(sorted[n/2]-sorted[n/10])) {
		t.Errorf("%s: the trimmed mean is %v, want %v", name, got, want)
	}
}

// checkRanges checks that the estimates are in range.
func checkRanges(t *testing.T, d *digest) {
	t.Helper()
	if d.Len() == 0 {
		return
	}
	s := d.summary()
	for i := range 41 {
		q := float64(i) / 40
		v := s.quantile(q)
		fraction := s.cdf(interpolate(d.min(), d.max(), q))
		rank := s.rank(v)
		inRange := d.min() <= v && v <= d.max() && 0 <= fraction && fraction <= 1 && 0 <= rank && rank <= d.observations()
		if !inRange {
			t.Fatalf("at %v: the value is %v, its rank is %d, and the fraction is %v", q, v, rank, fraction)
		}
	}
}

func TestExtremeValues(t *testing.T) {
	rnd, m := rand.New(rand.NewPCG(7, 8)), newMemory()
	extremes := []float64{math.MaxFloat64, 1e308, 1, math.SmallestNonzeroFloat64, 0}
	for range 200 {
		draw := func() float64 { return extremes[rnd.IntN(len(extremes))] * float64(1-2*rnd.IntN(2)) }
		d := filled(m, 1+rnd.Int64N(10), drawn(rnd.IntN(200), draw)...)
		checkInvariants(t, d)
		checkRanges(t, d)
	}
}

func TestSummaryIsCachedUntilTheNextWrite(t *testing.T) {
	m := newMemory()
	d := filled(m, 100, uniform(1000)...)
	before := payloadOf(d)
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() { d.summary() })
	}
	readers.Wait()
	first, second := d.summary(), d.summary()
	if &first[0] != &second[0] {
		t.Error("the summary was calculated again")
	}
	if !slices.Equal(payloadOf(d), before) {
		t.Error("reading has changed the digest")
	}
	for i, count := range []int{1, 1000} { // without and with a compression
		largest := float64(2 + i)
		d.addAll(m, slices.Repeat([]float64{largest}, count))
		if got := d.summary().quantile(1); got != largest {
			t.Errorf("after adding %v, the largest value is %v", largest, got)
		}
	}
}

func TestFailedAddChangesNothing(t *testing.T) {
	m := newMemory()
	heavy := filled(m, 100)
	heavy.merge(m, summary{{centroid: centroid{1, maxWeight - 2}}})

	// The weights grow so fast towards the middle that compressing cannot combine any neighbours.
	steep := filled(m, 1)
	for i := range steep.capacity() {
		steep.centroids.append(m, centroid{float64(i), 1 << (7 * min(i, steep.capacity()-1-i))})
	}
	for name, d := range map[string]*digest{"heavy": heavy, "steep": steep} {
		before := payloadOf(d)
		if d.addAll(m, []float64{1, 2, 3}) || !slices.Equal(payloadOf(d), before) {
			t.Errorf("%s: observations were added", name)
		}
	}
	if !heavy.addAll(m, []float64{1, 2}) || heavy.merge(m, filled(m, 1, 1).summary()) {
		t.Errorf("the limit is not %d observations", int64(maxWeight))
	}
}

func BenchmarkAdd(b *testing.B) {
	m, values := newMemory(), uniform(1<<16)
	d := filled(m, defaultCompression)
	for i := 0; b.Loop(); i++ {
		d.addAll(m, values[i%len(values):][:1])
	}
}

func BenchmarkQuantile(b *testing.B) {
	d := filled(newMemory(), defaultCompression, uniform(10_000)...)
	b.Run("repeated", func(b *testing.B) {
		for b.Loop() {
			d.summary().quantile(0.99)
		}
	})
	b.Run("first", func(b *testing.B) {
		for b.Loop() {
			d.dropSummary()
			d.summary().quantile(0.99)
		}
	})
}
