package topk

import (
	"math/bits"

	"github.com/redraftdb/redraft/fsm/random"
)

// A decay is the base of the probability that a count decays: each attempt decreases a count of n by one with the probability decay^n.
// It is above 0, and at most 1.
type decay float64

func (d decay) valid() bool { return 0 < d && d <= 1 }

// negligible is the largest probability p for which 1-p is rounded to 1. A count with that probability never decays.
const negligible = 0x1p-54

// probability returns d^count, or 0 if that is negligible.
func (d decay) probability(count uint32) float64 {
	p := 1.0
	for power := float64(d); count > 0; count /= 2 {
		if count%2 == 1 {
			p *= power
		}
		if p <= negligible || power <= negligible {
			return 0
		}
		power *= power
	}
	return float64(p) // the conversion keeps the last product from being fused with the caller's subtraction
}

// apply makes a number of attempts to decrease a count, which must be positive. If the count stays positive, apply returns it. Otherwise
// takenOver is true, and the result is the new owner's count: the attempt that has emptied the bucket, and those that are left.
//
// apply does not make the attempts one by one. It draws how many fail before the next success, so it takes at most maxSteps steps.
func (d decay) apply(source *random.Source, count, attempts uint32) (result uint32, takenOver bool) {
	if d == 1 { // every attempt succeeds
		if attempts >= count {
			return attempts - count + 1, true
		}
		return count - attempts, false
	}
	for attempts > 0 {
		attempts -= drawFailures(source, d.probability(count), attempts)
		if attempts == 0 {
			break
		}
		if count == 1 {
			return attempts, true
		}
		count--
		attempts--
	}
	return count, false
}

// maxSteps returns an upper bound on the steps of apply. Each step but the last decreases a count whose probability is not negligible.
func (d decay) maxSteps(attempts uint32) int64 {
	if d == 1 {
		return 1
	}
	const logNegligible = 38 // -ln(negligible), rounded up; -ln(d) is at least 1-d
	return int64(min(float64(attempts), 1+logNegligible/(1-float64(d))))
}

// drawFailures returns how many attempts fail before the first success, but at most limit. Each succeeds with the probability p.
//
// At least n attempts fail with the probability (1-p)^n. So the result is the largest n for which (1-p)^n is above a uniform random number.
// A binary search finds it with multiplications alone, which give the same result on every CPU.
func drawFailures(source *random.Source, p float64, limit uint32) (failures uint32) {
	uniform := float64(source.Uint64()>>11) * 0x1p-53
	var powers [32]float64 // powers[i] is (1-p)^(2^i)
	n := 0
	for power := 1 - p; n < bits.Len32(limit) && power > uniform; power *= power {
		powers[n] = power
		n++
	}
	allFail := 1.0
	for i := n - 1; i >= 0; i-- {
		if longer := allFail * powers[i]; longer > uniform {
			allFail = longer
			failures += 1 << i
		}
	}
	return min(failures, limit)
}
