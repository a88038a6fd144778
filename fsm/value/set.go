package value

import (
	"fmt"

	"github.com/redraftdb/redraft/snapshot"
)

// maxIntset is the maximum length of an intset, whatever the configured limit is.
const maxIntset = 1 << 30

// SetLimits say up to which size a set is a listpack. All nodes of the cluster have the same.
type SetLimits struct {
	Entries int // set-max-listpack-entries
	Value   int // set-max-listpack-value, in bytes
}

// Set is a set in either form, for command handlers. The small form is an Intset; the large form is a Dict whose
// fields have no values. Add converts a set to the large form when it exceeds the limit or gets a member that is
// not an integer. It never becomes small again.
//
// As with Hash, the caller must store Small or Large after a change.
type Set struct {
	m     *Memory
	limit int    // set-max-intset-entries: the maximum length of an intset
	ints  Intset // nil in the large form
	dict  *Dict
}

// NewSet returns an empty small set.
func NewSet(m *Memory, limit int) Set {
	s := Set{m: m, limit: limit}
	s.setInts(NewIntset(m.nextScratch(nil, 0)))
	return s
}

// SmallSet returns the set whose members are in a well-formed Intset.
func SmallSet(m *Memory, ints Intset, limit int) Set { return Set{m: m, ints: ints, limit: limit} }

// LargeSet returns the set whose members are the fields of a Dict.
func LargeSet(m *Memory, d *Dict, limit int) Set { return Set{m: m, dict: d, limit: limit} }

// Small returns the bytes of a small set; nil when the set is large.
func (s *Set) Small() []byte { return s.ints }

// Large returns the structure of a large set; nil when the set is small.
func (s *Set) Large() Large {
	if s.dict == nil {
		return nil // not s.dict: a nil *Dict in an interface is not nil
	}
	return s.dict
}

// Len returns the number of members.
func (s *Set) Len() int {
	if s.dict != nil {
		return s.dict.Len()
	}
	return s.ints.Len()
}

// Has reports whether v is a member.
func (s *Set) Has(v Value) bool {
	if s.dict != nil {
		var digits [20]byte
		_, ok := s.dict.Get(s.m, v.Bytes(digits[:]))
		return ok
	}
	n, ok := v.ParseInt()
	if ok {
		_, ok = s.ints.Find(n)
	}
	return ok
}

// Each calls visit for the members until it returns false. Members of a small set come in increasing order, those
// of a large one in the order of the Dict.
func (s *Set) Each(visit func(v Value) bool) {
	if s.dict != nil {
		s.dict.Each(s.m.Arena, func(member, _ []byte) bool { return visit(Text(member)) })
		return
	}
	for i := range s.ints.Len() {
		if !visit(Number(s.ints.At(i))) {
			return
		}
	}
}

// Nth returns the member at a position in the order of Each, 0 ≤ n < Len().
func (s *Set) Nth(n int) Value {
	if s.dict != nil {
		member, _ := s.dict.Nth(s.m, n)
		return Text(member)
	}
	return Number(s.ints.At(n))
}

// Scan calls visit for about count members, beginning at a cursor, and returns the next cursor. Cursor 0 is the
// beginning, and as a result the end. A small set is always visited completely, whatever the cursor is.
func (s *Set) Scan(cursor uint32, count int, visit func(v Value)) (next uint32) {
	if s.dict != nil {
		return s.dict.Scan(s.m, cursor, count, func(member, _ []byte) { visit(Text(member)) })
	}
	s.Each(func(v Value) bool {
		visit(v)
		return true
	})
	return 0
}

// Add adds a member and reports whether it is new. It copies the bytes, which may be a view of the set as it was
// before its first change.
func (s *Set) Add(v Value) (added bool) {
	if s.dict == nil {
		n, ok := v.ParseInt()
		if ok {
			return s.addInt(n)
		}
		s.convertToLarge()
	}
	if s.Has(v) {
		return false // without a clone that the caller would have to store
	}
	var digits [20]byte
	s.dict = s.dict.Writable(s.m)
	return s.dict.Set(s.m, v.Bytes(digits[:]), nil)
}

func (s *Set) addInt(n int64) bool {
	i, found := s.ints.Find(n)
	if found {
		return false
	}
	s.setInts(s.ints.Insert(s.m.nextScratch(s.ints, len(s.ints)+8), i, n))
	if s.ints.Len() > min(s.limit, maxIntset) {
		s.convertToLarge()
	}
	return true
}

// Remove removes a member and reports whether it existed. The caller deletes the key when no member is left.
func (s *Set) Remove(v Value) bool {
	if s.dict != nil {
		if !s.Has(v) {
			return false // without a clone that the caller would have to store
		}
		var digits [20]byte
		s.dict = s.dict.Writable(s.m)
		return s.dict.Delete(s.m, v.Bytes(digits[:]))
	}
	n, ok := v.ParseInt()
	if !ok {
		return false
	}
	i, ok := s.ints.Find(n)
	if ok {
		s.setInts(s.ints.Delete(s.m.nextScratch(s.ints, len(s.ints)), i))
	}
	return ok
}

// setInts makes an Intset that was built in Memory.nextScratch the contents of the set.
func (s *Set) setInts(ints Intset) {
	s.m.setScratch(ints)
	s.ints = ints
}

// convertToLarge converts a small set to the large form.
func (s *Set) convertToLarge() {
	d := NewDict(s.m)
	var digits [20]byte
	s.Each(func(v Value) bool {
		d.Set(s.m, v.Bytes(digits[:]), nil)
		return true
	})
	s.dict, s.ints = d, nil
}

// EncodeSet writes the fields as the value of a key of type snapshot.TypeSet: the number of members, then these in
// order. It may be called on a view, with the view's cells.
func (d *Dict) EncodeSet(w *snapshot.Writer, cells Cells) {
	w.Length(uint64(d.Len()))
	d.Each(cells, func(member, _ []byte) bool {
		w.String(member)
		return true
	})
}

// DecodeSet reads the value of a key of one of the set types. The type determines the form: snapshot.TypeSetIntset
// gives an Intset, which is valid until the reader is used again, and the others a Dict, whatever the members are.
// Errors are the reader's, ErrEmpty, or snapshot.ErrFormat for a duplicate member.
func DecodeSet(r *snapshot.Reader, t snapshot.Type, m *Memory, limit int) (Set, error) {
	if t == snapshot.TypeSetIntset {
		ints, err := r.Intset()
		return SmallSet(m, ints, limit), err
	}
	d := NewDict(m)
	read := r.Set
	if t == snapshot.TypeSetListpack {
		read = r.ListpackSet
	}
	err := read(func(member []byte) error {
		if !d.Set(m, member, nil) {
			return fmt.Errorf("%w: a set with a duplicate member", snapshot.ErrFormat)
		}
		return nil
	})
	if err == nil && d.Len() == 0 {
		err = ErrEmpty
	}
	if err != nil {
		d.Free(m)
	}
	return LargeSet(m, d, limit), err
}
