package jsonpath

import (
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
)

// A walker applies segments to a document, depth first. Each segment goes down a level, so the document's depth bounds the recursion. The
// methods report whether visit wants more values.
type walker struct {
	root  document.Node
	meter module.Meter
	visit func(document.Location, document.Node) bool
	at    document.Location

	unsupported string // why a regular expression from the document could not be used, if that has happened

	shortcuts bool                // see memo.go
	memos     map[condition]*memo // valid for this root
	room      int                 // how many more values the memos may keep
}

func (w *walker) walk(n document.Node, segments []segment) bool {
	switch {
	case len(segments) == 0:
		return w.visit(w.at, n)
	case !n.IsContainer():
		return true
	case !segments[0].selector.apply(w, n, segments[1:]):
		return false
	}
	return !segments[0].recursive || children{}.apply(w, n, segments)
}

func (w *walker) enter(s document.Step, child document.Node, rest []segment) bool {
	w.at = append(w.at, s)
	more := w.walk(child, rest)
	w.at = w.at[:len(w.at)-1]
	return more
}

// A selector chooses children of a container, and lets the walker enter them with the remaining segments.
type selector interface {
	apply(w *walker, container document.Node, rest []segment) (more bool)
}

// A union selects members by name, or elements by index.
type union []document.Step

func (u union) apply(w *walker, container document.Node, rest []segment) bool {
	for _, s := range u {
		w.meter.Spend(container.WorkChild(s))
		if s.Index < 0 {
			s.Index = clamp(s.Index, container.Len())
		}
		if child, found := container.Child(s); found && !w.enter(s, child, rest) {
			return false
		}
	}
	return true
}

// clamp converts an index that may count from the end to an index from 0 to length.
func clamp(index, length int) int {
	if index < 0 {
		return max(0, index+length)
	}
	return min(index, length)
}

// children selects the children that pass a filter, or all children if filter is nil.
type children struct{ filter filter }

func (c children) apply(w *walker, container document.Node, rest []segment) bool {
	w.meter.Spend(workVisit * int64(container.Len()))
	for s, child := range container.Children() {
		if (c.filter == nil || c.filter.holds(w, child)) && !w.enter(s, child, rest) {
			return false
		}
	}
	return true
}

// A slice selects a range of an array.
type slice struct{ from, to, stride int }

func (s slice) apply(w *walker, container document.Node, rest []segment) bool {
	if container.Kind() != document.Array {
		return true
	}
	length := container.Len()
	from := clamp(s.from, length)
	to := clamp(s.to, length)
	w.meter.Spend(container.WorkLen() + workVisit*int64(max(0, to-from)))
	for i, child := range container.Range(from, to) {
		if (i-from)%s.stride == 0 && !w.enter(document.Step{Index: i}, child, rest) {
			return false
		}
	}
	return true
}
