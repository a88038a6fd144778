package tdigest

import (
	"iter"
	"math"
	"slices"
	"sort"

	"github.com/redraftdb/redraft/fsm/value"
)

// A centroid stands for one or more observations.
type centroid struct {
	mean   float64 // finite
	weight int64   // the number of observations; positive
}

// absorb adds the observations of next, whose mean must not be smaller.
func (c *centroid) absorb(next centroid) {
	c.weight += next.weight
	mean := c.mean + float64((next.mean-c.mean)*float64(next.weight))/float64(c.weight)
	if !isFinite(mean) {
		mean = interpolate(c.mean, next.mean, float64(next.weight)/float64(c.weight))
	}
	if mean > next.mean { // rounding must not break the order of the list
		mean = next.mean
	}
	c.mean = mean
}

// interpolate returns the value at a fraction of the way from low to high. It cannot overflow, but it rounds differently from Redis' formulas,
// so it is used only where those overflow.
func interpolate(low, high, fraction float64) float64 {
	return clamp(float64(low*(1-fraction))+float64(high*fraction), low, high)
}

// clamp returns the value between low and high that is nearest to x, or low if x is NaN.
func clamp(x, low, high float64) float64 {
	switch {
	case x > high:
		return high
	case x >= low:
		return x
	}
	return low
}

func isFinite(x float64) bool { return math.Abs(x) <= math.MaxFloat64 }

// chunkLen is the maximum number of centroids in a chunk. It bounds what an insertion moves, and what it copies during a snapshot.
const chunkLen = 256

// A centroidList is a list of centroids, sorted by mean, in copy-on-write chunks. Centroids with equal means are in the order of their
// insertion. The division into chunks differs between nodes, so replies and counted work must not depend on it.
type centroidList struct {
	chunks []chunk
	len    int
	weight int64 // of all centroids
}

type chunk struct {
	centroids []centroid // at least one
	born      uint64     // the generation in which the slice was allocated
}

func (c *chunk) last() centroid { return c.centroids[len(c.centroids)-1] }

// first returns the centroid with the smallest mean. The list must not be empty.
func (l *centroidList) first() centroid { return l.chunks[0].centroids[0] }

// last returns the centroid with the largest mean. The list must not be empty.
func (l *centroidList) last() centroid { return l.chunks[len(l.chunks)-1].last() }

// all yields the centroids in order.
func (l *centroidList) all() iter.Seq[centroid] {
	return func(yield func(centroid) bool) {
		for _, ch := range l.chunks {
			for _, c := range ch.centroids {
				if !yield(c) {
					return
				}
			}
		}
	}
}

// insert adds a centroid after all others whose mean is not larger.
func (l *centroidList) insert(m *value.Memory, c centroid) {
	if l.len == 0 || c.mean >= l.last().mean {
		l.append(m, c)
		return
	}
	i := sort.Search(len(l.chunks), func(i int) bool { return l.chunks[i].last().mean > c.mean })
	if len(l.chunks[i].centroids) == chunkLen {
		l.split(m, i)
		if c.mean >= l.chunks[i].last().mean {
			i++
		}
	}
	ch := l.writable(m, i)
	at := sort.Search(len(ch.centroids), func(i int) bool { return ch.centroids[i].mean > c.mean })
	ch.centroids = slices.Insert(ch.centroids, at, c)
	l.len++
	l.weight += c.weight
}

// append adds a centroid at the end. Its mean must not be smaller than any other.
func (l *centroidList) append(m *value.Memory, c centroid) {
	if l.len == 0 || len(l.chunks[len(l.chunks)-1].centroids) == chunkLen {
		l.chunks = append(l.chunks, chunk{born: m.Generation})
	}
	ch := l.writable(m, len(l.chunks)-1)
	ch.centroids = append(ch.centroids, c)
	l.len++
	l.weight += c.weight
}

// writable returns a chunk, after copying it if a view can see it.
func (l *centroidList) writable(m *value.Memory, i int) *chunk {
	ch := &l.chunks[i]
	if !m.Exclusive(ch.born) {
		*ch = chunk{slices.Clone(ch.centroids), m.Generation}
	}
	return ch
}

// split replaces a full chunk with two halves.
func (l *centroidList) split(m *value.Memory, i int) {
	full := l.chunks[i].centroids
	l.chunks[i] = chunk{slices.Clone(full[:chunkLen/2]), m.Generation}
	l.chunks = slices.Insert(l.chunks, i+1, chunk{slices.Clone(full[chunkLen/2:]), m.Generation})
}

// fork returns a list that shares the chunks with l. Only a view may keep using l.
func (l *centroidList) fork() centroidList {
	c := *l
	c.chunks = slices.Clone(l.chunks)
	return c
}

// copyTo returns a list that shares nothing with l.
func (l *centroidList) copyTo(m *value.Memory) centroidList {
	c := l.fork()
	for i, ch := range c.chunks {
		c.chunks[i] = chunk{slices.Clone(ch.centroids), m.Generation}
	}
	return c
}
