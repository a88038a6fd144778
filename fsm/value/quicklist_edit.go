package value

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Push adds an element at the front or at the back.
func (q *Quicklist) Push(m *Memory, v []byte, front bool, limits ListLimits) {
	n := q.Nodes()
	end := n - 1
	at := 0
	newNode := n
	if front {
		end = 0
		newNode = 0
	}
	if n == 0 || !limits.accepts(q.root.at(end), len(v)) {
		q.releaseCapacity(m, end)
		q.addElement(m, newNode, v, limits)
		return
	}
	if !front {
		at = q.root.at(end).elements
	}
	q.insertInNode(m, end, at, v)
}

// releaseCapacity releases the unused capacity of node k, which is full. It does nothing if there is no such node.
func (q *Quicklist) releaseCapacity(m *Memory, k int) {
	if k < 0 || k >= q.Nodes() {
		return
	}
	if p := q.root.at(k); cap(p.bytes)-len(p.bytes) > len(p.bytes)/16 && m.Private(p.born) {
		q.writableRoot(m).writableNode(m, k, 0).bytes = bigcopy.Clone(p.bytes)
	}
}

// Insert inserts an element before or after element i.
func (q *Quicklist) Insert(m *Memory, i int, after bool, v []byte, limits ListLimits) {
	k, at := q.root.find(i)
	p := q.root.at(k)
	neighbor, newNode := k-1, k // the neighbour on the side of the new element, and the index of a new node there
	atEdge := at == 0
	if after {
		at++
		neighbor = k + 1
		newNode = k + 1
		atEdge = at == p.elements
	}
	switch {
	case limits.accepts(p, len(v)):
		q.insertInNode(m, k, at, v)
	case !atEdge:
		q.insertSplitting(m, k, at, after, v, limits)
	case neighbor < 0 || neighbor == q.Nodes() || !limits.accepts(q.root.at(neighbor), len(v)):
		q.addElement(m, newNode, v, limits)
	case after:
		q.insertInNode(m, neighbor, 0, v)
	default:
		q.insertInNode(m, neighbor, q.root.at(neighbor).elements, v)
	}
}

// insertSplitting inserts v at position pos, between two elements of the full node k. It splits the node there, adds v to the right part if
// after is true and to the left part otherwise, and merges nodes that have become small. A plain element gets its own node between the
// parts instead, and nothing is merged.
func (q *Quicklist) insertSplitting(m *Memory, k, pos int, after bool, v []byte, limits ListLimits) {
	q.splitNode(m, k, pos)
	if limits.isPlain(len(v)) {
		q.addElement(m, k+1, v, limits)
		return
	}
	if after {
		q.insertInNode(m, k+1, 0, v)
		q.mergeAround(m, k, limits)
	} else {
		q.insertInNode(m, k, pos, v)
		q.mergeAround(m, k+1, limits)
	}
}

// splitNode splits node k before the element at position pos, which must not be 0.
func (q *Quicklist) splitNode(m *Memory, k, pos int) {
	p := q.root.at(k)
	lp := p.pack()
	n := p.elements
	offset := lp.OffsetOf(pos)
	right := listpack.Close(append(listpack.New(nil).Open(), lp[offset:lp.End()]...), n-pos)
	q.spliceNode(m, k, edit{offset, lp.End(), pos - n})
	q.addNode(m, k+1, listChild{elements: n - pos, bytes: right})
}

// mergeAround tries these merges, each if the limits allow it: the two nodes before node k, the two nodes after it, and node k with each of
// its neighbours. Redis merges in the same order.
func (q *Quicklist) mergeAround(m *Memory, k int, limits ListLimits) {
	mergedBefore := q.mergeNext(m, k-2, limits)
	if mergedBefore {
		k--
	}
	q.mergeNext(m, k+1, limits)
	mergedWithPrevious := q.mergeNext(m, k-1, limits)
	if mergedWithPrevious {
		k--
	}
	q.mergeNext(m, k, limits)
}

