package tdigest

import (
	"iter"
	"math"
	"sort"
)

// A summary is the list of a digest's compressed centroids, from which all estimates are calculated. It never changes.
//
// The estimates assume that half of a centroid's observations are spread evenly towards each neighbour. A centroid of weight 1 is exact,
// so it is not spread. The order of the floating-point operations matters, because it makes the results equal Redis' to the last digit.
type summary []placedCentroid

// placedCentroidBytes is the size of a placedCentroid.
const placedCentroidBytes = 24

// A placedCentroid is a centroid with its position among all observations.
type placedCentroid struct {
	centroid
	start int64 // the weight of all earlier centroids
}

func (c placedCentroid) end() int64 { return c.start + c.weight }

// center returns the position of the mean.
func (c placedCentroid) center() float64 { return float64(c.start) + c.half() }

func (c centroid) half() float64 { return float64(float64(c.weight) / 2) }

// exact returns the weight on each side of the center that lies exactly at the mean.
func (c centroid) exact() float64 {
	if c.weight == 1 {
		return 0.5
	}
	return 0
}

// spread returns the weight on each side of the center that is spread towards the neighbour.
func (c centroid) spread() float64 { return c.half() - c.exact() }

func newSummary(centroids iter.Seq[centroid]) (s summary) {
	var start int64
	for c := range centroids {
		s = append(s, placedCentroid{c, start})
		start += c.weight
	}
	return s
}

func (s summary) last() placedCentroid { return s[len(s)-1] }

// total returns the number of observations. The summary must not be empty.
func (s summary) total() float64 { return float64(s.last().end()) }

// quantile estimates the value below which the fraction q of the observations lies. It returns NaN if the summary is empty.
func (s summary) quantile(q float64) float64 {
	if len(s) == 0 {
		return math.NaN()
	}
	position := float64(q * s.total())
	i := sort.Search(len(s), func(i int) bool { return s[i].center() > position })
	switch i {
	case 0:
		return s[0].mean
	case len(s):
		return s.last().mean
	}
	left, right := s[i-1], s[i]
	fromLeft := position - left.center() - left.exact()
	fromRight := right.center() - position - right.exact()
	switch {
	case fromLeft < 0:
		return left.mean
	case fromRight <= 0:
		return right.mean
	}
	v := (float64(left.mean*fromRight) + float64(right.mean*fromLeft)) / (fromRight + fromLeft)
	if !isFinite(v) {
		return interpolate(left.mean, right.mean, fromLeft/(fromRight+fromLeft))
	}
	return clamp(v, left.mean, right.mean)
}

// cdf estimates the fraction of the observations that are smaller than v. Observations that equal v count half. It returns NaN if the
// summary is empty.
func (s summary) cdf(v float64) float64 {
	switch {
	case len(s) == 0:
		return math.NaN()
	case v < s[0].mean:
		return 0
	case v > s.last().mean:
		return 1
	}
	// The centroids in s[from:to] have the mean v.
	from := sort.Search(len(s), func(i int) bool { return s[i].mean >= v })
	to := sort.Search(len(s), func(i int) bool { return s[i].mean > v })
	switch {
	case from == to:
		return positionBetween(s[from-1], s[from], v) / s.total()
	case from > 0 && from == len(s)-1:
		return 1 - 0.5/s.total()
	}
	return float64(s[from].start+s[to-1].end()) / 2 / s.total()
}

// positionBetween estimates the position of a value that lies between the means of two neighbours.
func positionBetween(left, right placedCentroid, v float64) float64 {
	spread := left.spread() + right.spread()
	gap := right.mean - left.mean
	below := spread * (v - left.mean) / gap
	if !isFinite(gap) || !isFinite(below) {
		halfLeft := float64(left.mean / 2)
		fraction := (float64(v/2) - halfLeft) / (float64(right.mean/2) - halfLeft)
		below = float64(spread * fraction)
	}
	return left.center() + left.exact() + below
}

// The ranks that are not counts of observations.
const (
	rankOutside = -1 // the value lies beyond the observation from which ranks are counted
	rankEmpty   = -2
)

// rank estimates how many observations are smaller than v. Observations that equal v count half, and a half is rounded down.
func (s summary) rank(v float64) int64 {
	switch {
	case len(s) == 0:
		return rankEmpty
	case v < s[0].mean:
		return rankOutside
	}
	whole, fraction := math.Modf(float64(s.cdf(v) * s.total()))
	if fraction > 0.5 {
		whole++
	}
	return int64(whole)
}

// reverseRank is like rank, but counts the observations that are larger than v.
func (s summary) reverseRank(v float64) int64 {
	switch {
	case len(s) == 0:
		return rankEmpty
	case v > s.last().mean:
		return rankOutside
	}
	return int64(s.total() - math.Round(s.cdf(v)*s.total()))
}

// byRank estimates the observation that has the given number of smaller ones. It returns +Inf if there are not that many, and NaN if the
// summary is empty.
func (s summary) byRank(rank int64) float64 {
	switch {
	case len(s) == 0:
		return math.NaN()
	case rank >= s.last().end():
		return math.Inf(1)
	}
	return s.quantile(float64(rank) / s.total())
}

// byReverseRank is like byRank, but counts from the largest observation.
func (s summary) byReverseRank(rank int64) float64 {
	switch {
	case len(s) == 0:
		return math.NaN()
	case rank == 0:
		return s.last().mean
	case rank >= s.last().end():
		return math.Inf(-1)
	}
	return s.byRank(s.last().end() - 1 - rank)
}

// trimmedMean estimates the mean of the observations between two quantiles. It returns NaN if there are no such observations.
func (s summary) trimmedMean(low, high float64) float64 {
	switch len(s) {
	case 0:
		return math.NaN()
	case 1:
		return s[0].mean
	}
	from := int64(math.Floor(s.total() * low))
	to := int64(math.Ceil(s.total() * high))
	var sum, count float64
	for _, c := range s {
		if c.start >= to {
			break
		}
		included := min(c.weight, c.end()-from, to-c.start)
		if included > 0 {
			sum += float64(c.mean * float64(included))
			count += float64(included)
		}
	}
	return sum / count
}
