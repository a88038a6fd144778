package bloom

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/murmur"
	"github.com/redraftdb/redraft/fsm/value"
)

// The limits of a filter. Ordinary commands can reach only maxBytes: each layer halves the error rate, which becomes 0 after at most 1075
// halvings, so layers and hashes stay below their limits. The other limits protect against forged values.
const (
	maxBytes  = 8 << 30
	maxLayers = 1100
	maxHashes = 1100    // of a layer
	maxItems  = 1 << 48 // of a layer
)

// The bytes that a filter and a layer account for, apart from bitmaps. With these numbers, BF.INFO reports the same size as Redis.
const filterBytes, layerBytes = 32, 64

// options are flags of a filter. The values are part of the formats.
type options uint64

const (
	exactSize  options = 1 // the size of a new layer is not rounded up to a power of two
	hash64     options = 4 // items are hashed to 64 bits, not to 32
	nonScaling options = 8 // the filter gets no more layers
)

// A filter is the value of a key. It is always valid, so that a snapshot of it can be loaded.
type filter struct {
	module.Heap
	layers    []layer // at least one
	options   options
	expansion uint64 // the capacity of a new layer, as a multiple of the last layer's
}

// settings say how to create a filter.
type settings struct {
	capacity   int64
	errorRate  float64
	expansion  int64
	nonScaling bool // an expansion of 0 means the same
}

// newFilter returns an empty filter, which takes no memory for its bitmap yet. ok is false if it would exceed a limit.
func newFilter(s settings) (f *filter, ok bool) {
	f = &filter{options: exactSize | hash64, expansion: uint64(s.expansion)}
	if s.nonScaling || s.expansion == 0 {
		f.options |= nonScaling
	} else {
		s.errorRate /= 2 // the rates of all later layers add up to less than the other half
	}
	first, ok := newLayer(uint64(s.capacity), s.errorRate, f.options)
	f.layers = []layer{first}
	return f, ok && f.valid()
}

// valid reports whether the filter is consistent, and within the limits.
func (f *filter) valid() bool {
	return f.options&^(exactSize|hash64|nonScaling) == 0 && f.expansion <= math.MaxUint32 &&
		0 < len(f.layers) && len(f.layers) <= maxLayers &&
		!slices.ContainsFunc(f.layers, func(l layer) bool { return !l.valid() }) && f.Bytes() <= maxBytes
}

func (f *filter) scales() bool { return f.options&nonScaling == 0 }

func (f *filter) last() *layer { return &f.layers[len(f.layers)-1] }

// totals are sums over layers.
type totals struct{ capacity, items, hashes, bytes int64 }

func sum(layers []layer) (t totals) {
	for i := range layers {
		l := &layers[i]
		t.capacity += int64(l.capacity)
		t.items += int64(l.items)
		t.hashes += int64(l.hashes)
		t.bytes += layerBytes + int64(l.bitmap.Len())
	}
	return t
}

func (f *filter) hash(item []byte) hash {
	const seed32, seed64 = 0x9747b28c, 0xc6a4a7935bd1e995
	if f.options&hash64 == 0 {
		first := murmur.Sum32(item, seed32)
		return hash{uint64(first), uint64(murmur.Sum32(item, first))}
	}
	first := murmur.Sum64(item, seed64)
	return hash{first, murmur.Sum64(item, first)}
}

// has reports whether an item may have been added.
func (f *filter) has(h hash) bool {
	for i := len(f.layers) - 1; i >= 0; i-- { // search backwards, because the later layers hold most of the items
		if f.layers[i].has(h) {
			return true
		}
	}
	return false
}

// plan returns the empty layers that the filter needs in order to hold items, as far as the limits allow. It does not change the filter. It
// may return more layers than add will use, because the new items may be duplicates of each other, or collide.
func (f *filter) plan(items [][]byte) (planned []layer) {
	room := f.last().room()
	if !f.scales() || uint64(len(items)) <= room {
		return nil
	}
	var missing uint64
	for _, item := range items {
		if !f.has(f.hash(item)) {
			missing++
		}
	}
	last := *f.last()
	size := f.Bytes()
	for room < missing && len(f.layers)+len(planned) < maxLayers && f.expansion <= maxItems/last.capacity {
		next, ok := newLayer(last.capacity*f.expansion, last.errorRate/2, f.options)
		size += layerBytes + int64(next.bitmap.Len())
		if !ok || size > maxBytes {
			break
		}
		planned = append(planned, next)
		last = next
		room += next.capacity
	}
	return planned
}

// An outcome says what add did with an item.
type outcome uint8

const (
	present  outcome = iota // not added, because the filter may already contain it
	added                   // it is new
	full                    // not added, because the filter does not scale
	tooLarge                // not added, because another layer would exceed a limit
)

// add adds items, and appends their outcomes to dst. It stops at the first item whose outcome is full. planned is the result of plan
// for these items.
func (f *filter) add(dst []outcome, m *value.Memory, items [][]byte, planned []layer) []outcome {
	for _, item := range items {
		h := f.hash(item)
		result := added
		switch {
		case f.has(h):
			result = present
		case f.last().room() > 0:
			f.last().add(m, h)
		case !f.scales():
			return append(dst, full)
		case len(planned) == 0:
			result = tooLarge
		default:
			f.layers = append(f.layers, planned[0])
			planned = planned[1:]
			f.last().add(m, h)
		}
		dst = append(dst, result)
	}
	return dst
}

// Len returns the number of layers. Items are not stored, so they do not count as elements.
func (f *filter) Len() int { return len(f.layers) }

// Bytes returns the size that the filter has once all of its pages are written.
func (f *filter) Bytes() int64 { return filterBytes + sum(f.layers).bytes }

// Unallocated implements value.Sparse.
func (f *filter) Unallocated() (bytes int64) {
	for i := range f.layers {
		bytes += f.layers[i].bitmap.Unallocated()
	}
	return bytes
}

// Fork implements value.Large. The bitmaps copy themselves when they change.
func (f *filter) Fork(*value.Memory) value.Large { return f.clone() }

// CopyTo implements value.Large.
func (f *filter) CopyTo(to *value.Memory, _ value.Cells) value.Large {
	c := f.clone()
	for i := range c.layers {
		c.layers[i].bitmap = f.layers[i].bitmap.CopyTo(to)
	}
	return c
}

func (f *filter) clone() *filter {
	if len(f.layers) == 1 { // one allocation instead of two, for each script that adds an item (BenchmarkSavepoint)
		c := &struct {
			filter
			only [1]layer
		}{*f, [1]layer(f.layers)}
		c.layers = c.only[:]
		return &c.filter
	}
	c := *f
	c.layers = slices.Clone(f.layers)
	return &c
}
