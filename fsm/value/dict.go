package value

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm/arena"
	"github.com/redraftdb/redraft/fsm/table"
)

// Dict maps fields to values. It is the large form of a hash, and of a set, whose members are fields without values.
// Each field is stored with its value in one cell of the arena; a table sorts the cells by the hashes of the fields.
//
// Fields are ordered by hash and, where their 32-bit fragments are equal, by their bytes. The order depends only on the
// fields and the cluster's seed, not on the history of changes, so it is the same on every node, and after a restart.
//
// A Dict that a view can see must not be changed (see "Views" in the package comment). Writable and Clone return a Dict that may be
// changed. All methods need the Memory in which the Dict was created. Slices that they return or pass to visit refer to the Dict's memory.
// They are valid until the next change, and only while the caller holds the lock that protects the Memory.
type Dict struct {
	table     table.Table
	long      longStrings
	cellBytes int64  // total size of the cells
	seed      uint64 // seed of the hash by which the table is ordered
	born      uint32 // epoch in which the Dict was created; segments and cells record their own epochs
	savepoint uint64 // the generation of the savepoint that created or forked the Dict, if any

	// These fields may be written even while a view reads the Dict:

	freeNext      uint32 // fragment at which FreeSome continues
	cellsReleased bool   // the cells were freed, or belong to a clone
}

// NewDict returns an empty Dict.
func NewDict(m *Memory) *Dict {
	d := &Dict{seed: m.Seed, born: m.Epoch}
	d.created(m)
	return d
}

// Len returns the number of fields.
func (d *Dict) Len() int { return d.table.Len() }

// Bytes estimates the memory that the Dict takes. The result depends on its contents alone, so that all nodes
// agree: every entry of the table is counted at a fixed average size.
func (d *Dict) Bytes() int64 {
	const overhead, perField = 160, 11
	return overhead + d.cellBytes + perField*int64(d.Len()) + d.long.bytes
}

// CellBytes returns the total size of the cells, or 0 after they were freed or passed to a clone.
func (d *Dict) CellBytes() int64 {
	if d.cellsReleased {
		return 0
	}
	return d.cellBytes
}

// Private reports whether the Dict may be changed because no view sees it.
func (d *Dict) Private(m *Memory) bool { return m.Private(d.born) }

// Writable returns the Dict itself if it may be changed, and a clone otherwise.
func (d *Dict) Writable(m *Memory) *Dict {
	m.Expect(1)
	if d.Private(m) {
		return d
	}
	return d.Clone(m)
}

// Clone returns a Dict with the same contents, which the owner uses from now on instead of d. Only the view that sees d keeps using d.
// Clone takes constant time: both Dicts share the table's segments and the cells, and the clone copies what it changes. The clone takes
// over the cells, so freeing d does nothing from then on.
//
// Clone is only for a Dict that a view sees. Copy makes a second Dict that lives on alongside the first.
func (d *Dict) Clone(m *Memory) *Dict {
	c := *d
	c.born = m.Epoch
	d.cellsReleased = true
	d.cloned(m, &c)
	return &c
}

// Copy returns an independent copy of d in dst, which may be d's own Memory. cells gives access to the cells of d.
func (d *Dict) Copy(cells Cells, dst *Memory) *Dict {
	c := NewDict(dst)
	if c.seed == d.seed { // the order stays, so no field has to be hashed or searched for
		c.table = d.table.Map(func(ref uint32) uint32 {
			field, v := d.pair(cells.Bytes(arena.Ref(ref)))
			return uint32(c.newCell(dst, field, v))
		}, dst.Epoch)
		return c
	}
	d.Each(cells, func(field, v []byte) bool {
		c.Set(dst, field, v)
		return true
	})
	return c
}

// Get returns a field's value.
func (d *Dict) Get(m *Memory, field []byte) (v []byte, ok bool) {
	ref, ok := d.find(m, m.Fragment(field), field)
	if !ok {
		return nil, false
	}
	_, v = d.pair(m.Arena.Bytes(ref))
	return v, true
}

// Set sets a field to a value and reports whether the field is new. It copies field and v, so they may point into the Dict itself.
func (d *Dict) Set(m *Memory, field, v []byte) (added bool) {
	_, added = d.set(m, field, v)
	return added
}

// set is like Set, but also returns the field's cell.
func (d *Dict) set(m *Memory, field, v []byte) (ref arena.Ref, added bool) {
	d.checkWritable(m)
	frag := m.Fragment(field)
	old, found := d.find(m, frag, field)
	if found && d.overwriteValue(m, old, v) {
		return old, false
	}
	ref = d.newCell(m, field, v)
	d.changed(m, frag, old, ref)
	if found {
		d.table.Replace(frag, uint32(old), uint32(ref), m.Epoch)
		d.freeCell(m, old)
		return ref, false
	}
	d.table.Insert(frag, uint32(ref), func(other uint32) bool {
		return bytes.Compare(field, d.field(m.Arena.Bytes(arena.Ref(other)))) < 0
	}, m.Epoch)
	return ref, true
}

