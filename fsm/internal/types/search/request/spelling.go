package request

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/lexicon"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/wire"
)

// maxEdits is the largest value of DISTANCE. Below call.LevelProduction it is text.MaxEdits.
const maxEdits = 4

// Redis' errors about the options.
const (
	errNoDistance   schema.Error = "DISTANCE arg is given but no DISTANCE comes after"
	errDistance     schema.Error = "bad distance given, distance must be a natural number between 1 to 4"
	errNoTerms      schema.Error = "TERM arg is given but no TERM params comes after"
	errTerms        schema.Error = "bad format, exclude/include operation was not given"
	errNoDictionary schema.Error = "Dict does not exist: %.100s"
)

// A spelling is the job of FT.SPELLCHECK. For each word of a query that no document has, it runs a fuzzy query, and counts how many
// hits contain each similar word.
type spelling struct {
	search             retrieval
	query              *query.Query
	edits              int
	included, excluded []string // the names of dictionaries: with more suggestions, and with words that count as known
	documents          uint64
	words              []*checkedWord // in the order of the query
}

type checkedWord struct {
	term        string
	known       bool              // some document contains the term, or an excluded dictionary
	suggestions []string          // without duplicates
	counts      map[string]uint64 // the number of documents that contain each suggestion
}

func newCheckedWord(term string) *checkedWord {
	return &checkedWord{term: term, counts: map[string]uint64{}}
}

func (w *checkedWord) suggest(term string, documents uint64, b *pipeline.Budget) error {
	n, ok := w.counts[term]
	w.counts[term] = n + documents
	if ok {
		return nil
	}
	w.suggestions = append(w.suggestions, term)
	return b.Reserve(expr.ValueSize + len(term))
}

func parseSpelling(a *arguments) *spelling {
	s := &spelling{search: newRetrieval(a), edits: 1}
	s.search.syntax.Verbatim = true
	for a.more() {
		keyword := a.keyword()
		switch production := a.settings.production(); {
		case keyword == "DISTANCE" && production:
			a.require(1, errNoDistance)
			a.failingAs(errDistance, func() { s.edits = a.integer(keyword, 1, maxEdits) })
		case keyword == "DISTANCE":
			s.edits = a.integer(keyword, 1, text.MaxEdits)
		case keyword == "DIALECT", keyword == "PARAMS" && production:
			s.search.parseQueryOption(keyword, a)
		case keyword == "TERMS" && production:
			s.parseTerms(a)
		case keyword == "TERMS":
			a.fail(schema.ErrUnsupported.With(keyword))
		default:
			a.failUnknown()
		}
	}
	return s
}

// parseTerms reads what follows TERMS.
func (s *spelling) parseTerms(a *arguments) {
	a.require(2, errNoTerms)
	switch operation, name := a.keyword(), a.next("TERMS"); operation {
	case "INCLUDE":
		s.included = append(s.included, name)
	case "EXCLUDE":
		s.excluded = append(s.excluded, name)
	default:
		a.fail(errTerms)
	}
}

func (s *spelling) gather(ctx *call.Context, t Target, _ bool) error {
	q, err := s.search.parseQuery(s.search.text, t)
	if err != nil {
		return err
	}
	for _, name := range slices.Concat(s.included, s.excluded) {
		s.search.budget.Spend(call.WorkKey)
		if !t.Dictionaries.Exists(name) {
			return errNoDictionary.With(name)
		}
	}
	s.query = q
	s.documents = uint64(t.Index.Stats(ctx).Documents)
	return s.checkTree(ctx, t, q.Root, map[string]bool{})
}

func (s *spelling) checkTree(ctx *call.Context, t Target, n *query.Node, checked map[string]bool) error {
	if n.Op == query.Words && len(n.Terms) > 0 && !checked[n.Terms[0]] {
		checked[n.Terms[0]] = true
		if err := s.check(ctx, t, n.Terms, n.Fields); err != nil {
			return err
		}
	}
	for _, child := range n.Children {
		if err := s.checkTree(ctx, t, child, checked); err != nil {
			return err
		}
	}
	return nil
}

// queryFor returns a copy of s.query that consists of the single node n.
func (s *spelling) queryFor(n query.Node) *query.Query {
	q := *s.query
	q.Root = &n
	q.Nearest = nil
	return &q
}

