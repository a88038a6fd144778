package query

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// The costs of operations, in the units of work that package call defines.
const (
	workEnter  = 12 // adding a term or a pattern to a Finder
	workLookUp = 2  // looking up a short string in a Finder
)

// A Finder finds the words of a query in many texts. It puts the query into tables when it gets the first text, so that the time for a text
// does not grow with the query. Only patterns that may begin with any character are tried on every word. A Finder serves one goroutine.
type Finder struct {
	query *Query
	meter module.Meter

	uses     map[*schema.Field]fieldUse // the fields of the texts so far; nil until the tables are filled
	terms    map[string][]*Node         // the nodes that look for each term
	patterns map[string][]*Node         // the nodes that have patterns, by Pattern.Start
	starts   []int                      // the distinct lengths of the keys of patterns, sorted
}

// NewFinder returns a Finder that counts its work on m.
func (q *Query) NewFinder(m module.Meter) *Finder { return &Finder{query: q, meter: m} }

// MatchingWords returns the same words as Query.MatchingWords.
func (x *Finder) MatchingWords(f *schema.Field, content string) []text.Word {
	if x.uses == nil {
		x.fillTables()
	}
	use, known := x.uses[f]
	if !known {
		leaves := appendLeaves(nil, x.query.Root, f, x.meter)
		use = useOf(f, leaves)
		x.uses[f] = use
	}
	if !use.words {
		return nil
	}
	return x.query.filterWords(content, use, x.meter, func(term, stem string) bool { return x.matches(f, term, stem) })
}

func (x *Finder) fillTables() {
	x.uses = map[*schema.Field]fieldUse{}
	x.terms = map[string][]*Node{}
	x.patterns = map[string][]*Node{}
	x.enter(x.query.Root)
	slices.Sort(x.starts)
	x.starts = slices.Compact(x.starts)
}

// enter adds the nodes below n that look for words to the tables.
func (x *Finder) enter(n *Node) {
	x.meter.Spend(1)
	switch n.Op {
	case Not:
	case Words:
		for _, term := range n.Terms {
			x.meter.Spend(workEnter + int64(len(term)/64))
			x.terms[term] = append(x.terms[term], n)
		}
		for _, p := range n.Patterns {
			x.meter.Spend(workEnter + int64(len(p.Text)/64))
			start := p.Start()
			x.patterns[start] = append(x.patterns[start], n)
			x.starts = append(x.starts, len(start))
		}
	default:
		for _, child := range n.Children {
			x.enter(child)
		}
	}
}

// matches reports whether the query looks for a word in a field.
func (x *Finder) matches(f *schema.Field, term, stem string) bool {
	anyMatches := func(table map[string][]*Node, key string) bool {
		x.meter.Spend(workLookUp + int64(len(key)/64))
		return slices.ContainsFunc(table[key], func(n *Node) bool {
			x.meter.Spend(1 + int64(len(n.Fields)/16))
			return slices.Contains(n.Fields, f) && n.matchesWord(term, stem, x.meter)
		})
	}
	if anyMatches(x.terms, term) || (stem != term && anyMatches(x.terms, stem)) {
		return true
	}
	for _, length := range x.starts {
		if length > len(term) {
			break
		}
		if anyMatches(x.patterns, term[:length]) {
			return true
		}
	}
	return false
}
