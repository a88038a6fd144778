package snapshot

import "fmt"

// ListNode is a node of a list of type TypeListQuicklist2.
type ListNode struct {
	// Plain is set if Bytes is a single element. Otherwise Bytes is a listpack, which is valid according to ValidateListpack.
	Plain bool
	// Bytes belongs to the visitor, which may keep it.
	Bytes []byte
	// Elements is the number of elements. It is at least 1.
	Elements int
	// Whole is set if the node is an entire list that has the listpack encoding; see Writer.WideLength.
	Whole bool
}

// The kinds of nodes, with their numbers in the file.
const (
	listNodePlain  = 1
	listNodePacked = 2
)

// ListNode writes a node of a list of type TypeListQuicklist2. b is a single element if plain is set, and a listpack otherwise. The caller
// must first write the number of nodes with Length.
func (w *Writer) ListNode(plain bool, b []byte) {
	switch {
	case w.version < Version && plain:
		z := newZiplist(w.ziplist)
		_ = z.add(Element{Text: b})
		w.writeZiplist(&z)
	case w.version < Version:
		w.Listpack(b)
	case plain:
		w.Length(listNodePlain)
		w.String(b)
	default:
		w.Length(listNodePacked)
		w.String(b)
	}
}

// ListNodes reads the value of a list of type TypeListQuicklist2 and calls visit for its nodes, except for empty
// ones. If visit returns an error, reading stops, and the Reader keeps returning that error, wrapped. For an empty
// list visit is not called. An error may follow valid nodes.
func (r *Reader) ListNodes(visit func(n ListNode) error) error {
	nodes, wide, err := r.wideLength()
	if err != nil {
		return err
	}
	for range nodes {
		kind, err := r.Length()
		if err != nil {
			return err
		}
		if kind != listNodePlain && kind != listNodePacked {
			return r.corrupt("a list's node of kind %d", kind)
		}
		n := ListNode{Plain: kind == listNodePlain, Elements: 1, Whole: wide && nodes == 1 && kind == listNodePacked}
		n.Bytes, _, err = r.AppendString(nil)
		if err != nil {
			return err
		}
		if !n.Plain {
			n.Elements, err = ValidateListpack(n.Bytes)
			if err != nil {
				return r.badValue(err)
			}
		}
		if n.Elements == 0 {
			continue
		}
		if err := visit(n); err != nil {
			return r.badValue(err)
		}
	}
	return nil
}

// List reads the value of a list of one of the older types and calls visit for its elements, in order. Otherwise it behaves like ListNodes,
// but an element is valid only until visit returns.
func (r *Reader) List(t Type, visit func(element []byte) error) error {
	pieces := uint64(1)
	var err error
	if t == TypeList || t == TypeListQuicklist {
		pieces, err = r.Length()
	}
	if err != nil {
		return err
	}
	var digits [maxDigits]byte
	for range pieces {
		b, _, err := r.scratch(&r.value)
		if err != nil {
			return err
		}
		switch t {
		case TypeList:
			err = visit(b)
		case TypeListZiplist, TypeListQuicklist:
			err = walkZiplist(b, func(e Element) error { return visit(e.view(&digits)) })
		default:
			err = fmt.Errorf("%w: a %s where a list is wanted", ErrFormat, t)
		}
		if err != nil {
			return r.badValue(err)
		}
	}
	return nil
}
