package value

import (
	"bytes"
	"math"

	"github.com/redraftdb/redraft/fsm/arena"
)

// A savepoint treats Dicts in two ways:
//
//   - A Dict that was created or forked during the savepoint is tentative. A rollback drops it, and frees the cells that it has allocated.
//   - Any other Dict journals each change of its table.
//
// Either way, a cell that a rollback would need is freed only at the commit. So the table and the tree of ranks get their old cells back.

// isTentative reports whether the open savepoint has created or forked d.
func (d *Dict) isTentative(m *Memory) bool { return d.savepoint == m.savepoint.generation }

// journals reports whether changes of d must be journaled.
func (d *Dict) journals(m *Memory) bool { return m.savepoint.journaling && !d.isTentative(m) }

// created must be called for a new Dict, and for a fork that shares only immutable parts with its original.
func (d *Dict) created(m *Memory) {
	if m.savepoint.open {
		d.savepoint = m.savepoint.generation
		m.Journal(Undo{Target: (*createdDict)(d)})
	}
}

// cloned must be called when c has taken over the cells of d.
func (d *Dict) cloned(m *Memory, c *Dict) {
	if !m.savepoint.open {
		return
	}
	if d.Private(m) { // c is going to change the parts that they share, so it must hand them back
		born := d.born
		m.Journal(Undo{Target: UndoFunc(func() {
			*d = *c
			d.born = born
		})})
		return
	}
	m.Journal(Undo{Target: (*releasedDict)(d)})
	c.created(m)
}

// ownsOutright reports whether a rollback can do without a cell of d that was created in the epoch born.
func (d *Dict) ownsOutright(m *Memory, born uint32) bool {
	return !m.savepoint.open || (d.isTentative(m) && d.Private(m) && born >= d.born)
}

// release frees a cell of d.
func (d *Dict) release(m *Memory, ref arena.Ref) {
	born := bornIn(m.Arena.Bytes(ref))
	if d.ownsOutright(m, born) {
		m.Free(ref, born)
	} else {
		m.freeAtCommit(ref, born)
	}
}

// freeing must be called before FreeSome frees the first cell of d.
func (d *Dict) freeing(m *Memory) {
	if !d.ownsOutright(m, d.born) {
		m.Journal(Undo{Target: (*releasedDict)(d)})
	}
}

// A createdDict is a tentative Dict.
type createdDict Dict

// Undo frees the cells that the Dict has allocated. In a fork, those are in the segments that it has copied.
func (d *createdDict) Undo(m *Memory, _ *Undo) {
	if d.cellsReleased {
		return
	}
	for ref := range d.table.RefsSince(d.born) {
		if bornIn(m.Arena.Bytes(arena.Ref(ref))) >= d.born {
			m.Arena.Free(arena.Ref(ref))
		}
	}
}

// A releasedDict has passed its cells to a fork, or has freed them.
type releasedDict Dict

// Undo implements Undoer.
func (d *releasedDict) Undo(*Memory, *Undo) {
	d.cellsReleased = false
	d.freeNext = 0
}

// A changedDict has replaced the cell Undo.A with Undo.B, at the fragment Undo.N. One of them is 0 if a field was added or deleted.
type changedDict Dict

// changed journals a change of the table. It must precede freeCell, because the undo needs the long strings of the old cell.
func (d *Dict) changed(m *Memory, frag uint32, old, added arena.Ref) {
	if d.journals(m) {
		m.Journal(Undo{Target: (*changedDict)(d), N: uint64(frag), A: uint32(old), B: uint32(added)})
	}
}

// Undo implements Undoer.
func (c *changedDict) Undo(m *Memory, u *Undo) {
	d, frag, old, added := (*Dict)(c), uint32(u.N), arena.Ref(u.A), arena.Ref(u.B)
	switch {
	case old == 0:
		d.table.Delete(frag, uint32(added), m.Epoch)
	case added == 0:
		field := d.field(m.Arena.Bytes(old))
		d.table.Insert(frag, uint32(old), func(other uint32) bool {
			return bytes.Compare(field, d.field(m.Arena.Bytes(arena.Ref(other)))) < 0
		}, m.Epoch)
	default:
		d.table.Replace(frag, uint32(added), uint32(old), m.Epoch)
	}
	if old != 0 {
		d.cellBytes += int64(len(m.Arena.Bytes(old)))
	}
	if added != 0 {
		d.cellBytes -= int64(len(m.Arena.Bytes(added)))
		m.Arena.Free(added)
	}
}

// addLong stores a long string, and returns its index.
func (d *Dict) addLong(m *Memory, b []byte) uint32 {
	i := d.long.add(m, b)
	if d.journals(m) {
		m.Journal(Undo{Target: UndoFunc(func() { d.long.remove(m, i) })})
	}
	return i
}

// removeLong removes the long string with index i.
func (d *Dict) removeLong(m *Memory, i uint32) {
	if b := d.long.strings[i]; d.journals(m) {
		m.Hold(len(b))
		m.Journal(Undo{Target: UndoFunc(func() { d.long.putBack(i, b) })})
	}
	d.long.remove(m, i)
}

// The changes of a SortedDict's tree, at the rank Undo.At.
type (
	addedRank   SortedDict
	removedRank SortedDict // Undo.N has the bits of the score, and Undo.A the cell
)

// addRank adds an entry to the tree.
func (z *SortedDict) addRank(m *Memory, rank int, e rankEntry) {
	if z.dict.journals(m) {
		m.Journal(Undo{Target: (*addedRank)(z), At: rank})
	}
	z.ranks.insert(m, rank, e)
}

// Undo implements Undoer.
func (z *addedRank) Undo(m *Memory, u *Undo) { z.ranks.remove(m, u.At) }

// removeRank removes an entry from the tree.
func (z *SortedDict) removeRank(m *Memory, rank int) {
	e := z.ranks.remove(m, rank)
	if z.dict.journals(m) {
		m.Journal(Undo{Target: (*removedRank)(z), At: rank, N: math.Float64bits(e.score), A: uint32(e.ref)})
	}
}

// Undo implements Undoer.
func (z *removedRank) Undo(m *Memory, u *Undo) {
	z.ranks.insert(m, u.At, rankEntry{math.Float64frombits(u.N), arena.Ref(u.A)})
}
