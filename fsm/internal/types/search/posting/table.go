// Package posting implements the two directions of an index: a [Table] finds the documents that have a term, and a [List] holds the
// terms of one document.
//
// A term is any string: a word, a tag, or a number in a form that sorts as numbers do ([FloatTerm]). Documents are small integers. When
// a document changes, [Table.Replace] compares its old and new list, and touches only the terms that differ. A [Builder] fills a new
// table with many documents at once.
//
// Counted work and bytes depend only on which documents have which terms, never on the order in which they were added.
package posting

import (
	"iter"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/ordered"
)

// The work of each operation, in the units of package call.
const (
	WorkSeek   = 25 // finding a term in a table
	WorkChange = 60 // adding a document to a term, or removing one
)

// A Table maps terms to sets of documents. It is a B-tree of blocks, ordered by term and then by document.
//
// A frozen copy shares tree nodes and bitmaps with its original. The original clones each of them before changing it for the first time.
// A block holds at most 8 KB, so the cost of cloning does not grow with the number of documents that have the term.
type Table struct {
	blocks     ordered.Tree[Block]
	generation uint64 // incremented by Freeze; bitmaps of earlier generations may be shared with a frozen copy
	size       Size
}

// Size says how large a Table is.
type Size struct {
	Terms    int64
	Postings int64 // pairs of a term and a document
	Bytes    int64 // estimated memory
}

// NewTable returns an empty table.
func NewTable() *Table {
	return &Table{blocks: ordered.NewNarrow(less)}
}

// Freeze returns a copy that other goroutines may read while t changes. It may run in parallel with reads of t.
func (t *Table) Freeze() *Table {
	t.generation++
	return &Table{blocks: ordered.Copy(t.blocks), generation: t.generation, size: t.size}
}

// Size returns the size of the table.
func (t *Table) Size() Size { return t.size }

// Add records that a document has a term without positions. The document must not have the term yet.
func (t *Table) Add(term string, doc uint32) { t.add(term, doc, 1, nil) }

func (t *Table) add(term string, doc uint32, count int, listOf func(doc uint32) List) {
	b, found := t.blocks.Get(emptyBlock(term, doc))
	if !found {
		if !t.Has(term) {
			t.size.Terms++
		}
		b = emptyBlock(strings.Clone(term), doc)
	}
	old := b
	bytes := b.bytes()
	b.add(doc, count, listOf, t.generation)
	if b != old {
		t.blocks.Set(b)
	}
	t.size.Postings++
	t.size.Bytes += b.bytes() - bytes
}

// Remove undoes Add.
func (t *Table) Remove(term string, doc uint32) { t.remove(term, doc, 1) }

func (t *Table) remove(term string, doc uint32, count int) {
	b, _ := t.blocks.Get(emptyBlock(term, doc))
	old := b
	bytes := b.bytes()
	b.remove(doc, count, t.generation)
	if b.Len() == 0 {
		t.blocks.Delete(b)
		if !t.Has(term) {
			t.size.Terms--
		}
	} else if b != old {
		t.blocks.Set(b)
	}
	t.size.Postings--
	t.size.Bytes += b.bytes() - bytes
}

// recount records that the number of positions of a term has changed in a document.
func (t *Table) recount(term string, doc uint32, from, to int) {
	b, _ := t.blocks.Get(emptyBlock(term, doc))
	if b.many == nil {
		return
	}
	old := b
	m := b.writable(t.generation)
	m.removeRepeat(doc, from)
	m.addRepeat(doc, to)
	if b != old {
		t.blocks.Set(b)
	}
}

// Replace changes the terms of a document from one list to another, and returns the work. listOf returns the list of any other document in
// the table. It may be nil if the lists have no positions.
func (t *Table) Replace(doc uint32, from, to List, listOf func(doc uint32) List) (work int64) {
	if from == to {
		return 0
	}
	for i, j := 0, 0; i < from.Len() || j < to.Len(); {
		switch {
		case j == to.Len() || (i < from.Len() && from.Term(i) < to.Term(j)):
			t.remove(from.Term(i), doc, from.Count(i))
			i++
			work += WorkChange
		case i == from.Len() || from.Term(i) > to.Term(j):
			t.add(to.Term(j), doc, to.Count(j), listOf)
			j++
			work += WorkChange
		default:
			if from.Count(i) != to.Count(j) {
				t.recount(to.Term(j), doc, from.Count(i), to.Count(j))
			}
			i++
			j++
			work += 2
		}
	}
	return work
}

// From returns the blocks of all terms that are not less than minTerm, in order.
func (t *Table) From(minTerm string) iter.Seq[Block] {
	return func(yield func(Block) bool) { ordered.Ascend(t.blocks, emptyBlock(minTerm, 0), yield) }
}

// Between returns the blocks of the terms from minTerm to maxTerm, inclusive.
func (t *Table) Between(minTerm, maxTerm string) iter.Seq[Block] {
	return func(yield func(Block) bool) {
		ordered.Ascend(t.blocks, emptyBlock(minTerm, 0), func(b Block) bool { return b.Term <= maxTerm && yield(b) })
	}
}

// Has reports whether any document has a term.
func (t *Table) Has(term string) bool {
	for range t.Between(term, term) {
		return true
	}
	return false
}
