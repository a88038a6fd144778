package query

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// MatchingWords returns those words in the content of a TEXT field that the query looks for, in order. Negated words do not count.
func (q *Query) MatchingWords(f *schema.Field, content string, m module.Meter) []text.Word {
	leaves := appendLeaves(nil, q.Root, f, m)
	if len(leaves) == 0 {
		return nil
	}
	m.Spend(int64(len(content)))
	stems := !f.NoStem && slices.ContainsFunc(leaves, func(n *Node) bool { return n.Expanded })
	var found []text.Word
	for w := range text.Words(content) {
		if q.def.StopWords.Has(w.Term) {
			continue
		}
		stem := w.Term
		if stems {
			m.Spend(text.WorkStem)
			stem = text.StemMark + q.language.IndexedStem(w.Term)
		}
		m.Spend(int64(len(leaves)) * int64(1+len(w.Term)/64))
		if slices.ContainsFunc(leaves, func(n *Node) bool { return n.matchesWord(w.Term, stem, m) }) {
			found = append(found, w)
		}
	}
	return found
}

func (n *Node) matchesWord(term, stem string, m module.Meter) bool {
	return slices.Contains(n.Terms, term) || slices.Contains(n.Terms, stem) ||
		slices.ContainsFunc(n.Patterns, func(p text.Pattern) bool { return p.Match(term, m) })
}

// appendLeaves appends the nodes below n that look for words in a field.
func appendLeaves(leaves []*Node, n *Node, f *schema.Field, m module.Meter) []*Node {
	m.Spend(1 + int64(len(n.Fields)/16))
	if n.Op == Words && slices.Contains(n.Fields, f) {
		return append(leaves, n)
	}
	if n.Op != Not {
		for _, child := range n.Children {
			leaves = appendLeaves(leaves, child, f, m)
		}
	}
	return leaves
}