// check checks a word of the query, which is the first of its spellings.
func (s *spelling) check(ctx *call.Context, t Target, spellings []string, fields []*schema.Field) error {
	term := spellings[0]
	w := newCheckedWord(term)
	s.words = append(s.words, w)
	exact := s.queryFor(query.Node{Op: query.Words, Fields: fields, Terms: spellings})
	hits, _, err := t.Index.Search(ctx, exact, index.SearchOptions{})
	w.known = len(hits) > 0 || s.isExcluded(term, t.Dictionaries)
	if w.known || err != nil {
		return err
	}
	pattern := text.Pattern{Form: text.Fuzzy, Text: term, Edits: s.edits}
	if err := s.suggestIncluded(w, pattern, t.Dictionaries); err != nil {
		return err
	}
	similar := s.queryFor(query.Node{Op: query.Words, Fields: fields, Patterns: []text.Pattern{pattern}})
	hits, _, err = t.Index.Search(ctx, similar, index.SearchOptions{})
	if err != nil {
		return err
	}
	stored := storedKey{ctx: ctx, budget: s.search.budget}
	matchingWords := func(f *schema.Field, content string) []text.Word {
		return similar.MatchingWords(f, content, s.search.budget)
	}
	for _, hit := range hits {
		stored.moveTo(hit.Key)
		for _, found := range stored.matchedTerms(fields, matchingWords) {
			if err := w.suggest(found.Text(), 1, s.search.budget); err != nil {
				return err
			}
		}
	}
	return stored.err
}

// isExcluded reports whether an excluded dictionary has a term, in any case.
func (s *spelling) isExcluded(term string, dictionaries lexicon.Lists) bool {
	for _, name := range s.excluded {
		s.search.budget.Spend(call.WorkKey)
		for word := range dictionaries.Words(name) {
			s.search.budget.Spend(call.WorkVisit + int64(len(word)/call.DigitsPerUnit))
			if text.Lower(word) == term {
				return true
			}
		}
	}
	return false
}

// suggestIncluded suggests the words of the included dictionaries that match a pattern.
func (s *spelling) suggestIncluded(w *checkedWord, pattern text.Pattern, dictionaries lexicon.Lists) error {
	for _, name := range s.included {
		for word := range dictionaries.Words(name) {
			if !pattern.Match(text.Lower(word), s.search.budget) {
				continue
			}
			if err := w.suggest(word, 0, s.search.budget); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *spelling) appendPartial(dst []byte) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, s.documents), uint64(len(s.words)))
	for _, w := range s.words {
		known := byte(0)
		if w.known {
			known = 1
		}
		dst = appendList(append(wire.AppendBytes(dst, w.term), known), w.suggestions)
		for _, term := range w.suggestions {
			dst = binary.AppendUvarint(dst, w.counts[term])
		}
	}
	return dst
}

func (s *spelling) readPartial(r *wire.Reader) error {
	documents := r.Uvarint()
	n := r.Uvarint()
	s.documents += documents
	if documents > math.MaxUint32 || n > query.MaxTokens {
		return pipeline.ErrDamaged
	}
	for i := range int(n) {
		term := string(r.Bytes())
		known := r.Byte()
		if i == len(s.words) {
			s.words = append(s.words, newCheckedWord(term))
		}
		w := s.words[i]
		w.known = w.known || known == 1
		if r.Failed() || known > 1 || term != w.term {
			return pipeline.ErrDamaged
		}
		suggestions, err := readList[string](r, s.search.budget)
		for _, suggestion := range suggestions {
			err = cmp.Or(err, w.suggest(suggestion, r.Uvarint(), s.search.budget))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *spelling) answer(out reply.Sink) error {
	unknown := slices.DeleteFunc(s.words, func(w *checkedWord) bool { return w.known })
	for _, w := range unknown {
		s.search.budget.SpendSorting(len(w.suggestions), len(w.suggestions)*len(w.term))
		slices.SortFunc(w.suggestions, func(a, b string) int { return cmp.Or(cmp.Compare(w.counts[b], w.counts[a]), strings.Compare(a, b)) })
	}
	if out.RESP3() {
		out.Map(1)
		label(out, "results").Map(len(unknown))
	} else {
		out.Array(len(unknown))
	}
	for _, w := range unknown {
		s.writeWord(out, w)
	}
	return nil
}

func (s *spelling) writeWord(out reply.Sink, w *checkedWord) {
	if !out.RESP3() {
		out.Array(3)
		out.Status("TERM")
	}
	out.Text(w.term)
	out.Array(len(w.suggestions))
	for _, term := range w.suggestions {
		score := float64(w.counts[term]) / float64(max(1, s.documents))
		if out.RESP3() {
			out.Map(1)
			out.Text(term)
			out.Double(score)
		} else {
			out.Array(2)
			out.Double(score)
			out.Text(term)
		}
	}
}
