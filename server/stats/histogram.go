package stats

import (
	"iter"
	"math/bits"
	"sync/atomic"
)

const (
	subBuckets     = 128 // buckets for each power of two: enough for two significant digits
	subBucketBits  = 7   // log2(subBuckets)
	maxDuration    = 1_000_000_000
	maxPower       = 30 // 2^30 ns is the first power of two above maxDuration
	firstPower     = 10 // Cumulative starts with durations of up to 2^10 ns
	histogramSize  = (maxPower-subBucketBits)*subBuckets + subBuckets
	exactDurations = 2 * subBuckets // durations below this many ns each have their own bucket
)

// Histogram counts durations from 1 ns to 1 s with two significant digits. Longer ones count as 1 s. The buckets are those of the
// HDR histogram in Redis, so LATENCY HISTOGRAM shows the same ranges. The zero Histogram is empty.
type Histogram struct {
	counts [histogramSize]atomic.Uint64
}

// Add counts a duration. It takes no lock.
func (h *Histogram) Add(ns int64) { h.counts[bucketOf(ns)].Add(1) }

// bucketOf returns the bucket of a duration.
func bucketOf(ns int64) int {
	ns = max(1, min(ns, maxDuration))
	shift := max(0, bits.Len64(uint64(ns))-subBucketBits-1)
	return shift*subBuckets + int(ns>>shift)
}

// bucketMax returns the longest duration of a bucket.
func bucketMax(bucket int) int64 {
	if bucket < exactDurations {
		return int64(bucket)
	}
	shift := bucket/subBuckets - 1
	return int64(bucket-shift*subBuckets+1)<<shift - 1
}

// Distribution is the content of a Histogram at one time.
type Distribution struct {
	Total  uint64 // number of durations
	counts [histogramSize]uint64
}

// Snapshot returns the durations counted so far.
func (h *Histogram) Snapshot() *Distribution {
	d := &Distribution{}
	for i := range h.counts {
		d.counts[i] = h.counts[i].Load()
		d.Total += d.counts[i]
	}
	return d
}

// Merge adds the durations of other to d.
func (d *Distribution) Merge(other *Distribution) {
	d.Total += other.Total
	for i, n := range other.counts {
		d.counts[i] += n
	}
}

// Cumulative returns pairs for LATENCY HISTOGRAM: an upper bound in µs, and the number of samples up to it. Each bound is about twice the
// previous one. A bound is omitted if it adds no samples.
func (d *Distribution) Cumulative() iter.Seq2[int64, uint64] {
	return func(yield func(micros int64, count uint64) bool) {
		var sum, shown uint64
		next := 0 // the first bucket that is not in sum yet
		for power := firstPower; shown < d.Total; power++ {
			// top is the bucket for this power of two. Add all buckets up to and including it.
			for top := (power-subBucketBits)*subBuckets + subBuckets; next <= top && next < histogramSize; next++ {
				sum += d.counts[next]
			}
			if sum > shown {
				if !yield(bucketMax(next-1)/1000, sum) {
					return
				}
				shown = sum
			}
		}
	}
}

// AtMost returns the number of durations of at most limit nanoseconds. Durations within 1% of the limit may be left out. The limit must be
// below 1 s.
func (d *Distribution) AtMost(limit int64) (count uint64) {
	for _, n := range d.counts[:bucketOf(limit+1)] {
		count += n
	}
	return count
}

// Percentile returns the duration in ns that p percent of the durations do not exceed, or 0 if the Distribution is empty.
func (d *Distribution) Percentile(p float64) int64 {
	rank := max(1, uint64(p/100*float64(d.Total)+0.5))
	sum := uint64(0)
	for bucket, n := range d.counts {
		sum += n
		if sum >= rank {
			if p == 0 && bucket > 0 { // the minimum is the bucket's lower bound
				return bucketMax(bucket-1) + 1
			}
			return bucketMax(bucket)
		}
	}
	return 0
}
