package agreement

import (
	"bytes"
	"iter"
	"maps"
	"math"
	"slices"
)

// A Hold names keys of one slot that a transaction uses in the same way.
type Hold struct {
	Slot uint16
	Use  Use
	Keys [][]byte // sorted, without duplicates; nil for all keys of the slot
}

// Barrier takes the place of the slot in a Hold without keys that overlaps all other holds. Its transaction is then ordered with every other one
// in the group. With Writes, it also keeps commands from changing any key.
const Barrier = math.MaxUint16

// A Use says what a transaction does with keys. The zero value means that it only reads them.
type Use uint8

// The uses, which may be combined.
const (
	Writes  Use = 1 << iota // the transaction may change the keys
	Watches                 // Host.Check looks at the keys
)

func (h *Hold) has(key []byte) bool {
	if h.Keys == nil {
		return true
	}
	if len(h.Keys) == 1 {
		return bytes.Equal(h.Keys[0], key)
	}
	_, found := slices.BinarySearchFunc(h.Keys, key, bytes.Compare)
	return found
}

// overlaps reports whether two holds have a key in common. They must be of the same slot, unless one of them is a Barrier.
func (h *Hold) overlaps(other *Hold) bool {
	if h.Keys == nil || other.Keys == nil {
		return true
	}
	if len(h.Keys) > len(other.Keys) {
		h, other = other, h
	}
	return slices.ContainsFunc(h.Keys, other.has)
}

// covers reports whether h has all keys of another hold of the same slot.
func (h *Hold) covers(other *Hold) bool {
	if h.Keys == nil {
		return true
	}
	if other.Keys == nil || len(other.Keys) > len(h.Keys) {
		return false
	}
	return !slices.ContainsFunc(other.Keys, func(key []byte) bool { return !h.has(key) })
}

// A holder is a hold together with its transaction.
type holder struct {
	*Hold
	by *Transaction
}

// holders has the holds of all proposed transactions.
type holders struct {
	lines      map[uint16][]holder // by slot, in the order of the transactions; never empty
	hasBarrier bool                // there is a line for Barrier
}

// before returns the holders in a line whose transactions run before t.
func before(line []holder, t *Transaction) []holder {
	n, _ := slices.BinarySearchFunc(line, t, func(h holder, t *Transaction) int { return h.by.compare(t) })
	return line[:n]
}

// rivalSlots returns the slots whose holders may overlap a hold, in ascending order. The result may refer to room.
func (all *holders) rivalSlots(h *Hold, room *[2]uint16) []uint16 {
	if h.Slot == Barrier {
		return slices.Sorted(maps.Keys(all.lines))
	}
	*room = [2]uint16{h.Slot, Barrier}
	if all.hasBarrier {
		return room[:]
	}
	return room[:1]
}

func (all *holders) add(t *Transaction) {
	own := make([]holder, len(t.Holds)) // the memory of the lines that t begins
	for i := range t.Holds {
		h := &t.Holds[i]
		own[i] = holder{h, t}
		all.hasBarrier = all.hasBarrier || h.Slot == Barrier
		line := all.lines[h.Slot]
		if line == nil {
			all.lines[h.Slot] = own[i : i+1 : i+1]
			continue
		}
		t.sharesSlot = true
		line[0].by.sharesSlot = true // if the line has others, they all know already
		all.lines[h.Slot] = slices.Insert(line, len(before(line, t)), own[i])
	}
}

// remove removes the holds of t, whose timestamp must be the same as when they were added.
func (all *holders) remove(t *Transaction) {
	for i := range t.Holds {
		slot := t.Holds[i].Slot
		line := all.lines[slot]
		switch at := len(before(line, t)); {
		case len(line) == 1:
			delete(all.lines, slot)
			all.hasBarrier = all.hasBarrier && slot != Barrier
		case at == 0: // the usual case, which must not copy a long line
			line[0] = holder{}
			all.lines[slot] = line[1:]
		default:
			all.lines[slot] = slices.Delete(line, at, at+1)
		}
	}
}

