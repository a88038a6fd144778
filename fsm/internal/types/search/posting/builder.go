package posting

import (
	"slices"
	"strings"
)

// A Builder makes a Table from documents that arrive in the order of their ids. It visits the tree once for each block, whereas
// Table.Replace does so for each document of a block. The zero Builder is ready to use.
type Builder struct {
	blocks []Block // complete, but not sorted

	// The blocks that are being filled. All have the same upper half of the ids.
	high     uint16
	open     []openBlock
	openedAt map[string]int32 // positions in open, by term
}

type openBlock struct {
	term    string
	lows    []uint16
	repeats []uint32
}

// Add adds a document whose id is higher than all earlier ones. The table will keep no reference to terms.
func (b *Builder) Add(doc uint32, terms List) {
	if terms == "" {
		return
	}
	if high := uint16(doc >> 16); high != b.high || b.openedAt == nil {
		b.closeBlocks()
		b.high = high
	}
	for i := range terms.Len() {
		term, rest := terms.at(i)
		block := b.blockOf(term)
		block.lows = append(block.lows, uint16(doc))
		if count, _ := cutVarint(rest); count > 1 {
			block.repeats = append(block.repeats, repeatOf(doc, count))
		}
	}
}

func (b *Builder) blockOf(term string) *openBlock {
	at, found := b.openedAt[term]
	if !found {
		at = int32(len(b.open))
		term = strings.Clone(term) // a block outlives the list in which its term was first seen
		b.open = append(b.open, openBlock{term: term})
		b.openedAt[term] = at
	}
	return &b.open[at]
}

func (b *Builder) closeBlocks() {
	b.blocks = slices.Grow(b.blocks, len(b.open))
	var docs []uint32
	for _, open := range b.open {
		block := emptyBlock(open.term, uint32(b.high)<<16)
		docs = docs[:0]
		for _, low := range open.lows {
			docs = append(docs, block.First()|uint32(low))
		}
		block.fill(docs)
		if block.many != nil {
			slices.Sort(open.repeats)
			block.many.fillRepeats(open.repeats)
		}
		b.blocks = append(b.blocks, block)
	}
	b.openedAt = make(map[string]int32, len(b.open))
	b.open = b.open[:0]
}

// Table returns the table, and empties the Builder.
func (b *Builder) Table() *Table {
	b.closeBlocks()
	slices.SortFunc(b.blocks, compare)
	var l Loader
	for _, block := range b.blocks {
		l.add(block)
	}
	*b = Builder{}
	return l.Table()
}
