package jsonpath

import (
	"math/bits"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
)

// This file contains the shortcuts of Path.WithShortcuts. A term that begins with $ has the same values for each child that a filter tests.
// Without shortcuts, $.items[?@.id==$.ids[*]] walks all ids for each item.

const (
	// maxKept is the number of values that a walker may keep, which take 32 bytes each. A term with more values is walked each time.
	maxKept = 1 << 18
	// walksBeforeKeeping is how often a term is walked before its values are kept. A walk may stop early, and does not sort.
	walksBeforeKeeping = 8
)

// A memo is what a walker remembers of a condition.
type memo struct {
	decided, holds bool // for a condition without @

	walks  int       // of the term whose values the condition searches
	values *valueSet // of that term; nil until they are kept, and if they are too many
}

func (w *walker) memoOf(c condition) *memo {
	w.meter.Spend(workMemo)
	if w.memos == nil {
		w.memos = map[condition]*memo{}
	}
	if w.memos[c] == nil {
		w.memos[c] = new(memo)
	}
	return w.memos[c]
}

// once returns the result of a condition without @. It calls evaluate only the first time.
func (m *memo) once(evaluate func() bool) bool {
	if !m.decided {
		m.holds = evaluate()
		m.decided = true
	}
	return m.holds
}

// findsPairQuickly has the same result as findsPair.
func (c *comparison) findsPairQuickly(w *walker, current document.Node) bool {
	search := func(m *memo) bool { return c.searchPair(w, current, m) }
	switch {
	case c.left.origin == fromRoot || c.right.origin == fromRoot:
		m := w.memoOf(c)
		if c.left.origin == fromCurrent || c.right.origin == fromCurrent {
			return search(m)
		}
		return m.once(func() bool { return search(m) })
	case c.right.origin == fromCurrent: // its values are the same for each value on the left, but only for this child
		room := w.room
		found := search(new(memo))
		w.room = room
		return found
	}
	return c.findsPair(w, current)
}

// searchPair walks one term, and looks for a partner for each of its values in the other term, whose values m keeps.
func (c *comparison) searchPair(w *walker, current document.Node, m *memo) bool {
	walked, searched := c.left, c.right
	swapped := c.left.origin == fromRoot && c.right.origin != fromRoot
	if swapped {
		walked, searched = searched, walked
	}
	return walked.contains(w, current, func(a document.Node) bool {
		relates := func(b document.Node) bool {
			if swapped {
				return c.relates(w, b, a)
			}
			return c.relates(w, a, b)
		}
		if m.walks == walksBeforeKeeping {
			m.values = w.keep(searched, current)
		}
		m.walks++
		if m.values == nil {
			return searched.contains(w, current, relates)
		}
		return m.values.contains(a, c.operator, w.meter, relates)
	})
}

// A valueSet holds the values of a term by their kind. The scalars of each kind are sorted. Integers and floats are kept apart, because
// they have no common order: two different integers can equal the same float.
type valueSet [document.Object + 1][]document.Node

// keep returns the values of a term, or nil if the walker has no room for them.
func (w *walker) keep(t *term, current document.Node) *valueSet {
	set := new(valueSet)
	count := 0
	overflows := t.contains(w, current, func(n document.Node) bool {
		w.meter.Spend(workVisit)
		set[n.Kind()] = append(set[n.Kind()], n)
		count++
		return count > w.room
	})
	if overflows {
		return nil
	}
	w.room -= count
	for _, values := range set.scalars() {
		sortScalars(values, w.meter)
	}
	return set
}

func (s *valueSet) scalars() [][]document.Node { return s[:document.Array] }

// sortScalars sorts values of one kind. It does not count the comparisons, because their number may change with the version of Go.
func sortScalars(values []document.Node, m module.Meter) {
	work := int64(0)
	for _, n := range values {
		work += n.WorkDecoding()
	}
	m.Spend(2 * work * int64(bits.Len(uint(len(values)))))
	uncounted := new(module.Tally)
	slices.SortFunc(values, func(a, b document.Node) int {
		order, _ := document.Compare(a, b, uncounted)
		return order
	})
}

// contains reports whether any value passes test, which must compare it with a by the given operator, on either side. It tests only as many
// values as it needs to.
func (s *valueSet) contains(a document.Node, op operator, m module.Meter, test func(document.Node) bool) bool {
	m.Spend(workTerm)
	isEquality := op == "==" || op == "!="
	switch {
	case op == "=~":
		return a.Kind() == document.String && slices.ContainsFunc(s[document.String], test)
	case a.IsContainer():
		return isEquality && slices.ContainsFunc(s[a.Kind()], test)
	}
	return slices.ContainsFunc(s.scalars(), func(values []document.Node) bool {
		if isEquality {
			return containsEqual(values, a, m)
		}
		return len(values) > 0 && (test(values[0]) || test(values[len(values)-1]))
	})
}

// containsEqual reports whether a equals one of the sorted values. Unlike a search with package slices, it is certain to make the same
// comparisons in all versions of Go.
func containsEqual(values []document.Node, a document.Node, m module.Meter) bool {
	for len(values) > 0 {
		middle := len(values) / 2
		order, ok := document.Compare(a, values[middle], m)
		switch {
		case !ok || order == 0:
			return ok
		case order < 0:
			values = values[:middle]
		default:
			values = values[middle+1:]
		}
	}
	return false
}
