package posting

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// maxFew is the number of documents that a block stores without a bitmap. Most terms, and nearly all numbers, fit.
const maxFew = 6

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
	generation uint64 // the table's generation when it created the bitmap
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
	order := strings.Compare(a.Term, b.Term)
	return order < 0 || (order == 0 && a.high < b.high)
}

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
		set.Add(uint32(b.high)<<16 | uint32(low))
	}
}

func (b *Block) add(doc uint32, generation uint64) {
	if b.many == nil && b.count < maxFew {
		b.few[b.count] = uint16(doc)
		b.count++
		return
	}
	b.writable(generation).Add(doc)
}

func (b *Block) remove(doc uint32, generation uint64) {
	if b.many == nil {
		b.few[slices.Index(b.few[:b.count], uint16(doc))] = b.few[b.count-1]
		b.count--
		return
	}
	docs := b.writable(generation)
	docs.Remove(doc)
	if b.Len() == maxFew {
		b.many = nil
		b.count = 0
		for _, remaining := range docs.ToArray() {
			b.add(remaining, generation)
		}
	}
}

// writable gives the block a bitmap that no frozen table shares, and returns it.
func (b *Block) writable(generation uint64) *roaring.Bitmap {
	if b.many == nil {
		b.many = &bitmap{generation: generation}
		b.addFewTo(&b.many.docs)
	} else if b.many.generation != generation {
		b.many = &bitmap{*b.many.docs.Clone(), generation}
	}
	return &b.many.docs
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
