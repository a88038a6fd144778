package value

import (
	"github.com/redraftdb/redraft/fsm/value/listpack"
)

// The changes of a Quicklist that a savepoint journals. Undo.At is the index of the node. The division into nodes is part of a snapshot, so
// an undo restores nodes, and not just elements.
type (
	addedNode   Quicklist
	removedNode Quicklist
	splicedNode Quicklist
)

// Undo implements Undoer.
func (q *addedNode) Undo(m *Memory, u *Undo) { (*Quicklist)(q).removeNode(m, u.At) }

// removing journals the removal of node k. Undo.N is its number of elements, or 0 if it is plain, and Undo.A is its epoch.
func (q *Quicklist) removing(m *Memory, k int) {
	p := q.root.at(k)
	u := Undo{Target: (*removedNode)(q), At: k, N: uint64(p.elements), A: p.born, Bytes: p.bytes}
	if p.plain {
		u.N = 0
	}
	m.Hold(len(p.bytes))
	m.Journal(u)
}

// Undo implements Undoer.
func (r *removedNode) Undo(m *Memory, u *Undo) {
	q := (*Quicklist)(r)
	q.addNode(m, u.At, listChild{elements: max(1, int(u.N)), bytes: u.Bytes, plain: u.N == 0})
	q.writableRoot(m).writableNode(m, u.At, 0).born = u.A // a view may still see the bytes
}

// An edit describes a change of a node: it may replace the bytes in [from, to) with any others, and changes the number of elements by
// delta.
type edit struct{ from, to, delta int }

// editing journals an edit of node k, whose listpack is lp. Undo.A is where the edit begins, Undo.B is how many bytes follow it, and
// Undo.N is its delta.
func (q *Quicklist) editing(m *Memory, k int, lp listpack.Listpack, e edit) {
	m.Journal(Undo{Target: (*splicedNode)(q), At: k, N: uint64(e.delta), A: uint32(e.from), B: uint32(len(lp) - e.to),
		Bytes: m.Save(lp[e.from:e.to])})
}

// Undo implements Undoer.
func (s *splicedNode) Undo(m *Memory, u *Undo) {
	q := (*Quicklist)(s)
	lp := q.root.at(u.At).pack()
	e := edit{from: int(u.A), to: len(lp) - int(u.B), delta: -int(u.N)}
	q.editNode(m, u.At, e, func(lp listpack.Listpack) listpack.Listpack { return lp.ReplaceInPlace(e.from, e.to, e.delta, u.Bytes) })
}
