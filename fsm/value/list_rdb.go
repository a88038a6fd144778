package value

import (
	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/snapshot"
)

// EncodeSmallList writes a small list as the value of a key of type snapshot.TypeListQuicklist2.
func EncodeSmallList(w *snapshot.Writer, pack listpack.Listpack) {
	w.Length(1)
	w.ListNode(false, pack)
}

// Encode writes the list as the value of a key of type snapshot.TypeListQuicklist2. It may be called on a view.
func (q *Quicklist) Encode(w *snapshot.Writer) {
	w.Length(uint64(q.Nodes()))
	for k := range q.Nodes() {
		p := q.root.at(k)
		w.ListNode(p.plain, p.bytes)
	}
}

// DecodeList reads the value of a key of one of the list types. For snapshot.TypeListQuicklist2 it keeps the encoding and the division into
// nodes; for the older types it adds the elements one by one. Errors are the reader's, or ErrEmpty.
func DecodeList(r *snapshot.Reader, t snapshot.Type, m *Memory, limits ListLimits) (List, error) {
	q := NewQuicklist(m)
	var err error
	isListpack := false
	if t == snapshot.TypeListQuicklist2 {
		err = r.ListNodes(func(n snapshot.ListNode) error {
			isListpack = n.Whole
			q.addNode(m, q.Nodes(), listChild{elements: n.Elements, plain: n.Plain, bytes: n.Bytes})
			return nil
		})
	} else {
		err = r.List(t, func(element []byte) error {
			q.Push(m, element, false, limits)
			return nil
		})
	}
	if err == nil && q.Nodes() == 0 {
		err = ErrEmpty
	}
	if isListpack {
		return ListpackList(m, q.root.at(0).pack(), limits), err
	}
	l := LargeList(m, q, limits)
	l.convertIfSmall()
	return l, err
}

// DecodeForeignList is like DecodeList, but for a DUMP payload, or a file from another server. The list gets the encoding that Redis gives
// it.
func DecodeForeignList(r *snapshot.Reader, t snapshot.Type, m *Memory, limits ListLimits) (List, error) {
	l, err := DecodeList(r, t, m, limits)
	if l.isListpack {
		l.convertToQuicklist()
	}
	if t != snapshot.TypeListZiplist {
		l.Compact()
	}
	return l, err
}
