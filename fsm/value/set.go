package value

import "github.com/redraftdb/redraft/fsm/value/listpack"

// maxIntset is the maximum length of an intset, whatever the configured limit is.
const maxIntset = 1 << 30

// Set is a set in any form, for command handlers. The small forms are an Intset, and a listpack with the members in the order in which
// they were added. The large form is a Dict whose fields have no values.
//
// When a member that is not an integer is added to an Intset, the set becomes a listpack if SetLimits allow that. In all other cases, a
// small set that exceeds its limits becomes large. Removing members never changes the form.
//
// As with Hash, the caller must store Small or Large after a change.
type Set struct {
	m          *Memory
	limit      int // set-max-intset-entries: the maximum length of an intset
	packLimits SetLimits

	// Exactly one of these is not nil:

	ints Intset
	pack listpack.Listpack
	dict *Dict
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

// Small returns the bytes of a small set, or nil if the set is large.
func (s *Set) Small() []byte {
	if s.pack != nil {
		return s.pack
	}
	return s.ints
}

// Large returns the structure of a large set, or nil if the set is small.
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
	if s.pack != nil {
		return s.pack.Count()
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
	if s.pack != nil {
		_, ok := s.findPacked(v)
		return ok
	}
	n, ok := v.ParseInt()
	if ok {
		_, ok = s.ints.Find(n)
	}
	return ok
}

// Each calls visit for the members until it returns false. They come in the order of the Intset, the listpack or the Dict.
func (s *Set) Each(visit func(v Value) bool) {
	if s.dict != nil {
		s.dict.Each(s.m.Arena, func(member, _ []byte) bool { return visit(Text(member)) })
		return
	}
	if s.pack != nil {
		for e, ok := s.pack.First(); ok && visit(e.Value); {
			e, ok = s.pack.Next(e)
		}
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
	if s.pack != nil {
		e, _ := s.pack.Index(n)
		return e.Value
	}
	return Number(s.ints.At(n))
}

// Scan calls visit for about count members, beginning at a cursor, and returns the next cursor. Cursor 0 starts an
// iteration, and a result of 0 ends it. A small set is always visited completely, whatever the cursor is.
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

// Add adds a member and reports whether it is new. It copies v, which may alias the bytes that this Set was created from.
func (s *Set) Add(v Value) (added bool) {
	if s.ints == nil && s.Has(v) {
		return false // this avoids a clone that the caller would have to store
	}
	return s.addNew(v)
}

// addNew is like Add, but does not search a listpack for v. If the set is a listpack, it must not contain v.
func (s *Set) addNew(v Value) (added bool) {
	if s.ints != nil {
		if n, ok := v.ParseInt(); ok {
			return s.addInt(n)
		}
		s.convertIntset()
	}
	var digits [20]byte
	member := v.Bytes(digits[:])
	if s.pack != nil {
		if s.packLimits.allow(s.Len()+1, len(member)) && s.pack.Fits(listpack.Room(member)) {
			s.appendPacked(member)
			return true
		}
		s.convertToLarge()
	}
	s.dict = s.dict.Writable(s.m)
	return s.dict.Set(s.m, member, nil)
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
			return false // this avoids a clone that the caller would have to store
		}
		var digits [20]byte
		s.dict = s.dict.Writable(s.m)
		return s.dict.Delete(s.m, v.Bytes(digits[:]))
	}
	if s.pack != nil {
		return s.removePacked(v)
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

// setInts replaces the contents of the set with ints, which must have been built in Memory.nextScratch.
func (s *Set) setInts(ints Intset) {
	s.m.setScratch(ints)
	s.ints = ints
	s.pack = nil
	s.dict = nil
}

// convertToLarge converts a small set to the large form.
func (s *Set) convertToLarge() {
	d := NewDict(s.m)
	var digits [20]byte
	s.Each(func(v Value) bool {
		d.Set(s.m, v.Bytes(digits[:]), nil)
		return true
	})
	s.ints = nil
	s.pack = nil
	s.dict = d
}
