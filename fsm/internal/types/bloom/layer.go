package bloom

import (
	"math"

	"github.com/redraftdb/redraft/fsm/elementary"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value"
)

// RedisBloom uses these constants with exactly these 15 digits. With more digits, some layers would get a different size.
const (
	ln2        = 0.693147180559945
	ln2Squared = 0.480453013918201
)

// A layer is a Bloom filter of a fixed size. The formats store all of its fields.
type layer struct {
	capacity, items uint64
	errorRate       float64 // the error rate when the layer is full
	bitsPerItem     float64
	hashes          uint64 // how many bits an item sets
	bits            uint64 // number of bits in use
	power           uint64 // unless it is 0, only 2^power bits are in use; early versions of RedisBloom made such layers
	bitmap          paged.Bytes
}

// newLayer returns an empty layer, which takes no memory yet. ok is false if it would exceed a limit.
func newLayer(capacity uint64, errorRate float64, o options) (l layer, ok bool) {
	l = layer{capacity: capacity, errorRate: errorRate, bitsPerItem: -elementary.Log(errorRate) / ln2Squared}
	needed := float64(float64(capacity) * l.bitsPerItem) // the outer conversion prevents a fused multiply-subtract below
	if capacity == 0 || needed > 8*maxBytes {
		return layer{}, false
	}
	bits := max(1, uint64(needed))
	if o&exactSize == 0 {
		_, power := math.Frexp(float64(bits))
		l.power = uint64(power)
		bits = 1 << power
		l.capacity += uint64(math.Floor(float64(bits)-needed) / l.bitsPerItem)
	}
	l.hashes = uint64(math.Ceil(ln2 * l.bitsPerItem))
	l.bits = (bits + 63) &^ 63 // round up to a multiple of 64
	l.bitmap = paged.NewBytes(l.bits / 8)
	return l, l.valid()
}

// valid reports whether the fields are consistent and within the limits. If so, position always returns a bit inside the bitmap.
func (l *layer) valid() bool {
	return 0 < l.capacity && l.capacity <= maxItems && l.items <= maxItems &&
		0 < l.errorRate && l.errorRate < 1 &&
		0 < l.hashes && l.hashes <= maxHashes && float64(l.hashes) == math.Ceil(ln2*l.bitsPerItem) &&
		l.bitmap.Len() <= maxBytes && l.bits <= 8*l.bitmap.Len() && 8*l.bitmap.Len() < l.bits+64 &&
		l.bits>>l.power > 0
}

// room returns how many more items the layer can hold.
func (l *layer) room() uint64 { return l.capacity - min(l.items, l.capacity) }

// A hash determines the bits that an item sets. They are at h.first, h.first+h.step, h.first+2*h.step and so on, modulo the layer's size.
type hash struct{ first, step uint64 }

// position returns the position in the bitmap of an item's i-th bit.
func (l *layer) position(h hash, i uint64) uint64 {
	n := h.first + i*h.step
	if l.power > 0 {
		return n & (1<<l.power - 1)
	}
	return n % l.bits
}

func (l *layer) has(h hash) bool {
	for i := range l.hashes {
		if !l.bitmap.Bit(l.position(h, i)) {
			return false
		}
	}
	return true
}

func (l *layer) add(m *value.Memory, h hash) {
	for i := range l.hashes {
		l.bitmap.SetBit(m, l.position(h, i))
	}
	l.items++
}