// Delete removes a field and reports whether it existed.
func (d *Dict) Delete(m *Memory, field []byte) bool {
	d.checkWritable(m)
	frag := m.Fragment(field)
	ref, ok := d.find(m, frag, field)
	if !ok {
		return false
	}
	d.changed(m, frag, ref, 0)
	d.table.Delete(frag, uint32(ref), m.Epoch)
	d.freeCell(m, ref)
	return true
}

// Nth returns the field at a position in the Dict's order, 0 ≤ n < Len(). It takes time proportional to the number
// of segments of the table.
func (d *Dict) Nth(m *Memory, n int) (field, v []byte) {
	_, ref := d.table.Nth(n)
	return d.pair(m.Arena.Bytes(arena.Ref(ref)))
}

// Scan calls visit for about count fields, in order, beginning at a cursor, and returns the next cursor. Cursor 0
// starts an iteration, and a result of 0 ends it. It visits at least one field if there is one.
//
// A cursor is a position in the order of hashes. So it is valid on every node, and a field that exists during the
// whole iteration is visited, whatever is added or removed meanwhile.
func (d *Dict) Scan(m *Memory, cursor uint32, count int, visit func(field, v []byte)) (next uint32) {
	next, more := d.table.Scan(cursor, func(_, ref uint32) bool {
		visit(d.pair(m.Arena.Bytes(arena.Ref(ref))))
		count--
		return count > 0
	})
	if !more {
		return 0
	}
	return next
}

// Each calls visit for all fields, in order, until it returns false, and reports whether it visited all of them. It may
// be called on a view, with the view's cells.
func (d *Dict) Each(cells Cells, visit func(field, v []byte) bool) bool {
	proceed := true
	_, more := d.table.Scan(0, func(_, ref uint32) bool {
		proceed = proceed && visit(d.pair(cells.Bytes(arena.Ref(ref))))
		return proceed
	})
	return proceed && !more
}

// Free frees all cells of a Dict that was deleted. Cells that a view can see are kept until that view ends.
func (d *Dict) Free(m *Memory) {
	for done := d.cellsReleased; !done; {
		_, done = d.FreeSome(m, d.Len())
	}
}

// FreeSome is an incremental Free: it frees about limit cells, returns how many it freed, and reports whether they were the last. After the
// first call, no other method may be called on the Dict.
func (d *Dict) FreeSome(m *Memory, limit int) (freed int, done bool) {
	if d.cellsReleased {
		return 0, true
	}
	d.freeing(m)
	next, more := d.table.Scan(d.freeNext, func(_, ref uint32) bool {
		d.release(m, arena.Ref(ref))
		freed++
		return freed < limit
	})
	d.freeNext = next
	d.cellsReleased = !more
	return freed, !more
}

// Defragment moves cells out of sparsely used slabs: see Large. Positions are fragments of hashes. It moves nothing if a view sees the
// Dict, but it does work on a Clone of such a Dict.
func (d *Dict) Defragment(m *Memory, from uint32, limit int) (next uint32, more bool) {
	return d.defragment(m, from, limit, func(_, _ arena.Ref) {})
}

// defragment implements Defragment. It calls onMove after a cell was copied and before the old cell is freed.
func (d *Dict) defragment(m *Memory, from uint32, limit int, onMove func(old, to arena.Ref)) (next uint32, more bool) {
	type entry struct{ frag, ref uint32 }
	var sparse []entry
	next, more = d.table.Scan(from, func(frag, ref uint32) bool {
		if d.Private(m) && m.Arena.Sparse(arena.Ref(ref)) {
			sparse = append(sparse, entry{frag, ref})
		}
		limit--
		return limit > 0
	})
	for _, e := range sparse {
		if !m.Arena.Sparse(arena.Ref(e.ref)) {
			continue // its slab has filled meanwhile
		}
		old := m.Arena.Bytes(arena.Ref(e.ref))
		ref := m.Arena.Alloc(len(old))
		moved := m.Arena.Bytes(ref)
		copy(moved, old)
		setBorn(moved, m.Epoch)
		d.table.Replace(e.frag, e.ref, uint32(ref), m.Epoch)
		onMove(arena.Ref(e.ref), ref)
		m.Free(arena.Ref(e.ref), bornIn(old))
	}
	return next, more
}

// checkWritable panics if the Dict must not be changed. The change would be visible to a view, or lost because a
// clone has taken over.
func (d *Dict) checkWritable(m *Memory) {
	if d.cellsReleased || !d.Private(m) {
		panic("value: change of a Dict that a view sees, or that was cloned or freed")
	}
}

func (d *Dict) find(m *Memory, frag uint32, field []byte) (arena.Ref, bool) {
	ref, ok := d.table.Find(frag, func(ref uint32) bool {
		return string(d.field(m.Arena.Bytes(arena.Ref(ref)))) == string(field)
	})
	return arena.Ref(ref), ok
}
