package cuckoo

import (
	"math"
	"math/bits"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value"
)

// The limits of a filter. A slot takes one byte.
const (
	maxSlots      = 8 << 30
	maxLayerSlots = 4 << 30 // RedisBloom finds slots with 32-bit offsets, so it loses items in a larger layer
	maxLayers     = math.MaxUint16
	maxCapacity   = 1 << 30 // of a new filter
	maxBucketSize = math.MaxUint8
	maxIterations = math.MaxUint16
	maxExpansion  = 1 << 15
)

// The bytes that a filter and a layer account for, apart from slots.
const filterBytes, layerBytes = 80, 96

// A shape has the properties of a filter that never change.
type shape struct {
	buckets    uint64 // of the first layer; a power of two
	bucketSize uint64
	iterations uint64 // how many fingerprints an item may evict
	expansion  uint64 // the size of a new layer, as a multiple of the last layer's; a power of two, or 0 if the filter does not grow
}

// A filter is the value of a key. It is always valid, so that a snapshot of it can be loaded.
type filter struct {
	module.Heap
	shape
	layers  []layer // at least one
	items   uint64  // added and not deleted. It may wrap around, because CF.LOADCHUNK can set any number
	deletes uint64  // since the last compaction
}

// newFilter returns a filter with one empty layer, which takes no memory for its slots yet. ok is false if the shape is not valid.
func newFilter(s shape) (f *filter, ok bool) {
	valid := bits.OnesCount64(s.buckets) == 1 &&
		0 < s.bucketSize && s.bucketSize <= maxBucketSize && s.buckets <= maxLayerSlots/s.bucketSize &&
		0 < s.iterations && s.iterations <= maxIterations &&
		bits.OnesCount64(s.expansion) <= 1 && s.expansion <= maxExpansion
	if !valid {
		return nil, false
	}
	return &filter{shape: s, layers: []layer{s.newLayer(s.buckets, 0)}}, true
}

func (s shape) newLayer(buckets, start uint64) layer {
	return layer{buckets: buckets, bucketSize: s.bucketSize, start: start, slots: paged.NewBytes(buckets * s.bucketSize)}
}

func (f *filter) last() *layer { return &f.layers[len(f.layers)-1] }

// scales reports whether RedisBloom would give the filter another layer.
func (f *filter) scales() bool { return f.expansion > 0 && len(f.layers) < maxLayers }

// nextLayer returns the empty layer that would follow the last one. ok is false if the filter does not scale, or would exceed a limit.
func (f *filter) nextLayer() (l layer, ok bool) {
	l = f.newLayer(f.last().buckets*f.expansion, f.last().end())
	return l, f.scales() && l.slots.Len() <= maxLayerSlots && l.end() <= maxSlots
}

// workOfBucket is the work of searching one bucket.
func (s shape) workOfBucket() int64 { return 2 + int64(s.bucketSize/slotsPerUnit) }

// workOfLayer is the work of searching for an item in one layer.
func (s shape) workOfLayer() int64 { return 2 * s.workOfBucket() }

// slotsPerUnit is how many adjacent slots are examined in a unit of work.
const slotsPerUnit = 8

// workOfLookup is the work of searching for an item in all layers.
func (f *filter) workOfLookup() int64 { return int64(len(f.layers)) * f.workOfLayer() }

// find returns a slot with an item's fingerprint, in the latest layer that has one. l is nil if the item is not in the filter.
func (f *filter) find(k mark) (l *layer, slot uint64) {
	for i := range slices.Backward(f.layers) {
		if slot, ok := f.layers[i].find(k, k.fingerprint); ok {
			return &f.layers[i], slot
		}
	}
	return nil, 0
}

// has reports whether an item may be in the filter.
func (f *filter) has(k mark) bool {
	l, _ := f.find(k)
	return l != nil
}

// count returns an upper bound on how many times an item is in the filter.
func (f *filter) count(k mark) (n int64) {
	for i := range f.layers {
		n += f.layers[i].count(k)
	}
	return n
}

// Len returns the number of layers. Items are not stored, so they do not count as elements.
func (f *filter) Len() int { return len(f.layers) }

// Bytes returns the size that the filter has once all of its pages are written.
func (f *filter) Bytes() int64 {
	return filterBytes + layerBytes*int64(len(f.layers)) + int64(f.last().end())
}

// Unallocated implements value.Sparse.
func (f *filter) Unallocated() (bytes int64) {
	for i := range f.layers {
		bytes += f.layers[i].slots.Unallocated()
	}
	return bytes
}

// Fork implements value.Large. The slots copy themselves when they change.
func (f *filter) Fork(*value.Memory) value.Large { return f.clone() }

// CopyTo implements value.Large.
func (f *filter) CopyTo(to *value.Memory, _ value.Cells) value.Large {
	c := f.clone()
	for i := range c.layers {
		c.layers[i].slots = f.layers[i].slots.CopyTo(to)
	}
	return c
}

func (f *filter) clone() *filter {
	c := *f
	c.layers = slices.Clone(f.layers)
	return &c
}
