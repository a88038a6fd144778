package random

import (
	"math"
	"slices"
	"testing"
)

// TestSequence checks that a seed always gives the same numbers. The data of every cluster depends on them, so
// they must never change.
func TestSequence(t *testing.T) {
	t.Parallel()
	s := Source(1)
	got := []uint64{s.Uint64(), s.Uint64(), uint64(s.IntN(10)), uint64(s.IntN(math.MaxInt64))}
	if want := []uint64{0x910a2dec89025cc1, 0xbeeb8da1658eec67, 0, 0x71c18690ee42c90b}; !slices.Equal(got, want) {
		t.Errorf("got %#x, want %#x", got, want)
	}
}

// TestSample checks that Sample selects different numbers, and each with the same probability.
func TestSample(t *testing.T) {
	t.Parallel()
	s := Source(2)
	for _, c := range []struct{ n, count int }{{40, 1}, {40, 39}, {40, 40}, {600, 30}, {600, 599}} {
		const draws = 5000
		counts := make([]int, c.n)
		for range draws {
			picked := Sample(&s, c.n, c.count, func(i int) int { return i }, func(visit func(int) bool) {
				for i := 0; i < c.n && visit(i); i++ {
				}
			})
			if len(picked) != c.count {
				t.Fatalf("sample of %d from %d: got %d numbers", c.count, c.n, len(picked))
			}
			for _, i := range picked {
				counts[i]++
			}
			slices.Sort(picked)
			if len(slices.Compact(picked)) != c.count {
				t.Fatalf("sample of %d from %d: got a number twice", c.count, c.n)
			}
		}
		mean := float64(draws*c.count) / float64(c.n)
		for i, n := range counts {
			if math.Abs(float64(n)-mean) > 6*math.Sqrt(mean) {
				t.Errorf("sample of %d from %d: got number %d %d times, want about %.0f", c.count, c.n, i, n, mean)
			}
		}
	}
}
