package topk

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/paged"
)

// A slot is a place in the heap. The zero slot is free. A slot with the empty item is not, because that item's fingerprint is not 0.
type slot struct {
	item        string
	fingerprint uint32
	count       uint32 // the item's count when it was last added
}

func (s slot) isFree() bool { return s == slot{} }

// A heap is a binary min-heap of the top items, ordered by count. It always has k slots, and a free slot has a count of 0.
//
// As in Redis, a slot does not move up if its count has decayed. So the order is only approximate, and no code relies on it.
type heap struct {
	k         uint32
	slots     paged.Array[slot]
	itemBytes int64 // the total length of the items
}

func (h *heap) at(i uint32) slot { return h.slots.Get(i) }

// set replaces a slot. Writing a free slot over another allocates nothing.
func (h *heap) set(i uint32, s slot) {
	old := h.at(i)
	if old.isFree() && s.isFree() {
		return
	}
	h.itemBytes += int64(len(s.item) - len(old.item))
	h.slots.Set(i, s)
}

// threshold returns the count that an item needs to enter the heap.
func (h *heap) threshold() uint32 { return h.at(0).count }

// find returns the position of an item. It searches backwards, because frequent items are near the end.
func (h *heap) find(item []byte, fingerprint uint32) (position uint32, found bool) {
	for i := uint32(h.slots.Len()); i > 0; i-- {
		if s := h.at(i - 1); s.fingerprint == fingerprint && s.item == string(item) {
			return i - 1, true
		}
	}
	return 0, false
}

// offer records the new count of an item, if that reaches the threshold. It returns the slot that a new item has replaced, or a free slot.
func (h *heap) offer(item []byte, fingerprint, count uint32) (expelled slot) {
	if count < h.threshold() {
		return slot{}
	}
	if i, found := h.find(item, fingerprint); found {
		h.siftDown(i, slot{h.at(i).item, fingerprint, count})
		return slot{}
	}
	expelled = h.at(0)
	h.siftDown(0, slot{string(item), fingerprint, count})
	return expelled
}

// siftDown overwrites the slot at start with s, and moves it down past smaller counts.
//
// In the first step it also passes an equal count. That decides which of several equal items is expelled next, so it has to match Redis.
func (h *heap) siftDown(start uint32, s slot) {
	i := start
	for i < h.k/2 {
		child := 2*i + 1
		if child+1 < h.k && h.at(child+1).count < h.at(child).count {
			child++
		}
		smaller := h.at(child)
		passes := smaller.count < s.count || (smaller.count == s.count && i == start)
		if !passes {
			break
		}
		h.set(i, smaller)
		i = child
	}
	h.set(i, s)
}

// sorted returns the slots that have a positive count, the largest first. Equal counts are in the order of the heap.
func (h *heap) sorted() (slots []slot) {
	for i := range uint32(h.slots.Len()) {
		if s := h.at(i); s.count > 0 {
			slots = append(slots, s)
		}
	}
	slices.SortStableFunc(slots, func(a, b slot) int { return cmp.Compare(b.count, a.count) })
	return slots
}

// fork returns a heap that shares its pages with h, and copies a page before it changes it. Only a view may keep using h.
func (h *heap) fork() heap { return heap{k: h.k, slots: h.slots.Freeze(), itemBytes: h.itemBytes} }

// clone returns a heap that shares only the items with h. They never change.
func (h *heap) clone() heap {
	c := heap{k: h.k}
	for i := range uint32(h.slots.Len()) {
		c.set(i, h.at(i))
	}
	return c
}
