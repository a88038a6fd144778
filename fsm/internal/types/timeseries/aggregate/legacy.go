package aggregate

import (
	"math"

	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
)

// NewLegacy returns an empty accumulator that calculates as RedisTimeSeries does, and as redraft does below feature level 13. Its variance is
// inaccurate for large values, and its TWA does not interpolate across a bucket that has only NaNs.
func NewLegacy(kind Kind) Accumulator {
	acc := New(kind)
	acc.legacy = true
	return acc
}

// Legacy returns the legacy accumulator that has the same samples.
func (acc Accumulator) Legacy() Accumulator {
	if !acc.legacy && acc.kind.isDeviation() {
		sum := float64(acc.a / acc.scale)
		squares := float64(acc.b / acc.scale / acc.scale)
		offset := float64(float64(acc.count) * acc.origin)
		acc.a = offset + sum
		acc.b = squares + float64(acc.origin*(offset+float64(2*sum)))
		acc.origin = 0
		acc.scale = 1
	}
	acc.legacy = true
	return acc
}

// Without takes a legacy accumulator, and returns an accurate one for the oldest of its samples, which are no longer stored. rest has the
// other samples, and next is the oldest of those that it has accepted. Adding the samples of rest to the result gives the original value.
//
// A result for TWA ends at next, which must not be added again.
func (acc Accumulator) Without(rest Accumulator, next chunk.Sample) Accumulator {
	rest = rest.Legacy()
	acc.legacy = false
	var differs bool
	switch kind := acc.kind; {
	case kind.isDeviation():
		differs = acc.count > rest.count
		acc.count -= rest.count
		sum := acc.a - rest.a
		acc.origin = sum / float64(acc.count)
		acc.a = 0
		acc.b = max(0, acc.b-rest.b-float64(sum*acc.origin))
	case !rest.filled:
		differs = true
	case kind == Min || kind == Max || kind == Range:
		differs = acc.a > rest.a || acc.b < rest.b
		if acc.a <= rest.a {
			acc.a = -math.MaxFloat64
		}
		if acc.b >= rest.b {
			acc.b = math.MaxFloat64
		}
	case kind == Sum || kind.counts():
		differs = acc.a > rest.a || (kind == Sum && acc.a < rest.a)
		acc.a -= rest.a
	case kind == First:
		differs = acc.a != rest.a
	case kind == Avg:
		differs = acc.count > rest.count
		acc.subtractFromMean(&rest)
	case kind == TWA:
		differs = acc.first < rest.first
		acc.a -= rest.a
		acc.previous = next
		acc.last = next.Time
	}
	if !acc.filled || !differs {
		return New(acc.kind)
	}
	return acc
}

func (acc *Accumulator) subtractFromMean(rest *Accumulator) {
	if acc.flag || rest.flag {
		mean := acc.Value()
		acc.a = mean + float64((mean-rest.Value())*(float64(rest.count)/float64(acc.count-rest.count)))
		acc.flag = true
	} else {
		acc.a -= rest.a
	}
	acc.count -= rest.count
}
