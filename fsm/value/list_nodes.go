package value

import "github.com/redraftdb/redraft/snapshot"

// Node returns node k, 0 ≤ k < Nodes(). Its bytes are valid until the list changes. It may be called on a view.
func (q *Quicklist) Node(k int) snapshot.ListNode {
	p := q.root.at(k)
	return snapshot.ListNode{Plain: p.plain, Elements: p.elements, Bytes: p.bytes}
}

// AppendNode adds a well-formed, non-empty node at the back. Its bytes belong to the list from then on.
func (l *List) AppendNode(n snapshot.ListNode) {
	q := l.writableQuicklist()
	q.addNode(l.m, q.Nodes(), listChild{elements: n.Elements, plain: n.Plain, bytes: n.Bytes})
	l.convertIfSmall()
}
