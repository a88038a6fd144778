package posting

import (
	"math/bits"

	"github.com/RoaringBitmap/roaring/v2"
)

// A block with a bitmap also knows roughly how often each of its documents has the term. That gives a search an upper bound on a document's
// score without reading the document's List. The counts are exact functions of the lists, so they are the same on all nodes.

// AnyCount is greater than the number of positions of any term in a List.
const AnyCount = 1 << 30

// maxLevel is the level of all counts that are too high for a level of their own.
const maxLevel = 1<<16 - 1

// repeatOf returns the element of bitmap.repeats for a document that has a term count times. The upper half is the level: the count, rounded
// up to three significant bits. So the set has one container for each level, and there are few levels.
func repeatOf(doc uint32, count int) uint32 {
	const significantBits = 3
	shift := max(0, bits.Len(uint(count))-significantBits)
	level := ((count-1)>>shift + 1) << shift
	return uint32(min(level, maxLevel))<<16 | uint32(uint16(doc))
}

func (m *bitmap) addRepeat(doc uint32, count int) {
	if count < 2 {
		return
	}
	if m.repeats == nil {
		m.repeats = roaring.New()
	}
	m.repeats.Add(repeatOf(doc, count))
}

func (m *bitmap) removeRepeat(doc uint32, count int) {
	if count < 2 {
		return
	}
	m.repeats.Remove(repeatOf(doc, count))
	if m.repeats.IsEmpty() {
		m.repeats = nil
	}
}

// EachCount calls add once or twice for each document, with the lower 16 bits of its id. The numbers that a document gets add up to at
// least the number of its positions.
func (b *Block) EachCount(add func(low uint16, count int)) {
	if b.many == nil {
		for _, low := range b.few[:b.count] {
			add(low, AnyCount)
		}
		return
	}
	for doc := range roaring.Values(&b.many.docs) {
		add(uint16(doc), 1)
	}
	if b.many.repeats == nil {
		return
	}
	for repeat := range roaring.Values(b.many.repeats) {
		level := int(repeat >> 16)
		if level == maxLevel {
			level = AnyCount
		}
		add(uint16(repeat), level-1)
	}
}
