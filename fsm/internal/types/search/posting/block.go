package posting

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// maxFew is the number of documents that a block stores without a bitmap. Most terms, and nearly all numbers, fit.
const maxFew = 6

// BlockIDs is the number of consecutive ids that a block covers.
const BlockIDs = 1 << 16

// A Block holds the documents that have a given term and whose ids share the same upper 16 bits.
type Block struct {
	Term  string
	head  uint64  // the first bytes of Term. Most comparisons need no more, which saves cache misses (BenchmarkBuild of index)
	many  *bitmap // the documents, if there are more than maxFew; otherwise nil
	high  uint16
	count uint16         // elements of few that are in use
	few   [maxFew]uint16 // the lower 16 bits of each id
}

type bitmap struct {
	docs       roaring.Bitmap
	repeats    *roaring.Bitmap // the documents that have the term more than once (repeatOf); nil for none
	generation uint64          // the table's generation when it created the bitmap
}

// emptyBlock returns an empty block for term and the upper 16 bits of doc. It also serves as a search key in the tree.
func emptyBlock(term string, doc uint32) Block {
	var head [8]byte
	copy(head[:], term)
	return Block{Term: term, head: binary.BigEndian.Uint64(head[:]), high: uint16(doc >> 16)}
}

func less(a, b Block) bool {
	if a.head != b.head {
		return a.head < b.head
	}
	return compare(a, b) < 0
}

func compare(a, b Block) int {
	if a.head != b.head {
		return cmp.Compare(a.head, b.head)
	}
	return cmp.Or(strings.Compare(a.Term, b.Term), cmp.Compare(a.high, b.high))
}

// First returns the lowest id that the block covers.
func (b *Block) First() uint32 { return uint32(b.high) << 16 }

// Len returns the number of documents.
func (b *Block) Len() int {
	if b.many != nil {
		return int(b.many.docs.GetCardinality())
	}
	return int(b.count)
}

// AddTo adds the documents to a set.
func (b *Block) AddTo(set *roaring.Bitmap, m module.Meter) {
	const maxOneByOne = 64 // a union may copy 8 KB of the set, which takes longer than adding this many documents one by one
	n := b.Len()
	m.Spend(int64(2 + 3*min(n, maxOneByOne) + min(n, 4096)/8))
	switch {
	case b.many == nil:
		b.addFewTo(set)
	case n <= maxOneByOne:
		set.AddMany(b.many.docs.ToArray())
	default:
		set.Or(&b.many.docs)
	}
}

func (b *Block) addFewTo(set *roaring.Bitmap) {
	for _, low := range b.few[:b.count] {
		set.Add(b.First() | uint32(low))
	}
}

// add adds a document that has the term count times. listOf is as for Table.Replace.
func (b *Block) add(doc uint32, count int, listOf func(doc uint32) List, generation uint64) {
	if b.many == nil && b.count < maxFew {
		b.few[b.count] = uint16(doc)
		b.count++
		return
	}
	if b.many == nil {
		b.moveToBitmap(listOf, generation)
	}
	m := b.writable(generation)
	m.docs.Add(doc)
	m.addRepeat(doc, count)
}

func (b *Block) moveToBitmap(listOf func(doc uint32) List, generation uint64) {
	b.many = &bitmap{generation: generation}
	b.addFewTo(&b.many.docs)
	if listOf == nil {
		return
	}
	for _, low := range b.few {
		doc := b.First() | uint32(low)
		terms := listOf(doc)
		i, _ := terms.Find(b.Term)
		b.many.addRepeat(doc, terms.Count(i))
	}
}

// remove removes a document that has the term count times.
func (b *Block) remove(doc uint32, count int, generation uint64) {
	if b.many == nil {
		b.few[slices.Index(b.few[:b.count], uint16(doc))] = b.few[b.count-1]
		b.count--
		return
	}
	m := b.writable(generation)
	m.docs.Remove(doc)
	m.removeRepeat(doc, count)
	if b.Len() == maxFew {
		b.many = nil
		b.count = maxFew
		for i, remaining := range m.docs.ToArray() {
			b.few[i] = uint16(remaining)
		}
	}
}

// writable gives a block with a bitmap one that no frozen table shares, and returns it.
func (b *Block) writable(generation uint64) *bitmap {
	if old := b.many; old.generation != generation {
		b.many = &bitmap{docs: *old.docs.Clone(), generation: generation}
		if old.repeats != nil {
			b.many.repeats = old.repeats.Clone()
		}
	}
	return b.many
}

// bytes estimates the memory of the block, including the unused capacity of tree nodes and arrays.
func (b *Block) bytes() int64 {
	const inTree, emptyBitmap, fullBitmap = 88, 150, 8192
	n := b.Len()
	switch {
	case n == 0:
		return 0
	case n <= maxFew:
		return int64(inTree + len(b.Term))
	default:
		return int64(inTree + len(b.Term) + emptyBitmap + min(3*n, fullBitmap))
	}
}
