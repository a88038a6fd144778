package index

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/internal/types/search/quota"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
	"github.com/redraftdb/redraft/fsm/wire"
)

// Statistics are the figures about a collection of documents on which the scores of one query depend. The statistics of several groups add
// up to those of the cluster. With that sum, a group gives each document the score that it would have in an unsharded cluster.
type Statistics struct {
	documents uint64
	length    uint64      // the sum of the documents' lengths
	terms     []termCount // sorted by term; only terms that occur
}

type termCount struct {
	term      string
	documents uint64
}

// UsesStatistics reports whether the score that s gives a match of q depends on other documents.
func (s Scorer) UsesStatistics(q *query.Query) (uses bool) {
	switch s {
	case DisMax, DocScore, Hamming:
		return false
	case BM25:
		return true
	}
	if q.Nearest != nil && q.Root.Op == query.All {
		return false
	}
	eachScoredNode(q.Root, func(n *query.Node) { uses = uses || n.Op == query.Words || (n.Op == query.All && s.isStandardBM25()) })
	return uses
}

// eachScoredNode visits n and its descendants, except for those that are negated.
func eachScoredNode(n *query.Node, visit func(*query.Node)) {
	if n.Op == query.Not {
		return
	}
	visit(n)
	for _, child := range n.Children {
		eachScoredNode(child, visit)
	}
}

// Statistics returns the statistics of the index for a query. They leave out the documents of hidden slots, which another group counts.
// The requirements and errors are those of Search.
func (x *Index) Statistics(ctx *call.Context, q *query.Query) (stats Statistics, err error) {
	s := x.newSearch(ctx, q)
	err = quota.Run(func() {
		hidden := s.hiddenDocuments()
		stats = Statistics{documents: uint64(x.Len()) - hidden.GetCardinality(), length: uint64(x.documents.length)}
		for id := range roaring.Values(hidden) {
			stats.length -= uint64(x.documents.records.Get(id).length)
		}
		for _, term := range s.scoredTerms(q) {
			if n := s.without(s.withTerm(term), hidden).GetCardinality(); n > 0 {
				stats.terms = append(stats.terms, termCount{term, n})
			}
		}
	})
	return stats, err
}

func (v *view) hiddenDocuments() *roaring.Bitmap {
	if v.hidden == nil {
		return roaring.New()
	}
	return v.filter(v.all(nil), func(_ uint32, rec *record) bool { return v.hidden.Has(int(rec.slot)) })
}

// withTerm returns the documents that have a term in any TEXT field.
func (v *view) withTerm(term string) *roaring.Bitmap {
	docs := roaring.New()
	for _, f := range v.texts {
		v.addBlocks(docs, v.columns[f.Position].terms.Between(term, term))
	}
	return docs
}

// scoredTerms returns the sorted terms that can contribute to a score in any group. A pattern is expanded in all TEXT fields, because another
// group may have the term in a field that the query searches.
func (s *search) scoredTerms(q *query.Query) (terms []string) {
	const perTerm = 64
	size := 0
	add := func(term string) {
		s.memory.Spend(perTerm + int64(len(term)))
		terms = append(terms, term)
		size += len(term)
	}
	eachScoredNode(q.Root, func(n *query.Node) {
		if n.Op != query.Words {
			return
		}
		for _, term := range n.Terms {
			add(term)
		}
		for _, p := range n.Patterns {
			s.eachMatchingWord(p, n.MaxTerms, add)
		}
	})
	s.meter.SpendSorting(len(terms), size)
	slices.Sort(terms)
	return slices.Compact(terms)
}

// eachMatchingWord visits the words of all TEXT fields that match a pattern. It visits a word once for each field that has it. Unless
// maxTerms is 0, it stops after that many words of each field, as expand does.
func (s *search) eachMatchingWord(p text.Pattern, maxTerms int64, visit func(word string)) {
	prefix := p.Start()
	for _, f := range s.texts {
		s.meter.Spend(workSeek(len(p.Text)))
		var terms int64
		var previous string // a word may have several blocks
		for b := range s.columns[f.Position].terms.From(max(prefix, text.FirstWord)) {
			if !strings.HasPrefix(b.Term, prefix) || (maxTerms > 0 && terms == maxTerms) {
				break
			}
			if p.Match(b.Term, s.meter) && b.Term != previous {
				visit(b.Term)
				terms++
				previous = b.Term
			}
		}
	}
}

// count returns the number of documents that have a term. ok is false if none had it when the statistics were taken.
func (s *Statistics) count(term string) (documents uint64, ok bool) {
	i, ok := slices.BinarySearchFunc(s.terms, term, func(t termCount, term string) int { return strings.Compare(t.term, term) })
	if !ok {
		return 0, false
	}
	return s.terms[i].documents, true
}

// Add adds the statistics of other documents to s.
func (s *Statistics) Add(other Statistics) {
	s.documents += other.documents
	s.length += other.length
	a, b := s.terms, other.terms
	s.terms = make([]termCount, 0, max(len(a), len(b)))
	for len(a) > 0 && len(b) > 0 {
		switch strings.Compare(a[0].term, b[0].term) {
		case -1:
			s.terms = append(s.terms, a[0])
			a = a[1:]
		case 1:
			s.terms = append(s.terms, b[0])
			b = b[1:]
		default:
			s.terms = append(s.terms, termCount{a[0].term, a[0].documents + b[0].documents})
			a, b = a[1:], b[1:]
		}
	}
	s.terms = append(append(s.terms, a...), b...)
}

// Append appends the encoding of s. docs/internals/formats/search-parts.md describes it.
func (s *Statistics) Append(dst []byte) []byte {
	for _, n := range [...]uint64{s.documents, s.length, uint64(len(s.terms))} {
		dst = binary.AppendUvarint(dst, n)
	}
	for _, t := range s.terms {
		dst = binary.AppendUvarint(wire.AppendBytes(dst, t.term), t.documents)
	}
	return dst
}

// ReadStatistics reads what Append wrote. It does not trust the input, and allocates at most StatisticsGrowth times its size.
func ReadStatistics(r *wire.Reader) (s Statistics, ok bool) {
	const minTermBytes = 2
	s.documents = r.Uvarint()
	s.length = r.Uvarint()
	n := r.Uvarint()
	if n > uint64(r.Len()/minTermBytes) {
		return s, false
	}
	s.terms = make([]termCount, n)
	for i := range s.terms {
		t := termCount{string(r.Bytes()), r.Uvarint()}
		if t.documents == 0 || t.documents > s.documents || (i > 0 && t.term <= s.terms[i-1].term) {
			return s, false
		}
		s.terms[i] = t
	}
	return s, !r.Failed()
}

// StatisticsGrowth is how many times larger Statistics can be than their encoding.
const StatisticsGrowth = 12
