package query

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// MatchingWords returns those words in the content of a TEXT field that the query looks for, in order. Negated words do not count.
// It compares each word with the whole query. A Finder is faster, but counts different work.
func (q *Query) MatchingWords(f *schema.Field, content string, m module.Meter) []text.Word {
	leaves := appendLeaves(nil, q.Root, f, m)
	if len(leaves) == 0 {
		return nil
	}
	return q.filterWords(content, useOf(f, leaves), m, func(term, stem string) bool {
		m.Spend(int64(len(leaves)) * int64(1+len(term)/64))
		return slices.ContainsFunc(leaves, func(n *Node) bool { return n.matchesWord(term, stem, m) })
	})
}

// A fieldUse says what a query looks for in a field.
type fieldUse struct{ words, stems, sounds bool }

// useOf returns what the leaves look for in a field.
func useOf(f *schema.Field, leaves []*Node) fieldUse {
	return fieldUse{
		words:  len(leaves) > 0,
		stems:  !f.NoStem && slices.ContainsFunc(leaves, func(n *Node) bool { return n.Expanded }),
		sounds: slices.ContainsFunc(leaves, func(n *Node) bool { return n.sound }),
	}
}

// filterWords returns the words of content that match, except for stop words. It passes each term to matches with its stem, or with itself
// if no stem is needed. If that fails, it tries the term's sound in place of the stem.
func (q *Query) filterWords(content string, use fieldUse, m module.Meter, matches func(term, stem string) bool) []text.Word {
	words, work := q.def.Words(content, q.language)
	m.Spend(int64(len(content)) + work)
	var found []text.Word
	for w := range words {
		if q.def.StopWords.Has(w.Term) {
			continue
		}
		stem := w.Term
		if use.stems {
			m.Spend(text.WorkStem)
			stem = text.StemMark + q.def.Stem(w.Term, q.language)
		}
		matched := matches(w.Term, stem)
		if !matched && use.sounds {
			m.Spend(text.WorkPhonetic)
			matched = matches(w.Term, q.def.SoundTerm(w.Term))
		}
		if matched {
			found = append(found, w)
		}
	}
	return found
}

func (n *Node) matchesWord(term, stem string, m module.Meter) bool {
	m.Spend(int64(len(n.Terms) / 4))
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
