package chunk

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

func same(a, b []Sample) bool {
	return slices.EqualFunc(a, b, func(a, b Sample) bool { return a.Time == b.Time && Bits(a.Value) == Bits(b.Value) })
}

func all(l *List) []Sample {
	return slices.Collect(l.Samples(0, math.MaxInt64, false, new(module.Tally)))
}

func randomValue(rnd *rand.Rand) float64 {
	return [...]float64{0, 1, float64(rnd.IntN(100)), rnd.NormFloat64(), math.Float64frombits(rnd.Uint64()), math.NaN()}[rnd.IntN(6)]
}

// TestListAgainstSlice changes a list and a slice in the same ways. Copies of the list must not change with it.
func TestListAgainstSlice(t *testing.T) {
	for seed := range uint64(40) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		work, limit := new(module.Tally), 48+8*rnd.IntN(20)
		l := NewList(seed%4 == 0)
		var want []Sample
		for step := range 400 {
			frozen, frozenWant := l, slices.Clone(want)
			near := func() int64 {
				if len(want) == 0 {
					return 0
				}
				return max(0, want[rnd.IntN(len(want))].Time-rnd.Int64N(2))
			}
			switch op := rnd.IntN(20); {
			case op < 12 || len(want) == 0:
				s := Sample{l.Last().Time + 1 + rnd.Int64N(1<<[...]int{0, 0, 4, 7, 10, 14, 31, 50}[rnd.IntN(8)]), randomValue(rnd)}
				l.Append(s, limit)
				want = append(want, s)
			case op < 19:
				s := Sample{near(), randomValue(rnd)}
				if op < 15 {
					s.Time = l.Last().Time
				}
				l.Put(s, limit, work)
				want = slices.DeleteFunc(want, func(old Sample) bool { return old.Time == s.Time })
				want = append(want, s)
				slices.SortFunc(want, func(a, b Sample) int { return int(a.Time - b.Time) })
			default:
				from, to := near(), near()+rnd.Int64N(2)<<55
				want = slices.DeleteFunc(want, func(s Sample) bool { return from <= s.Time && s.Time <= to })
				if got := l.Delete(from, to, work); got != len(frozenWant)-len(want) {
					t.Fatalf("seed %d, step %d: %d samples are deleted, want %d", seed, step, got, len(frozenWant)-len(want))
				}
			}

			from, to := near(), near()
			part := slices.DeleteFunc(slices.Clone(want), func(s Sample) bool { return s.Time < from || s.Time > to })
			slices.Reverse(part)
			older := slices.IndexFunc(append(slices.Clip(want), Sample{Time: from}), func(s Sample) bool { return s.Time >= from })
			switch {
			case l.Len() != len(want) || !same(all(&l), want):
				t.Fatalf("seed %d, step %d: got %v, want %v", seed, step, all(&l), want)
			case !same(slices.Collect(l.Samples(from, to, true, work)), part) || l.CountBefore(from, work) != older:
				t.Fatalf("seed %d, step %d: the range from %d to %d is wrong", seed, step, from, to)
			case !same(all(&frozen), frozenWant):
				t.Fatalf("seed %d, step %d: an earlier copy has changed", seed, step)
			}
		}
	}
}

func TestCopiesChangeIndependently(t *testing.T) {
	a := NewList(false)
	for i := range int64(1000) {
		a.Append(Sample{i, float64(i) / 3}, 256)
	}
	b := a.Copy()
	want := all(&a)
	b.Delete(900, 1000, new(module.Tally))
	for i := range int64(50) {
		b.Append(Sample{900 + i, 7.1 * float64(i)}, 4096)
	}
	if !same(all(&a), want) {
		t.Error("the original has changed with its copy")
	}
}

func TestWholeChunksExpire(t *testing.T) {
	l := NewList(true)
	for i := range int64(10) {
		l.Append(Sample{i, 0}, 48) // three samples in each chunk
	}
	for _, c := range []struct{ before, first int64 }{{2, 0}, {3, 3}, {8, 6}, {100, 9}} {
		l.Delete(0, l.Expired(c.before, 100), new(module.Tally))
		if got := all(&l)[0].Time; got != c.first {
			t.Errorf("after trimming before %d the first sample is %d, want %d", c.before, got, c.first)
		}
	}
}
