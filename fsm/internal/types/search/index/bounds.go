package index

import (
	"cmp"
	"iter"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
)

// bounds calculates an upper bound on the score of each match of a query. It reads the blocks of the query's words instead of the lists of
// the documents, which takes a few nanoseconds for each posting instead of several cache misses.
//
// It follows scoring.sum, with two differences that can only raise the result. It takes the rounded frequencies of package posting. And it
// counts a word even if the document does not match the node that has the word.
//
// As in block-max WAND, the ids are taken in windows, each of which has one block for each word and field.
type bounds struct {
	*scoring
	constant float64     // the total weight of the nodes that score without a word
	parts    []wordBlock // ordered by window, node and word
	nodes    int
	budget   int64 // postings that may still be added to parts

	// By the lower 16 bits of an id in the current window.
	lengths     []float64 // see record.length
	sums        []float64
	frequencies sparse // of the current word
	highest     sparse // the highest score among the words of the current node
}

// A wordBlock is a block of one of the words of a query node.
type wordBlock struct {
	posting.Block
	node        int
	nodeWeight  float64 // the product of the weights from the root down to the node
	fieldWeight float64
}

const (
	// minSkipped is the number of matches beyond the best ones from which bounds save time.
	minSkipped = 64
	// postingsPerScore is how many postings can be read in the time that one document is scored.
	postingsPerScore = 100
	// postingsPerBlock is how many postings can be read in the time that one block is found.
	postingsPerBlock = 50
	// maxWeight and its inverse limit the weights, so that no product overflows or underflows, in whichever order it is calculated.
	maxWeight = 1e30
)

// newBounds returns the bounds for the matches of root, or nil if it is faster to score them all.
func newBounds(s *scoring, root *match, docs *roaring.Bitmap) *bounds {
	matches := int64(docs.GetCardinality())
	if s.Scorer == DocScore || s.Scorer == Hamming || matches < 2*int64(s.Best)+minSkipped {
		return nil
	}
	window := int64(min(docs.Maximum()+1, posting.BlockIDs))
	b := &bounds{scoring: s, budget: matches*postingsPerScore - window/8}
	if !b.addNode(root, 1) || len(b.parts) == 0 {
		return nil
	}
	const perID, perPart = 36, 80
	s.noteUnlimitedMemory(perID*window + perPart*int64(len(b.parts)))
	s.meter.Spend(window / 8)
	s.meter.SpendSorting(len(b.parts), 0)
	slices.SortStableFunc(b.parts, func(p, q wordBlock) int { return cmp.Compare(p.First(), q.First()) })
	b.lengths = make([]float64, window)
	b.sums = make([]float64, window)
	b.frequencies.values = make([]float64, window)
	b.highest.values = make([]float64, window)
	return b
}

// addNode adds m and its descendants. It returns false if they have too many postings, or an extreme weight.
func (b *bounds) addNode(m *match, weight float64) bool {
	if m.Op == query.Not || m.Weight == 0 || m.docs.IsEmpty() {
		return true
	}
	weight = float64(weight * m.Weight)
	switch {
	case weight > maxWeight || weight < 1/maxWeight:
		return false
	case m.Op == query.Words:
		return b.addWords(m.words, weight)
	case b.scoresWithoutWords(m):
		b.constant += weight
	}
	return !slices.ContainsFunc(m.operands, func(operand *match) bool { return !b.addNode(operand, weight) })
}

func (b *bounds) addWords(words []string, weight float64) bool {
	b.nodes++
	for _, word := range words {
		for _, f := range b.texts { // a frequency covers all fields, including those that the node does not search
			b.meter.Spend(workSeek(len(word)))
			b.budget -= postingsPerBlock
			for block := range b.columns[f.Position].terms.Between(word, word) {
				b.budget -= postingsPerBlock + int64(block.Len())
				b.parts = append(b.parts, wordBlock{block, b.nodes, weight, float64(wordWeight(f))})
			}
			if b.budget < 0 {
				return false
			}
		}
	}
	return true
}

// of yields each document of docs with its bound, in order.
func (b *bounds) of(docs *roaring.Bitmap) iter.Seq2[uint32, float64] {
	return func(yield func(uint32, float64) bool) {
		var ids []uint32
		for it := docs.Iterator(); it.HasNext(); {
			first := it.PeekNext() &^ (posting.BlockIDs - 1)
			for ids = ids[:0]; it.HasNext() && it.PeekNext()-first < posting.BlockIDs; {
				ids = append(ids, it.Next())
			}
			b.sumWindow(first, ids)
			for _, id := range ids {
				if !yield(id, b.finish(b.sums[uint16(id)], b.documents.records.Get(id))) {
					return
				}
			}
		}
	}
}

// sumWindow sets b.sums for the documents with the given ids, which lie in the window that begins at first. The other sums are meaningless.
func (b *bounds) sumWindow(first uint32, ids []uint32) {
	b.meter.Spend(int64(len(ids)))
	for _, id := range ids {
		length := float64(b.documents.records.Get(id).length)
		b.lengths[uint16(id)] = length
		b.sums[uint16(id)] = float64(b.constant * b.formula(1, 1, length))
	}
	for len(b.parts) > 0 && b.parts[0].First() <= first {
		p := b.parts[0]
		b.parts = b.parts[1:]
		if p.First() < first {
			continue
		}
		b.meter.Spend(1 + int64(p.Len()/2))
		p.EachCount(func(low uint16, count int) { b.frequencies.add(low, float64(float64(count)*p.fieldWeight)) })
		endsNode := len(b.parts) == 0 || b.parts[0].First() != first || b.parts[0].node != p.node
		if endsNode || b.parts[0].Term != p.Term {
			b.endWord(p.Term)
		}
		if endsNode {
			b.highest.drain(func(low uint16, score float64) { b.sums[low] += float64(p.nodeWeight * score) })
		}
	}
}

// endWord turns the frequencies of a word into scores.
func (b *bounds) endWord(word string) {
	idf := b.idf(word)
	b.frequencies.drain(func(low uint16, frequency float64) {
		if b.def.NoFrequencies {
			frequency = 1
		}
		b.highest.raise(low, b.formula(frequency, idf, b.lengths[low]))
	})
}

// finish is like scoring.score, but leaves out the divisors, which are at least 1.
func (b *bounds) finish(sum float64, rec *record) float64 {
	if b.Scorer == DisMax {
		return sum
	}
	bound := max(0, float64(rec.score)) * sum
	switch b.Scorer {
	case BM25StdTanh:
		return b.tanh(bound)
	case TFIDFDocNorm:
		return bound / float64(max(rec.length, 1))
	}
	return bound
}

// sparse is an array of positive numbers and zeros, which can be emptied without visiting the zeros. It ignores positions beyond its end.
type sparse struct {
	values []float64
	used   []uint16
}

func (s *sparse) add(i uint16, x float64) {
	if int(i) < len(s.values) {
		s.raise(i, s.values[i]+x)
	}
}

// raise sets the value at position i to x, unless it is higher already.
func (s *sparse) raise(i uint16, x float64) {
	old := s.values[i]
	if x <= old {
		return
	}
	if old == 0 {
		s.used = append(s.used, i)
	}
	s.values[i] = x
}

// drain calls visit for each value that is not 0, and sets it to 0.
func (s *sparse) drain(visit func(i uint16, x float64)) {
	for _, i := range s.used {
		visit(i, s.values[i])
		s.values[i] = 0
	}
	s.used = s.used[:0]
}
