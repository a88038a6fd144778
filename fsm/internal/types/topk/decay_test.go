package topk

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/redraftdb/redraft/fsm/random"
)

// applyOneByOne is the definition of decay.apply.
func applyOneByOne(rnd *rand.Rand, d decay, count, attempts uint32) (result uint32, takenOver bool) {
	p := math.Pow(float64(d), float64(count))
	for ; attempts > 0; attempts-- {
		if rnd.Float64() >= p {
			continue
		}
		count--
		if count == 0 {
			return attempts, true
		}
		p = math.Pow(float64(d), float64(count))
	}
	return count, false
}

// TestDecayMatchesSingleAttempts compares the distributions of the results with a Kolmogorov-Smirnov test.
func TestDecayMatchesSingleAttempts(t *testing.T) {
	const runs, tolerance = 4000, 0.05
	rnd, source := rand.New(rand.NewPCG(1, 2)), random.Source(3)
	for _, c := range []struct {
		d               decay
		count, attempts uint32
	}{
		{0.9, 1, 1}, {0.9, 7, 1}, {0.9, 5, 0}, {0.9, 10, 20}, {0.9, 40, 700}, {0.5, 8, 500}, {0.999, 300, 340},
		{1, 5, 5}, {1, 5, 4}, {1, 5, 9},
	} {
		// The index of a result is the new owner's count, or minus the old owner's count, plus c.count.
		difference := make([]int, c.count+c.attempts+1)
		index := func(result uint32, takenOver bool) uint32 {
			if takenOver {
				return c.count + result
			}
			return c.count - result
		}
		for range runs {
			difference[index(c.d.apply(&source, c.count, c.attempts))]++
			difference[index(applyOneByOne(rnd, c.d, c.count, c.attempts))]--
		}
		sum := 0
		for _, n := range difference {
			sum += n
			if max(sum, -sum) > tolerance*runs {
				t.Fatalf("%+v: the distributions differ by %d of %d runs", c, sum, runs)
			}
		}
	}
}

// TestDecayTakesFewSteps counts the steps by the random numbers that they draw.
func TestDecayTakesFewSteps(t *testing.T) {
	for _, d := range []decay{math.SmallestNonzeroFloat64, 0.01, 0.9, 0.999, 1 - 0x1p-53, 1} {
		for _, count := range []uint32{1, 60, 5000, math.MaxUint32} {
			var source, reference random.Source
			d.apply(&source, count, maxIncrement)
			var steps int64
			for ; reference != source; steps++ {
				reference.Uint64()
			}
			if steps > d.maxSteps(maxIncrement) || (d <= 0.9 && steps > 61) {
				t.Errorf("decay %v, count %d: %d steps, but %d are counted", d, count, steps, d.maxSteps(maxIncrement))
			}
		}
		if count := d.maxSteps(math.MaxUint32); d < 0.9999 && d.probability(uint32(count)) != 0 {
			t.Errorf("decay %v: a count of %d can still decay", d, count)
		}
	}
}
