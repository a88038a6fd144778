package index

import (
	"math"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
)

// A candidate is a document whose record a search examines.
type candidate struct {
	*view
	id  uint32
	rec *record
}

func (c candidate) matches(m *match) bool { return c.isIn(m.docs) }

func (c candidate) isIn(docs *roaring.Bitmap) bool {
	c.meter.Spend(2)
	return docs.Contains(c.id)
}

// workFind returns the work of finding a term in a list.
func workFind(term string) int64 { return call.WorkFind + int64(len(term)/call.DigitsPerUnit) }

// eachWord calls visit with the index of each term in terms that is also in m.words. It iterates over the shorter of the two lists.
func (c candidate) eachWord(m *match, terms posting.List, visit func(i int)) {
	c.meter.Spend(1)
	if len(m.words) <= terms.Len() {
		for _, word := range m.words {
			c.meter.Spend(workFind(word))
			if i, found := terms.Find(word); found {
				visit(i)
			}
		}
		return
	}
	for i := range terms.Len() {
		c.meter.Spend(workFind(terms.Term(i)))
		if _, found := slices.BinarySearch(m.words, terms.Term(i)); found {
			visit(i)
		}
	}
}

// appendPositions appends the positions of the words through which the document matches m. As in Redis, the positions of each TEXT
// field continue from the previous field.
func (c candidate) appendPositions(dst []int, m *match) []int {
	if !c.matches(m) {
		return dst
	}
	c.eachOperand(m, func(operand *match) { dst = c.appendPositions(dst, operand) })
	if m.Op != query.Words {
		return dst
	}
	const perPosition = 16 // includes the unused capacity of dst
	c.meter.Spend(int64(len(c.texts)))
	base, wanted := 0, m.Fields
	for _, f := range c.texts {
		cell := c.rec.cell(f.Position)
		if len(wanted) > 0 && wanted[0].Position == f.Position {
			wanted = wanted[1:]
			c.eachWord(m, cell.terms, func(i int) {
				n := int64(cell.terms.Count(i))
				c.meter.Spend(call.WorkVisit + n)
				c.memory.Spend(perPosition * n)
				dst = cell.terms.AppendPositions(dst, i, base)
			})
		}
		base += int(cell.span)
	}
	return dst
}

// positions returns the sorted positions for each operand of m that has any.
func (c candidate) positions(m *match) (lists [][]int) {
	used := c.memory.Used
	c.eachOperand(m, func(operand *match) {
		if list := c.appendPositions(nil, operand); len(list) > 0 {
			c.meter.SpendSorting(len(list), 0)
			slices.Sort(list)
			lists = append(lists, list)
		}
	})
	c.memory.Used = used // release the memory now: the caller drops the lists before it allocates more
	return lists
}

// isClose reports whether the words that match the operands of the intersection m are as close together as m.Proximity requires.
func (c candidate) isClose(m *match) bool {
	lists := c.positions(m)
	if len(lists) < 2 {
		return true
	}
	width, ok := narrowest(lists, m.Proximity.InOrder, c.meter)
	return ok && (m.Proximity.Slop == query.AnySlop || width-(len(lists)-1) <= m.Proximity.Slop)
}

// narrowest chooses a position from each list so that the lowest and the highest are as close as possible, and returns their distance.
// With inOrder, the positions must ascend from list to list. ok is false if no choice is possible. narrowest consumes the lists: in each
// round it measures the first elements of all lists, and then drops the lowest, because no narrower choice can begin with that element.
func narrowest(lists [][]int, inOrder bool, meter *call.Meter) (width int, ok bool) {
	for width = math.MaxInt; ; ok = true {
		meter.Spend(1 + int64(len(lists)/4))
		lowestList, highest := 0, 0
		for i := range lists {
			for inOrder && len(lists[i]) > 0 && lists[i][0] <= highest {
				lists[i] = lists[i][1:]
			}
			if len(lists[i]) == 0 {
				return width, ok
			}
			highest = max(highest, lists[i][0])
			if lists[i][0] < lists[lowestList][0] {
				lowestList = i
			}
		}
		width = min(width, highest-lists[lowestList][0])
		lists[lowestList] = lists[lowestList][1:]
	}
}

// spread returns the number by which TFIDF and BM25 divide a score, so that words that appear close together score higher. It is the
// Euclidean norm of the distances between successive operands of m, rounded down, and at least 1.
func (c candidate) spread(m *match) float64 {
	if c.def.NoOffsets || len(m.operands) < 2 {
		return 1
	}
	lists := c.positions(m)
	squares := 0.0
	for i := 1; i < len(lists); i++ {
		width, _ := narrowest([][]int{lists[i-1], lists[i]}, false, c.meter)
		squares += float64(width * width)
	}
	return max(1, math.Floor(math.Sqrt(squares)))
}
