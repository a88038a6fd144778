package cms

import (
	"math"

	"github.com/redraftdb/redraft/fsm/elementary"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/murmur"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value"
)

const (
	counterBytes = 4
	maxCounters  = (8 << 30) / counterBytes
	saturated    = math.MaxUint32 // a counter stays at this value
	sketchBytes  = 96             // what a sketch accounts for, apart from its counters
)

// A sketch is the value of a key.
type sketch struct {
	module.Heap
	width, depth uint64
	total        uint64      // the sum of all increments; it wraps around
	counters     paged.Bytes // row by row
}

// newSketch returns an empty sketch, which takes no memory for its counters yet. ok is false if it would have no counters, or too many.
func newSketch(width, depth uint64) (s *sketch, ok bool) {
	if width == 0 || depth == 0 || width > maxCounters/depth {
		return nil, false
	}
	return &sketch{width: width, depth: depth, counters: paged.NewBytes(width * depth * counterBytes)}, true
}

// dimensionsFor returns the size of a sketch in which an estimate exceeds the count by more than overestimate times the total with at most
// the given probability. Both arguments must be between 0 and 1. ok is false if a dimension does not fit in an int64.
func dimensionsFor(overestimate, probability float64) (width, depth int64, ok bool) {
	// RedisBloom computes the depth in single precision, which decides the result near the powers of two.
	log10 := func(x float32) float32 { return float32(elementary.Log10(float64(x))) }
	columns := math.Ceil(2 / overestimate)
	rows := math.Ceil(float64(float32(log10(float32(probability)) / log10(0.5))))
	if columns >= 1<<63 || rows >= 1<<63 {
		return 0, 0, false
	}
	return int64(columns), int64(rows), true
}

// offset returns where an item's counter in a row is.
func (s *sketch) offset(item []byte, row uint64) uint64 {
	column := uint64(murmur.Sum32(item, uint32(row))) % s.width
	return (row*s.width + column) * counterBytes
}

// estimate returns the smallest of an item's counters.
func (s *sketch) estimate(item []byte) uint32 {
	lowest := uint32(saturated)
	for row := range s.depth {
		lowest = min(lowest, s.counters.Uint32(s.offset(item, row)))
	}
	return lowest
}

// increase adds n, which must fit in an int64, to an item's counters. It returns the new estimate.
func (s *sketch) increase(m *value.Memory, item []byte, n uint64) uint32 {
	lowest := uint32(saturated)
	for row := range s.depth {
		at := s.offset(item, row)
		count := uint32(min(uint64(s.counters.Uint32(at))+n, saturated))
		s.counters.SetUint32(m, at, count)
		lowest = min(lowest, count)
	}
	s.total += n
	return lowest
}

// Len returns 1. Items are not stored, so they do not count as elements.
func (s *sketch) Len() int { return 1 }

// Bytes returns the size that the sketch has once all of its pages are written.
func (s *sketch) Bytes() int64 { return sketchBytes + int64(s.counters.Len()) }

// Unallocated implements value.Sparse.
func (s *sketch) Unallocated() int64 { return s.counters.Unallocated() }

// Fork implements value.Large. The counters copy themselves when they change.
func (s *sketch) Fork(*value.Memory) value.Large { return new(*s) }

// CopyTo implements value.Large.
func (s *sketch) CopyTo(to *value.Memory, _ value.Cells) value.Large {
	c := *s
	c.counters = s.counters.CopyTo(to)
	return &c
}
