package index

import (
	"math"
	"math/bits"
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

// fieldGap is the number of words that a phrase or a slop counts between two fields. Scores count none, as in Redis. Nor does a query that
// ties each word to one field: if those fields differ, it asks for a match across them.
const fieldGap = 100

// searchesSeveralFields reports whether one of the words below n may be in more than one field.
func (v *view) searchesSeveralFields(n *query.Node) bool {
	v.meter.Spend(1)
	return len(n.Fields) > 1 || slices.ContainsFunc(n.Children, v.searchesSeveralFields)
}

// appendPositions appends the positions of the words through which the document matches m. The positions of each TEXT field continue from
// the previous field, after a gap.
func (c candidate) appendPositions(dst []int, m *match, gap int) []int {
	if !c.matches(m) {
		return dst
	}
	c.eachOperand(m, func(operand *match) { dst = c.appendPositions(dst, operand, gap) })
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
		if cell.span > 0 {
			base += int(cell.span) + gap
		}
	}
	return dst
}

// positions returns the sorted positions for each operand of m that has any.
func (c candidate) positions(m *match, gap int) (lists [][]int) {
	used := c.memory.Used
	c.eachOperand(m, func(operand *match) {
		if list := c.appendPositions(nil, operand, gap); len(list) > 0 {
			c.meter.SpendSorting(len(list), 0)
			slices.Sort(list)
			lists = append(lists, list)
		}
	})
	c.memory.Used = used // release the memory now: the caller drops the lists before it allocates more
	return lists
}

// isClose reports whether the words that match the operands of the intersection m are as close together as m.Proximity requires.
func (c candidate) isClose(m *match, gap int) bool {
	lists := c.positions(m, gap)
	if len(lists) < 2 {
		return true
	}
	measure := narrowest
	if c.takesShortcuts && len(lists) > fewLists {
		measure = narrowestOfMany
	}
	width, ok := measure(lists, m.Proximity.InOrder, c.meter)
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

// fewLists is the number of lists up to which narrowest is about as fast as narrowestOfMany.
const fewLists = 16

// narrowestOfMany is like narrowest, but does not look at all lists in each round. No list may be empty.
func narrowestOfMany(lists [][]int, inOrder bool, meter *call.Meter) (width int, ok bool) {
	if inOrder {
		return narrowestInOrder(lists, meter)
	}
	// The lists form a heap, ordered by their first elements.
	meter.Spend(int64(len(lists)))
	highest := 0
	for i := len(lists) - 1; i >= 0; i-- {
		highest = max(highest, lists[i][0])
		siftDown(lists, i)
	}
	for width = math.MaxInt; ; {
		meter.Spend(int64(bits.Len(uint(len(lists)))))
		width = min(width, highest-lists[0][0])
		lists[0] = lists[0][1:]
		if len(lists[0]) == 0 {
			return width, true
		}
		highest = max(highest, lists[0][0])
		siftDown(lists, 0)
	}
}

// siftDown moves the list at index i down a heap until no child begins with a lower position.
func siftDown(lists [][]int, i int) {
	for child := 2*i + 1; child < len(lists); child = 2*i + 1 {
		if child+1 < len(lists) && lists[child+1][0] < lists[child][0] {
			child++
		}
		if lists[i][0] <= lists[child][0] {
			return
		}
		lists[i], lists[child] = lists[child], lists[i]
		i = child
	}
}

// narrowestInOrder tries each position of the first list, and advances each other list beyond the one before it. After the first round, the
// lists begin in ascending order. So a round can stop at the first list that does not have to advance.
func narrowestInOrder(lists [][]int, meter *call.Meter) (width int, ok bool) {
	for width = math.MaxInt; len(lists[0]) > 0; lists[0] = lists[0][1:] {
		for i := 1; i < len(lists); i++ {
			meter.Spend(1)
			previous := lists[i-1][0]
			if ok && lists[i][0] > previous {
				break
			}
			for len(lists[i]) > 0 && lists[i][0] <= previous {
				lists[i] = lists[i][1:]
			}
			if len(lists[i]) == 0 {
				return width, ok
			}
		}
		width = min(width, lists[len(lists)-1][0]-lists[0][0])
		ok = true
	}
	return width, ok
}

// spread returns the number by which TFIDF and BM25 divide a score, so that words that appear close together score higher. It is the
// Euclidean norm of the distances between successive operands of m, rounded down, and at least 1.
func (c candidate) spread(m *match) float64 {
	if c.def.NoOffsets || len(m.operands) < 2 {
		return 1
	}
	lists := c.positions(m, 0)
	squares := 0.0
	for i := 1; i < len(lists); i++ {
		width, _ := narrowest([][]int{lists[i-1], lists[i]}, false, c.meter)
		squares += float64(width * width)
	}
	return max(1, math.Floor(math.Sqrt(squares)))
}
