package vector

import (
	"cmp"
	"math/bits"
	"slices"
)

// A candidate is a node with its distance from some vector.
type candidate struct {
	distance float64
	id       uint32
}

func (c candidate) negated() candidate { return candidate{-c.distance, c.id} }

// compareCandidates is a total order, so that the result of sorting does not depend on the algorithm.
func compareCandidates(a, b candidate) int {
	return cmp.Or(cmp.Compare(a.distance, b.distance), cmp.Compare(a.id, b.id))
}

// A queue is a binary heap with the smallest distance at position 0. Package container/heap would allocate for each element, and does not
// promise the same order of ties in every version.
type queue []candidate

func (q *queue) push(c candidate) {
	*q = append(*q, c)
	h, i := *q, len(*q)-1
	for ; i > 0 && c.distance < h[(i-1)/2].distance; i = (i - 1) / 2 {
		h[i] = h[(i-1)/2]
	}
	h[i] = c
}

func (q *queue) pop() candidate {
	h, n := *q, len(*q)-1
	top := h[0]
	last := h[n]
	i := 0
	for child := 1; child < n; child = 2*i + 1 {
		if child+1 < n && h[child+1].distance < h[child].distance {
			child++
		}
		if last.distance <= h[child].distance {
			break
		}
		h[i] = h[child]
		i = child
	}
	*q = h[:n]
	h[i] = last
	return top
}

// An idSet is a hash set of node ids with linear probing. Its cost depends only on the nodes that a search visits, whereas a bitmap would
// grow with the whole graph. Call reset before the first use.
type idSet struct {
	slots []uint32 // id+1, or 0 for an empty slot; the length is a power of two, and at most half are used
	count int
}

// reset empties the set, and makes room for n ids.
func (s *idSet) reset(n int) {
	size := 2 << bits.Len(uint(n))
	s.slots = slices.Grow(s.slots[:0], size)[:size]
	s.count = 0
	clear(s.slots)
}

// add adds an id, and reports whether it is new.
func (s *idSet) add(id uint32) bool {
	i := s.slotOf(id)
	if s.slots[i] != 0 {
		return false
	}
	s.slots[i] = id + 1
	s.count++
	if 2*s.count > len(s.slots) {
		s.grow()
	}
	return true
}

// hasTwoOf reports whether at least two of the ids are in the set.
func (s *idSet) hasTwoOf(ids []uint32) bool {
	count := 0
	for i := 0; i < len(ids) && count < 2; i++ {
		if s.slots[s.slotOf(ids[i])] != 0 {
			count++
		}
	}
	return count == 2
}

// slotOf returns the position of the slot that holds an id, or else of the empty slot in which it belongs.
func (s *idSet) slotOf(id uint32) uint64 {
	size := uint64(len(s.slots))
	i := uint64(id*0x9e3779b1) * size >> 32 // Fibonacci hashing, scaled to the size of the table
	for s.slots[i] != 0 && s.slots[i] != id+1 {
		i = (i + 1) & (size - 1)
	}
	return i
}

func (s *idSet) grow() {
	old := s.slots
	*s = idSet{slots: make([]uint32, 2*len(old))}
	for _, slot := range old {
		if slot != 0 {
			s.add(slot - 1)
		}
	}
}
