package index

import (
	"slices"
	"strings"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// A match is a node of a query with the documents that it has found.
type match struct {
	*query.Node
	docs     *roaring.Bitmap // immutable
	operands []*match        // the matches of the Children; Not keeps none, and Or omits the empty ones
	tree     *branch         // over the operands if there are many; otherwise nil
	words    []string        // for Words: the terms of the index that the node stands for, sorted
}

// bytes estimates the memory of a match without its operands.
func (m *match) bytes() int64 {
	const perWord = 16
	return perWord*int64(len(m.words)) + setBytes(m.docs)
}

// setBytes estimates the memory of a set: two bytes for each document, or one bit for each id up to its highest, whichever is less.
func setBytes(docs *roaring.Bitmap) int64 {
	if docs.IsEmpty() {
		return 0
	}
	return min(2*int64(docs.GetCardinality()), int64(docs.Maximum())/8+8192) // a bitmap grows in steps of 8 KB
}

// match evaluates a node over the set within, or over all documents if within is nil. The result may include hidden and expired
// documents, but no document that matches only because of an expired field.
func (s *search) match(n *query.Node, within *roaring.Bitmap) *match {
	s.meter.Spend(call.WorkCopy)
	m := &match{Node: n, docs: roaring.New()}
	if within != nil && within.IsEmpty() {
		return m
	}
	switch n.Op {
	case query.All:
		m.docs = s.all(within)
	case query.And:
		s.intersect(m, within)
	case query.Or:
		s.unite(m, within)
	case query.Not:
		m.docs = s.without(s.all(within), s.match(n.Children[0], within).docs)
	case query.Optional:
		m.docs = s.all(within)
		m.operands = []*match{s.match(n.Children[0], within)}
	case query.Words, query.Tags:
		s.matchTerms(m, within)
	case query.Numbers:
		m.docs = s.matchIntervals(n.Fields[0], numberIntervals(n.Range), within)
	case query.Places:
		m.docs = s.matchIntervals(n.Fields[0], circleIntervals(n.Circle), within)
	case query.Shapes:
		m.docs = s.matchShapes(n, within)
	case query.Vectors:
		vectors := s.columns[n.Fields[0].Position].vectors
		m.docs = s.keep(n.Similarity, vectors.Within(s.vectorQuery(n.Similarity, within), n.Similarity.Radius, s.meter))
	case query.Missing:
		m.docs = s.restrict(s.missing(n.Fields[0]), within)
	}
	if n.Phrase != nil {
		s.addAcrossLines(m, within)
	}
	s.memory.Spend(m.bytes())
	return m
}

// unite evaluates the children of an Or.
func (s *search) unite(m *match, within *roaring.Bitmap) {
	usesTree := s.usesTree(m)
	for _, child := range m.Children {
		operand := s.match(child, within)
		if operand.docs.IsEmpty() {
			continue
		}
		m.operands = append(m.operands, operand)
		if !usesTree {
			s.add(m.docs, operand.docs)
		}
	}
	if !usesTree {
		return
	}
	// Adding thousands of sets to one takes quadratic time. The tree adds them up in groups.
	m.tree = s.branchOver(m.operands)
	s.add(m.docs, m.tree.docs)
	for _, operand := range m.operands {
		if operand.contributesTo() != operand.docs {
			s.add(m.docs, operand.docs)
		}
	}
}

// usesTree reports whether m gets a tree over its operands.
func (s *search) usesTree(m *match) bool { return s.takesShortcuts && len(m.Children) > fanout }

// intersect evaluates each child within the result of the previous children. Children that benefit from having few
// candidates come last.
func (s *search) intersect(m *match, within *roaring.Bitmap) {
	m.operands = make([]*match, len(m.Children))
	for pass := range passes {
		for i, child := range m.Children {
			if passOf(child.Op) == pass {
				m.operands[i] = s.match(child, within)
				within = m.operands[i].docs
			}
		}
	}
	m.docs = within
	if s.usesTree(m) && slices.ContainsFunc(m.operands, func(operand *match) bool { return operand.contributesTo() != operand.docs }) {
		m.tree = s.branchOver(m.operands)
	}
	if m.Proximity.Restricts() && !s.def.NoOffsets {
		gap := 0
		if s.level >= call.LevelDefaults && s.searchesSeveralFields(m.Node) {
			gap = fieldGap
		}
		m.docs = s.filter(within, func(id uint32, rec *record) bool { return candidate{s.view, id, rec}.isClose(m, gap) })
	}
}

const passes = 4

// passOf returns the pass in which intersect evaluates a child with the given operator.
func passOf(op query.Op) int {
	switch op {
	case query.Tags, query.Words, query.Missing, query.Nothing:
		return 0
	case query.And, query.Or:
		return 1
	case query.Numbers, query.Places:
		return 2
	}
	return 3
}

func (s *search) missing(f *schema.Field) *roaring.Bitmap {
	docs := s.union(s.columns[f.Position].missing.From(soleTerm))
	if expired := s.expiredFields[f.Position]; expired != nil {
		s.add(docs, expired)
	}
	return docs
}

func (s *search) matchTerms(m *match, within *roaring.Bitmap) {
	m.words = slices.Clone(m.Terms)
	for _, f := range m.Fields {
		table := s.columns[f.Position].terms
		docs := roaring.New()
		for _, term := range m.Terms {
			s.meter.Spend(int64(len(term) / call.DigitsPerUnit))
			s.addBlocks(docs, table.Between(term, term))
		}
		for _, p := range m.Patterns {
			s.expand(m, table, p, docs)
		}
		docs = s.unexpired(s.restrict(docs, within), f)
		if m.docs.IsEmpty() {
			m.docs = docs
		} else {
			s.add(m.docs, docs)
		}
	}
	hasVariants := m.Op == query.Words && !m.Expanded && len(m.Terms) > 1
	if len(m.Fields) > 1 || hasVariants {
		s.meter.SpendSorting(len(m.words), 0)
		slices.Sort(m.words)
	}
	m.words = slices.Compact(m.words)
}

// expand adds to docs the documents of the terms that match a pattern.
func (s *search) expand(m *match, table *posting.Table, p text.Pattern, docs *roaring.Bitmap) {
	s.meter.Spend(workSeek(len(p.Text)))
	prefix := p.Start()
	firstTerm := prefix
	if m.Op == query.Words {
		firstTerm = max(prefix, text.FirstWord) // skip the stems and sounds, which sort before all words
	}
	var terms int64
	var previous string
	for b := range table.From(firstTerm) {
		if !strings.HasPrefix(b.Term, prefix) {
			break
		}
		if !p.Match(b.Term, s.meter) {
			continue
		}
		if terms == 0 || b.Term != previous { // a term may have several blocks
			terms++
			previous = b.Term
		}
		if m.MaxTerms > 0 && terms > m.MaxTerms {
			break
		}
		b.AddTo(docs, s.meter)
		if m.Op == query.Words {
			m.words = append(m.words, b.Term)
		}
	}
}

// intervals describe the terms that satisfy a NUMERIC or GEO condition. Such a term lies between one of the pairs in ends, and passes the
// contains test.
type intervals struct {
	ends     [][2]string
	contains func(term string) bool // false for all terms outside the ends
	work     int64                  // work per call to contains
}

func numberIntervals(r query.Range) intervals {
	return intervals{
		ends:     [][2]string{{posting.FloatTerm(r.Min.Value), posting.FloatTerm(r.Max.Value)}},
		contains: func(term string) bool { return r.Contains(posting.Float(term)) },
		work:     1,
	}
}

// matchIntervals returns the candidates (the set within) that satisfy a condition on field f. It starts by scanning the field's column.
// Once it has seen more blocks than there are candidates, it tests each candidate instead. So a wide range combined with a rare tag costs
// at most about twice as much as the better of the two methods.
func (s *search) matchIntervals(f *schema.Field, condition intervals, within *roaring.Bitmap) *roaring.Bitmap {
	table := s.columns[f.Position].terms
	docs := roaring.New()
	var seen, candidates uint64
	if within != nil {
		candidates = within.GetCardinality()
	}
	for _, ends := range condition.ends {
		s.meter.Spend(posting.WorkSeek)
		for b := range table.Between(ends[0], ends[1]) {
			seen++
			if within != nil && seen > candidates {
				return s.testCandidates(f, condition, within)
			}
			s.meter.Spend(condition.work)
			if condition.contains(b.Term) {
				b.AddTo(docs, s.meter)
			}
		}
	}
	return s.unexpired(s.restrict(docs, within), f)
}

func (s *search) testCandidates(f *schema.Field, condition intervals, candidates *roaring.Bitmap) *roaring.Bitmap {
	return s.filter(candidates, func(_ uint32, rec *record) bool {
		terms := rec.cell(f.Position).terms
		for i := range terms.Len() {
			s.meter.Spend(call.WorkVisit + condition.work)
			if condition.contains(terms.Term(i)) {
				return true
			}
		}
		return false
	})
}