// predecessors yields the nearest predecessors of t, perhaps several times. Any other predecessor of t is a predecessor of one of them, directly
// or through others.
func (all *holders) predecessors(t *Transaction) iter.Seq[*Transaction] {
	return func(yield func(*Transaction) bool) {
		if !t.sharesSlot && !all.hasBarrier {
			return
		}
		var room [2]uint16
		for i := range t.Holds {
			own := &t.Holds[i]
			for _, slot := range all.rivalSlots(own, &room) {
				line := before(all.lines[slot], t)
				for at := len(line) - 1; at >= 0; at-- { // slices.Backward would allocate here
					earlier := line[at]
					if !earlier.overlaps(own) {
						continue
					}
					if !yield(earlier.by) {
						return
					}
					if earlier.covers(own) {
						break
					}
				}
			}
		}
	}
}

// followsOnly reports whether ok returns true for all the nearest predecessors of t.
func (all *holders) followsOnly(t *Transaction, ok func(*Transaction) bool) bool {
	for earlier := range all.predecessors(t) {
		if !ok(earlier) {
			return false
		}
	}
	return true
}

// isFirst reports whether t has no predecessors.
func (all *holders) isFirst(t *Transaction) bool {
	return all.followsOnly(t, func(*Transaction) bool { return false })
}

// awaitsWriter reports whether a predecessor of t may still change a key that t watches.
func (all *holders) awaitsWriter(t *Transaction) bool {
	for i := range t.Holds {
		own := &t.Holds[i]
		if own.Use&Watches == 0 {
			continue
		}
		for _, earlier := range before(all.lines[own.Slot], t) {
			if earlier.Use&Writes != 0 && earlier.overlaps(own) {
				return true
			}
		}
	}
	return false
}

// HoldsKey reports whether a pending transaction keeps a command from using a key: from changing it if write is set, and otherwise from
// reading it.
func (q *Queue) HoldsKey(slot uint16, key []byte, write bool) bool {
	holds := func(h holder) bool { return (write || h.Use&Writes != 0) && h.has(key) }
	return slices.ContainsFunc(q.holders.lines[slot], holds) || (write && q.barsWrites())
}

// barsWrites reports whether a pending transaction holds a Barrier with Writes.
func (q *Queue) barsWrites() bool {
	return q.holders.hasBarrier && slices.ContainsFunc(q.holders.lines[Barrier], func(h holder) bool { return h.Use&Writes != 0 })
}

// HoldsSlot reports whether a pending transaction holds any key of a slot, for any use.
func (q *Queue) HoldsSlot(slot uint16) bool { return len(q.holders.lines[slot]) > 0 || q.barsWrites() }

// Holders yields the pending transactions that hold a key, in order, each with its use of the key.
func (q *Queue) Holders(slot uint16, key []byte) iter.Seq2[*Transaction, Use] {
	return func(yield func(*Transaction, Use) bool) {
		for _, h := range q.holders.lines[slot] {
			if h.has(key) && !yield(h.by, h.Use) {
				return
			}
		}
	}
}

// HasKey reports whether the part holds a key.
func (p *Part) HasKey(slot uint16, key []byte) bool {
	return slices.ContainsFunc(p.holdsOf(slot), func(h Hold) bool { return h.has(key) })
}

// HasSlot reports whether the part holds all keys of a slot.
func (p *Part) HasSlot(slot uint16) bool {
	return slices.ContainsFunc(p.holdsOf(slot), func(h Hold) bool { return h.Keys == nil })
}

func (p *Part) holdsOf(slot uint16) []Hold {
	from, _ := slices.BinarySearchFunc(p.Holds, slot, func(h Hold, slot uint16) int { return int(h.Slot) - int(slot) })
	end := from
	for end < len(p.Holds) && p.Holds[end].Slot == slot {
		end++
	}
	return p.Holds[from:end]
}