// mergeNext merges node k with the next one if both exist and the limits allow it, and reports whether it did.
func (q *Quicklist) mergeNext(m *Memory, k int, limits ListLimits) bool {
	if k < 0 || k+1 >= q.Nodes() {
		return false
	}
	right := *q.root.at(k + 1)
	if !limits.allowMerge(q.root.at(k), &right) {
		return false
	}
	end := q.root.at(k).pack().End()
	q.editNode(m, k, edit{end, end, right.elements}, func(lp listpack.Listpack) listpack.Listpack { return lp.JoinInPlace(right.pack()) })
	q.removeNode(m, k+1)
	return true
}

// Set replaces element i with v.
func (q *Quicklist) Set(m *Memory, i int, v []byte, limits ListLimits) {
	k, at := q.root.find(i)
	p := q.root.at(k)
	plain := limits.isPlain(len(v)) || len(p.bytes)+len(v) > maxNode
	switch {
	case p.plain && plain:
		q.removeNode(m, k)
		q.addElement(m, k, v, limits)
	case plain || p.plain:
		q.Insert(m, i, true, v, limits)
		k, at = q.root.find(i)
		q.deleteFromNode(m, k, at, 1)
		if limits.Listpack && at > 0 {
			q.mergeAround(m, k+1, limits)
		}
	default:
		where := p.pack().OffsetOf(at)
		q.spliceNode(m, k, edit{where, p.pack().Skip(where), 0}, v)
	}
}

// Delete removes n elements, which must exist, beginning with element i.
func (q *Quicklist) Delete(m *Memory, i, n int) {
	for n > 0 {
		k, at := q.root.find(i)
		inNode := min(n, q.root.at(k).elements-at)
		q.deleteFromNode(m, k, at, inNode)
		n -= inNode
	}
}

// Remove removes up to limit elements equal to v and returns how many it removed. It begins at the back if backwards is true.
func (q *Quicklist) Remove(m *Memory, v []byte, limit int, backwards bool) (removed int) {
	k, step := 0, 1
	if backwards {
		k = q.Nodes() - 1
		step = -1
	}
	for removed < limit && k >= 0 && k < q.Nodes() {
		gone := q.root.at(k).find(v, limit-removed, backwards)
		removed += len(gone)
		switch {
		case len(gone) == 0:
		case len(gone) == q.root.at(k).elements:
			q.removeNode(m, k)
			if !backwards {
				continue // continue with the next node, which now has index k
			}
		default:
			e := edit{gone[0].Offset, gone[len(gone)-1].End, -len(gone)}
			q.editNode(m, k, e, func(lp listpack.Listpack) listpack.Listpack { return lp.RemoveInPlace(gone) })
		}
		k += step
	}
	return removed
}

// find returns up to limit elements of a node that equal v, in their order: the first ones, or the last ones if
// backwards is true.
func (p *listChild) find(v []byte, limit int, backwards bool) (found []listpack.Element) {
	same := Matcher(v)
	p.each(0, backwards, func(e listpack.Element) bool {
		if same(e.Value) {
			found = append(found, e)
		}
		return len(found) < limit
	})
	if backwards {
		slices.Reverse(found)
	}
	return found
}

// each calls visit for the elements of a node until visit returns false, and reports whether it never did. It omits the first skip
// elements, or the last skip elements if backwards is true.
func (p *listChild) each(skip int, backwards bool, visit func(e listpack.Element) bool) bool {
	if p.plain {
		return skip > 0 || visit(listpack.Element{Value: Text(p.bytes)})
	}
	lp := p.pack()
	next := listpack.Listpack.Next
	e, ok := lp.Index(skip)
	if backwards {
		next = listpack.Listpack.Prev
		e, ok = lp.Index(-1 - skip)
	}
	for ; ok; e, ok = next(lp, e) {
		if !visit(e) {
			return false
		}
	}
	return true
}

// Each calls visit for the elements starting at element i, until visit returns false. It moves towards the front if backwards is true.
func (q *Quicklist) Each(i int, backwards bool, visit func(v Value) bool) {
	if i < 0 || i >= q.Len() {
		return
	}
	k, skip := q.root.find(i)
	step := 1
	if backwards {
		step = -1
		skip = q.root.at(k).elements - 1 - skip
	}
	for ; k >= 0 && k < q.Nodes(); k += step {
		if !q.root.at(k).each(skip, backwards, func(e listpack.Element) bool { return visit(e.Value) }) {
			return
		}
		skip = 0
	}
}
