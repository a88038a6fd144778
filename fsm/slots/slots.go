// Package slots implements sets of hash slots.
package slots

import (
	"fmt"
	"iter"
	"math/bits"
	"strconv"
	"strings"
)

// Count is the number of hash slots, as in Redis Cluster.
const Count = 16384

// A Set is a set of slots. The zero value is the empty set. Sets can be copied, and compared with ==.
//
// As text, a set is its ranges in ascending order, separated by commas: "0-5460,6000". The empty set is the empty string.
type Set [Count / 64]uint64

// Range returns the slots from firstSlot to lastSlot, inclusive.
func Range(firstSlot, lastSlot int) (s Set) {
	for slot := firstSlot; slot <= lastSlot; slot++ {
		s.Add(slot)
	}
	return s
}

// All returns the set of all slots.
func All() (s Set) {
	for i := range s {
		s[i] = ^uint64(0)
	}
	return s
}

// Add adds a slot, which must be from 0 to Count-1.
func (s *Set) Add(slot int) { s[slot/64] |= 1 << (slot % 64) }

// Has reports whether the set has a slot, which must be from 0 to Count-1.
func (s *Set) Has(slot int) bool { return s[slot/64]&(1<<(slot%64)) != 0 }

// Len returns the number of slots.
func (s Set) Len() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// IsEmpty reports whether the set has no slot.
func (s Set) IsEmpty() bool { return s == Set{} }

// Union returns the slots that are in s or in other.
func (s Set) Union(other Set) Set {
	for i := range s {
		s[i] |= other[i]
	}
	return s
}

// Intersect returns the slots that are both in s and in other.
func (s Set) Intersect(other Set) Set {
	for i := range s {
		s[i] &= other[i]
	}
	return s
}

// Minus returns the slots that are in s and not in other.
func (s Set) Minus(other Set) Set {
	for i := range s {
		s[i] &^= other[i]
	}
	return s
}

// Next returns the lowest slot of the set that is at least minSlot. ok is false if there is none.
func (s *Set) Next(minSlot int) (slot int, ok bool) {
	for ; minSlot < Count; minSlot = (minSlot/64 + 1) * 64 {
		if word := s[minSlot/64] >> (minSlot % 64); word != 0 {
			return minSlot + bits.TrailingZeros64(word), true
		}
	}
	return 0, false
}

// Slots returns the slots in ascending order.
func (s Set) Slots() iter.Seq[int] {
	return func(yield func(int) bool) {
		for slot, ok := s.Next(0); ok && yield(slot); {
			slot, ok = s.Next(slot + 1)
		}
	}
}

// Ranges returns the first and the last slot of each range of consecutive slots, in ascending order.
func (s Set) Ranges() iter.Seq2[int, int] {
	return func(yield func(first, last int) bool) {
		others := All().Minus(s)
		for first, ok := s.Next(0); ok; {
			end, found := others.Next(first)
			if !found {
				end = Count
			}
			if !yield(first, end-1) {
				return
			}
			first, ok = s.Next(end)
		}
	}
}

// String returns the set as text.
func (s Set) String() string {
	var ranges []string
	for first, last := range s.Ranges() {
		text := strconv.Itoa(first)
		if last > first {
			text += "-" + strconv.Itoa(last)
		}
		ranges = append(ranges, text)
	}
	return strings.Join(ranges, ",")
}

// Parse reads a set from its text. It returns an error unless the ranges are in ascending order and do not overlap.
func Parse(text string) (s Set, err error) {
	if text == "" {
		return s, nil
	}
	next := 0 // the lowest slot that may follow
	for field := range strings.SplitSeq(text, ",") {
		from, to, isRange := strings.Cut(field, "-")
		if !isRange {
			to = from
		}
		first, errFirst := strconv.Atoi(from)
		last, errLast := strconv.Atoi(to)
		if errFirst != nil || errLast != nil || first < next || last < first || last >= Count {
			return Set{}, fmt.Errorf("invalid slots %.20q: want slots from 0 to %d in ascending order, such as 0-99,200", field, Count-1)
		}
		for next = first; next <= last; next++ {
			s.Add(next)
		}
	}
	return s, nil
}

// MarshalText implements encoding.TextMarshaler.
func (s Set) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Set) UnmarshalText(text []byte) (err error) {
	*s, err = Parse(string(text))
	return err
}
