package cuckoo

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm/internal/murmur"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value"
)

// empty is the content of a slot that has no fingerprint.
const empty = 0

// A mark is what a filter knows about an item.
type mark struct {
	fingerprint byte
	hash        uint64 // its low bits select one of the item's two buckets in a layer
}

func markOf(item []byte) mark {
	hash := murmur.Sum64(item, 0)
	return mark{fingerprint: byte(hash%255 + 1), hash: hash}
}

// other returns the mark for the item's other bucket. Applying it twice gives the original, so a fingerprint can move between its two
// buckets although the item is not known.
func (k mark) other() mark {
	k.hash ^= uint64(k.fingerprint) * 0x5bd1e995
	return k
}

// A layer is a table of buckets. A slot is identified by its offset in slots.
type layer struct {
	buckets    uint64 // a power of two
	bucketSize uint64
	start      uint64 // the number of slots in the earlier layers
	slots      paged.Bytes
}

// end returns the number of slots in this layer and the earlier ones.
func (l *layer) end() uint64 { return l.start + l.slots.Len() }

// bucket returns the first slot of the bucket that k selects.
func (l *layer) bucket(k mark) uint64 { return (k.hash & (l.buckets - 1)) * l.bucketSize }

// markAt returns a mark that selects a slot's bucket, with the slot's content. It is also valid for the earlier layers, because they do not
// have more buckets.
func (l *layer) markAt(slot uint64) mark {
	return mark{fingerprint: l.slots.Byte(slot), hash: slot / l.bucketSize}
}

// findInBucket returns the first slot with the given content in the bucket that k selects.
func (l *layer) findInBucket(k mark, content byte) (slot uint64, ok bool) {
	first := l.bucket(k)
	for slot := first; slot < first+l.bucketSize; slot++ {
		if l.slots.Byte(slot) == content {
			return slot, true
		}
	}
	return 0, false
}

// find is like findInBucket, but also tries the item's other bucket.
func (l *layer) find(k mark, content byte) (slot uint64, ok bool) {
	slot, ok = l.findInBucket(k, content)
	if ok {
		return slot, true
	}
	return l.findInBucket(k.other(), content)
}

// count returns how many slots of an item's buckets have its fingerprint. As in Redis, a slot counts twice if the buckets are the same.
func (l *layer) count(k mark) (n int64) {
	for _, first := range [...]uint64{l.bucket(k), l.bucket(k.other())} {
		for i := range l.bucketSize {
			if l.slots.Byte(first+i) == k.fingerprint {
				n++
			}
		}
	}
	return n
}

// occupied returns the number of fingerprints.
func (l *layer) occupied() (n uint64) {
	for offset := uint64(0); offset < l.slots.Len(); offset += paged.PageSize {
		page := l.slots.Page(offset / paged.PageSize)
		n += uint64(len(page) - bytes.Count(page, []byte{empty}))
	}
	return n
}

// swap stores k's fingerprint in the bucket that k selects, and returns the mark of the fingerprint that was there. Successive steps take
// the bucket's slots in turn.
func (l *layer) swap(m *value.Memory, k mark, step uint64) mark {
	slot := l.bucket(k) + step%l.bucketSize
	evicted := mark{fingerprint: l.slots.Byte(slot), hash: k.hash}
	l.slots.SetByte(m, slot, k.fingerprint)
	return evicted
}

// force adds an item whose buckets are full, by evicting up to limit fingerprints. It returns the empty slot that the last of them has
// taken. If ok is false, the layer is unchanged.
func (l *layer) force(m *value.Memory, k mark, limit uint64) (slot, evictions uint64, ok bool) {
	for step := range limit {
		k = l.swap(m, k, step).other()
		if slot, ok := l.findInBucket(k, empty); ok {
			l.slots.SetByte(m, slot, k.fingerprint)
			return slot, step + 1, true
		}
	}
	l.undoEvictions(m, k, limit)
	return 0, limit, false
}

// undoEvictions takes back the given number of steps of force. k is the last evicted fingerprint, with the bucket that it was moving to.
func (l *layer) undoEvictions(m *value.Memory, k mark, steps uint64) {
	for ; steps > 0; steps-- {
		k = l.swap(m, k.other(), steps-1)
	}
}
