package value

import "github.com/redraftdb/redraft/fsm/value/listpack"

// maxListpackSet is the maximum length of a set in a listpack, whatever the limits are. The header of a listpack cannot count more.
const maxListpackSet = 1<<16 - 2

// SetLimits say up to which size a set is a listpack. All nodes of the cluster have the same limits.
type SetLimits struct {
	Entries int // set-max-listpack-entries
	Value   int // set-max-listpack-value, in bytes
	// Listpack selects the rules of Redis 8.6. Without it no set becomes a listpack, but a listpack remains a listpack while it
	// is within the limits.
	Listpack bool
}

// allow reports whether a listpack may have the given number of members, including one of size bytes.
func (l SetLimits) allow(members, size int) bool {
	return members <= min(l.Entries, maxListpackSet) && size <= l.Value
}

// ListpackSet returns the set whose members are in a well-formed listpack, each once.
func ListpackSet(m *Memory, pack listpack.Listpack, limit int) Set {
	return Set{m: m, pack: pack, limit: limit}
}

// UseLimits sets the listpack limits for the changes that follow. Until it is called, the limits are zero.
func (s *Set) UseLimits(limits SetLimits) { s.packLimits = limits }

// IsListpack reports whether the set has the encoding listpack.
func (s *Set) IsListpack() bool { return s.pack != nil }

// Reserve converts the set to a form that suits the members that are about to be added, assuming that they are all distinct. members must
// not be empty. Reserve reports whether it converted the set. It does nothing without SetLimits.Listpack.
func (s *Set) Reserve(members [][]byte) (converted bool) {
	if !s.packLimits.Listpack || s.dict != nil {
		return false
	}
	asIntset := len(members) <= s.limit
	asListpack := s.packLimits.allow(len(members), 0)
	empty := s.Len() == 0
	if empty && asIntset {
		_, asIntset = Text(members[0]).ParseInt()
	}
	switch {
	case s.ints != nil && asIntset, s.pack != nil && asListpack:
		return false
	case empty && asListpack:
		s.beginListpack()
	default:
		s.convertToLarge()
	}
	return true
}

// ReserveSubset chooses the form of an empty set that is about to receive members of source. It does nothing without SetLimits.Listpack.
func (s *Set) ReserveSubset(source *Set) {
	if s.packLimits.Listpack && source.ints == nil {
		s.beginListpack()
	}
}

// Rebuilt returns a new set with the same members, which may have a smaller form. The receiver must be unchanged since it was stored.
func (s *Set) Rebuilt() Set {
	rebuilt := NewSet(s.m, s.limit)
	rebuilt.UseLimits(s.packLimits)
	rebuilt.ReserveSubset(s)
	s.Each(func(v Value) bool { return rebuilt.addNew(v) })
	return rebuilt
}

// Compact converts the set to an Intset, if its members and the limit allow that. The set must never have been stored at a key.
func (s *Set) Compact() {
	if s.ints != nil || s.Len() > min(s.limit, maxIntset) {
		return
	}
	var numbers []int64
	s.Each(func(v Value) bool {
		n, ok := v.ParseInt()
		if ok {
			numbers = append(numbers, n)
		}
		return ok
	})
	if len(numbers) < s.Len() {
		return
	}
	if s.dict != nil {
		s.dict.Free(s.m)
	}
	s.setInts(intsetOf(s.m.nextScratch(nil, 0), numbers))
}

// convertIntset converts an Intset to a form that takes any member.
func (s *Set) convertIntset() {
	n := s.ints.Len()
	longest := 0
	if n > 0 {
		longest = max(s.Nth(0).Len(), s.Nth(n-1).Len())
	}
	if !s.packLimits.Listpack || !s.packLimits.allow(n+1, longest) {
		s.convertToLarge()
		return
	}
	b := listpack.New(s.m.nextScratch(s.ints, len(s.ints))).Open()
	for i := range n {
		b = listpack.AppendInt(b, s.ints.At(i))
	}
	s.setPack(listpack.Close(b, n))
}

// beginListpack makes the set an empty listpack.
func (s *Set) beginListpack() { s.setPack(listpack.New(s.m.nextScratch(nil, 0))) }

// setPack replaces the contents of the set with pack, which must have been built in Memory.nextScratch.
func (s *Set) setPack(pack listpack.Listpack) {
	s.m.setScratch(pack)
	s.ints = nil
	s.pack = pack
}

func (s *Set) findPacked(v Value) (listpack.Element, bool) {
	var digits [20]byte
	return s.pack.Find(v.Bytes(digits[:]), 0)
}

func (s *Set) appendPacked(member []byte) {
	if !s.m.isLastScratch(s.pack) {
		s.setPack(s.pack.Append(s.m.nextScratch(s.pack, len(s.pack)+len(member)), member))
		return
	}
	s.pack = s.pack.Append(s.pack, member)
	s.m.updateScratch(s.pack)
}

func (s *Set) removePacked(v Value) bool {
	e, ok := s.findPacked(v)
	if ok {
		s.setPack(s.pack.Delete(s.m.nextScratch(s.pack, len(s.pack)), e.Offset, 1))
	}
	return ok
}
