package arena

import "encoding/binary"

// block is the memory of a slab.
type block [slabSize]byte

// region contains the descriptors of 256 slabs, which cover 16 MiB.
type region [regionSlabs]slab

// regionBytes is the size of a region: 24 bytes for each descriptor on a 64-bit machine.
const regionBytes = regionSlabs * 24

// fill says how full a slab is, and therefore which of its size class's lists it is on.
type fill uint8

const (
	sparse fill = iota // less than half full
	dense              // at least half full, with room for a cell
	full               // in no list
)

// noCell is the end of a slab's list of free cells.
const noCell = 0xffff

// slab describes 64 KiB of cells of one size. Freed cells are reused first; otherwise cells are allocated in
// order, so the memory after firstUnused stays untouched. Positions are in granules from the beginning of the
// slab.
//
// A Reader uses only bytes and granules, which do not change while there is a live cell.
type slab struct {
	poisonState        //lint:ignore U1000 it has fields and methods with the build tag poison
	bytes       *block // nil while the slab is not in use
	prev, next  uint32 // neighbours in the list of the class; next also links unused IDs
	granules    uint16 // size of a cell in granules
	live        uint16 // number of live cells
	freeList    uint16 // position of the first freed cell, or noCell; each freed cell holds the next position in its first two bytes
	firstUnused uint16 // no cell at or after this position has ever been allocated
}

// fill returns how full the slab is. It compares sizes rather than cell counts, to avoid a division. Space at the end of the slab that is
// too small for a cell counts as unused.
func (s *slab) fill() fill {
	used := int(s.live) * int(s.granules)
	switch {
	case used+int(s.granules) > slabGranules:
		return full
	case used*2 < slabGranules:
		return sparse
	}
	return dense
}

// alloc allocates a cell in a slab that is not full and returns its position.
func (s *slab) alloc() uint16 {
	s.live++
	at := s.freeList
	if at == noCell {
		at = s.firstUnused
		s.firstUnused += s.granules
		s.markAllocated(at, true)
		return at
	}
	s.freeList = binary.LittleEndian.Uint16(s.bytes[int(at)*granule:])
	s.markAllocated(at, false)
	return at
}

// release frees the cell at a position.
func (s *slab) release(at uint16) {
	s.markFreed(at)
	binary.LittleEndian.PutUint16(s.bytes[int(at)*granule:], s.freeList)
	s.freeList = at
	s.live--
}

func (s *slab) cell(r Ref) []byte {
	from := int(r%slabGranules) * granule
	to := from + int(s.granules)*granule
	return s.bytes[from:to:to]
}

// class holds the lists of slabs with free cells of one size. heads are slab IDs; 0 means that a list is empty.
type class struct {
	heads [full]uint32
}

// target returns the slab for the next cell, or 0 if a new slab is needed.
func (c *class) target() uint32 {
	if id := c.heads[dense]; id != 0 {
		return id
	}
	return c.heads[sparse]
}

// link adds a slab to the list for its fill. A sparse slab is added after the head: Alloc may be filling the head, and would leave it half
// empty if every slab that became sparse took its place.
func (a *Arena) link(c *class, id uint32, f fill) {
	if f == full {
		return
	}
	s := a.slab(id)
	head := c.heads[f]
	if f == sparse && head != 0 {
		s.prev, s.next = head, a.slab(head).next
		a.slab(head).next = id
	} else {
		s.prev, s.next = 0, head
		c.heads[f] = id
	}
	if s.next != 0 {
		a.slab(s.next).prev = id
	}
}

// unlink removes a slab from the list for f, the fill that the slab had when it was linked.
func (a *Arena) unlink(c *class, id uint32, f fill) {
	if f == full {
		return
	}
	s := a.slab(id)
	if s.prev != 0 {
		a.slab(s.prev).next = s.next
	} else {
		c.heads[f] = s.next
	}
	if s.next != 0 {
		a.slab(s.next).prev = s.prev
	}
}
