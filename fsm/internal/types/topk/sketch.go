package topk

import (
	"math"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/murmur"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/random"
	"github.com/redraftdb/redraft/fsm/value"
)

// maxBytes limits the buckets and the slots of a sketch. The items do not count toward it.
const maxBytes = 8 << 30

// The bytes that a sketch, a bucket and a slot account for. sketchBytes includes the first page of slots.
const sketchBytes, bucketBytes, slotBytes = 3200, 8, 24

// A shape says how to create a sketch.
type shape struct {
	k, width, depth uint64
	decay           decay
}

func (s shape) valid() bool {
	inRange := func(n uint64) bool { return 1 <= n && n <= maxBytes/bucketBytes } // also keeps the products below from overflowing
	return inRange(s.k) && inRange(s.width) && inRange(s.depth) && s.decay.valid() && s.bucketsSize()+s.slotsSize() <= maxBytes
}

func (s shape) bucketsSize() uint64 { return bucketBytes * s.width * s.depth }

func (s shape) slotsSize() uint64 { return slotBytes * s.k }

// A sketch is the value of a key. It is always valid, so that a snapshot of it can be loaded.
type sketch struct {
	module.Heap
	shape
	buckets paged.Bytes // row by row; each bucket is a fingerprint and a count, as little-endian numbers of 32 bits
	top     heap
	// collisions counts the items that have met another item's bucket, and seeds their random numbers. Without it, an item that has once
	// failed to decrease a count would draw the same numbers, and fail, every time. It wraps around.
	collisions uint32
}

// newSketch returns an empty sketch, which takes no memory for its buckets and slots yet. ok is false if the shape is not valid.
func newSketch(s shape) (_ *sketch, ok bool) {
	if !s.valid() {
		return nil, false
	}
	return &sketch{shape: s, buckets: paged.NewBytes(s.bucketsSize()), top: heap{k: uint32(s.k)}}, true
}

// A bucket counts the item that owns it. It is free if the count is 0.
type bucket struct{ fingerprint, count uint32 }

func fingerprintOf(item []byte) uint32 {
	const seed = 1919
	return murmur.Sum32(item, seed)
}

// locate returns the offset of an item's bucket in a row.
func (s *sketch) locate(item []byte, row uint64) uint64 {
	column := murmur.Sum32(item, uint32(row)) % uint32(s.width)
	return bucketBytes * (row*s.width + uint64(column))
}

func (s *sketch) bucketAt(offset uint64) bucket {
	return bucket{s.buckets.Uint32(offset), s.buckets.Uint32(offset + 4)}
}

func (s *sketch) setBucket(m *value.Memory, offset uint64, b bucket) {
	s.buckets.SetUint32(m, offset, b.fingerprint)
	s.buckets.SetUint32(m, offset+4, b.count)
}

// add counts an item increment times. It returns the slot that the item has expelled from the heap, or a free slot.
func (s *sketch) add(m *value.Memory, item []byte, increment uint32) (expelled slot) {
	fingerprint := fingerprintOf(item)
	source := random.Source(uint64(s.collisions)<<32 | uint64(fingerprint))
	collided := false
	var largest uint32
	for row := range s.depth {
		offset := s.locate(item, row)
		old := s.bucketAt(offset)
		b, owned := old, true
		if b.count == 0 || b.fingerprint == fingerprint {
			b.count += min(increment, math.MaxUint32-b.count)
		} else {
			collided = true
			b.count, owned = s.decay.apply(&source, b.count, increment)
		}
		if owned {
			b.fingerprint = fingerprint
			largest = max(largest, b.count)
		}
		if b != old {
			s.setBucket(m, offset, b)
		}
	}
	if collided {
		s.collisions++
	}
	return s.top.offer(item, fingerprint, largest)
}

// isTop reports whether an item is in the heap.
func (s *sketch) isTop(item []byte) bool {
	_, found := s.top.find(item, fingerprintOf(item))
	return found
}

// count estimates how often an item was added. As in Redis, the result is 0 for a top item whose buckets have decayed below the threshold
// of the heap.
func (s *sketch) count(item []byte) (largest uint32) {
	fingerprint := fingerprintOf(item)
	for row := range s.depth {
		if b := s.bucketAt(s.locate(item, row)); b.fingerprint == fingerprint {
			largest = max(largest, b.count)
		}
	}
	if 0 < largest && largest < s.top.threshold() && s.isTop(item) {
		return 0
	}
	return largest
}

// Len returns k.
func (s *sketch) Len() int { return int(s.k) }

// Bytes returns the size that the sketch has once all of its pages are written.
func (s *sketch) Bytes() int64 {
	return sketchBytes + int64(s.bucketsSize()+s.slotsSize()) + s.top.itemBytes
}

// Unallocated implements value.Sparse.
func (s *sketch) Unallocated() int64 {
	return s.buckets.Unallocated() + slotBytes*max(0, int64(s.k)-int64(s.top.slots.Allocated()))
}

// Fork implements value.Large. The buckets and the slots copy their pages when they change.
func (s *sketch) Fork(*value.Memory) value.Large {
	return &sketch{shape: s.shape, buckets: s.buckets, top: s.top.fork(), collisions: s.collisions}
}

// CopyTo implements value.Large.
func (s *sketch) CopyTo(m *value.Memory, _ value.Cells) value.Large {
	return &sketch{shape: s.shape, buckets: s.buckets.CopyTo(m), top: s.top.clone(), collisions: s.collisions}
}
