package jsonpath

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
)

// workTerm is the work of evaluating a term, excluding its segments.
const workTerm = 6

// A condition is a part of a filter. current is the value of @.
type condition interface {
	holds(w *walker, current document.Node) bool
}

// A filter holds if all conditions in one of its alternatives hold.
type filter [][]condition

func (f filter) holds(w *walker, current document.Node) bool {
	w.meter.Spend(1)
	fails := func(c condition) bool { return !c.holds(w, current) }
	return slices.ContainsFunc(f, func(all []condition) bool { return !slices.ContainsFunc(all, fails) })
}

// A term is a constant, or the values that a path selects. As a condition it holds if it has a value, even false or null.
type term struct {
	origin   origin
	constant document.Node
	segments []segment
}

// An origin is the value at which the segments of a term begin.
type origin uint8

const (
	fromConstant origin = iota
	fromCurrent
	fromRoot
)

func (t *term) holds(w *walker, current document.Node) bool {
	hasValue := func() bool { return t.contains(w, current, func(document.Node) bool { return true }) }
	if w.shortcuts && t.origin == fromRoot {
		return w.memoOf(t).once(hasValue)
	}
	return hasValue()
}

// contains reports whether any of the term's values passes test. If the term's segments contain a nested filter, $ in that filter refers to
// the term's origin, as in Redis.
func (t *term) contains(w *walker, current document.Node, test func(document.Node) bool) bool {
	w.meter.Spend(workTerm)
	switch t.origin {
	case fromConstant:
		return test(t.constant)
	case fromRoot:
		current = w.root
	}
	inner := walker{root: current, meter: w.meter, visit: func(_ document.Location, n document.Node) bool { return !test(n) }}
	inner.shortcuts = w.shortcuts
	inner.room = w.room / 2                   // so that nested walkers keep a bounded number of values in total
	found := !inner.walk(current, t.segments) // the walk stops early if a value passes the test
	w.unsupported = cmp.Or(w.unsupported, inner.unsupported)
	return found
}

// An operator is a comparison operator, as it is written.
type operator string

// A comparison holds if the operator is true for some pair of values, one from each term. The exception is !=, which holds whenever == does
// not, and therefore also holds if a term has no value.
type comparison struct {
	left, right *term
	operator    operator
	pattern     *pattern // compiled in advance if the operator is =~ and right is a constant string
}

func (c *comparison) holds(w *walker, current document.Node) bool {
	negated := c.operator == "!="
	if w.shortcuts {
		return c.findsPairQuickly(w, current) != negated
	}
	return c.findsPair(w, current) != negated
}

// findsPair reports whether relates is true for some pair of values.
func (c *comparison) findsPair(w *walker, current document.Node) bool {
	return c.left.contains(w, current, func(a document.Node) bool {
		return c.right.contains(w, current, func(b document.Node) bool { return c.relates(w, a, b) })
	})
}

func (c *comparison) relates(w *walker, a, b document.Node) bool {
	m := w.meter
	switch c.operator {
	case "==", "!=":
		return document.Equal(a, b, m)
	case "=~":
		if a.Kind() != document.String || b.Kind() != document.String {
			return false
		}
		p := c.pattern
		if c.right.origin != fromConstant {
			var unsupported string
			p, unsupported = compile(b.Text(), m) // an invalid pattern is not an error; it matches nothing
			w.unsupported = cmp.Or(w.unsupported, unsupported)
		}
		return p != nil && p.matches(a.Text(), m)
	}
	order, ok := document.Compare(a, b, m)
	switch {
	case !ok:
		return false
	case order < 0:
		return c.operator == "<" || c.operator == "<="
	case order > 0:
		return c.operator == ">" || c.operator == ">="
	}
	return c.operator == "<=" || c.operator == ">="
}
