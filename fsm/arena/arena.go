// Package arena allocates cells of memory that Go's garbage collector does not scan.
//
// If ten million keys were ten million Go objects, each collection would visit all of them. In an Arena a key and its
// value are bytes in a cell, and cells of the same size share a slab of 64 KiB. The collector sees only the slab: one
// object without pointers for hundreds of cells.
//
//	r := a.Alloc(100)       // a Ref, 32 bits
//	copy(a.Bytes(r), data)  // the cell, 112 bytes
//	a.Free(r)
//
// # Layout
//
// A Ref is the position of a cell in units of 16 bytes (granules), so an Arena holds up to 64 GiB:
//
//	bits 31-20   one of 4096 regions of 16 MiB
//	bits 19-12   one of the region's 256 slabs
//	bits 11-0    the position in the slab
//
// A region is only an array with the descriptors of its slabs. The memory of a slab is allocated on the Go heap when it
// is first used and released when it becomes empty. So a small Arena takes little memory, and a shrinking one releases
// it. Neither regions nor slabs move.
//
// For each cell size, or size class, there are two lists of slabs with free cells: those that are at least half full, and the sparse ones.
// Alloc prefers the fuller slabs. Sparse reports which cells should be moved, so that sparse slabs become empty.
//
// # Concurrency and checks
//
// An Arena has one writer at a time, or any number of goroutines that call Bytes, Sparse and Stats. While one goroutine
// writes, the others may use only a Reader, which Frozen returns.
//
// With the build tag poison, cells are filled with a pattern when they are allocated and freed, and these mistakes panic:
// freeing a cell twice, Free or Bytes with a Ref that is not a live cell, and writing to a freed cell. Without the tag they
// corrupt other cells.
package arena

// Ref identifies a cell by its position in units of 16 bytes. The zero Ref is not a cell.
type Ref uint32

const (
	granule  = 16      // the unit of a Ref in bytes
	slabSize = 1 << 16 // size of a slab in bytes

	slabBits     = 12 // bits of a Ref for the position in the slab
	slabGranules = 1 << slabBits
	regionBits   = 8 // bits of a Ref for the slab in its region
	regionSlabs  = 1 << regionBits
	maxRegions   = 1 << (32 - regionBits - slabBits)

	// keptBlocks is the maximum number of empty slabs whose memory is kept for reuse. Without them, a size class that repeatedly fills and
	// empties one slab would allocate the slab's memory each time.
	keptBlocks = 8
)

// Capacity is the maximum total size in bytes of the cells in one Arena, including the unused ends of slabs.
const Capacity = int64(maxRegions) * regionSlabs * slabSize

// Arena allocates cells. The zero value is an empty Arena. It must not be copied.
type Arena struct {
	regions   []*region // append-only
	classes   [classCount]class
	next      uint32 // the smallest slab ID that was never used; 0 if there is no region yet
	unusedIDs uint32 // list of slab IDs that can be reused, linked by slab.next
	blocks    [keptBlocks]*block
	keptCount int   // number of blocks that are not nil
	slabs     int64 // number of slabs with memory
	cells     int64
	live      int64 // total size of live cells in granules
	readOnly  bool  // see Reader.Arena
}

// Stats says how much memory an Arena uses, in bytes, and the number of cells.
type Stats struct {
	Mapped int64 // allocated on the Go heap: slabs, including those kept for reuse, and their descriptors
	Live   int64 // total size of the live cells
	Cells  int64 // number of live cells
}

// New returns an empty Arena. It allocates no memory for cells before the first Alloc.
func New() *Arena { return new(Arena) }

// Alloc returns a new cell of at least size bytes, from 1 to MaxCell. The contents are unspecified. It panics if
// the size is out of range or the Arena is full.
func (a *Arena) Alloc(size int) Ref {
	index, granules := classOf(size)
	c := &a.classes[index]
	id := c.target()
	if id == 0 {
		id = a.openSlab(c, granules)
	}
	s := a.slab(id)
	was := s.fill()
	at := s.alloc()
	if now := s.fill(); now != was {
		a.unlink(c, id, was)
		a.link(c, id, now)
	}
	a.cells++
	a.live += int64(granules)
	return Ref(id)<<slabBits | Ref(at)
}

// Free frees a cell. The next Alloc may return it again, so slices of it must no longer be used.
func (a *Arena) Free(r Ref) {
	id := uint32(r) >> slabBits
	s := a.slab(id)
	c := &a.classes[classOfGranules(s.granules)]
	was := s.fill()
	s.release(uint16(r % slabGranules))
	a.cells--
	a.live -= int64(s.granules)
	now := s.fill()
	switch {
	case s.live == 0:
		a.unlink(c, id, was)
		a.closeSlab(id)
	case now != was:
		a.unlink(c, id, was)
		a.link(c, id, now)
	}
}

// Bytes returns the contents of a cell, which may be longer than the size that Alloc was given. The slice is valid
// until the cell is freed, and only while the caller holds the lock that protects the Arena.
func (a *Arena) Bytes(r Ref) []byte {
	s := a.slab(uint32(r) >> slabBits)
	if poisoned && !a.readOnly { // a Reader skips the check, which would race with the Arena's owner
		s.checkLive(uint16(r % slabGranules))
	}
	return s.cell(r)
}

// Sparse reports whether a cell should be moved: its slab is less than half full, and Alloc would use another
// slab, which already has room. To move a cell, copy it to a new one and free the old one. That never allocates
// memory on the Go heap. After one pass over all cells there is at most one slab of each size that is less than
// half full, if nothing else was freed meanwhile.
func (a *Arena) Sparse(r Ref) bool {
	id := uint32(r) >> slabBits
	s := a.slab(id)
	return s.fill() == sparse && a.classes[classOfGranules(s.granules)].target() != id
}

// Stats returns the current statistics. It takes constant time.
func (a *Arena) Stats() Stats {
	return Stats{
		Mapped: (a.slabs+int64(a.keptCount))*slabSize + int64(len(a.regions))*regionBytes,
		Live:   a.live * granule,
		Cells:  a.cells,
	}
}

func (a *Arena) slab(id uint32) *slab {
	return &a.regions[id>>regionBits][id%regionSlabs]
}

// openSlab allocates a slab for cells of the given size in granules, and returns its ID.
func (a *Arena) openSlab(c *class, granules uint16) uint32 {
	if a.readOnly {
		panic("arena: allocation in a Reader")
	}
	id := a.newID()
	s := a.slab(id)
	*s = slab{bytes: a.newBlock(), granules: granules, freeList: noCell}
	a.slabs++
	a.link(c, id, sparse)
	return id
}

// closeSlab releases the memory and the ID of a slab. The slab must not be in a list.
func (a *Arena) closeSlab(id uint32) {
	s := a.slab(id)
	if a.keptCount < keptBlocks {
		a.blocks[a.keptCount] = s.bytes
		a.keptCount++
	}
	a.slabs--
	*s = slab{next: a.unusedIDs}
	a.unusedIDs = id
}

// newID returns the ID of an unused slab. It is never 0, so that no cell has the Ref 0 and 0 can end the lists.
func (a *Arena) newID() uint32 {
	if id := a.unusedIDs; id != 0 {
		a.unusedIDs = a.slab(id).next
		return id
	}
	if a.next == uint32(len(a.regions))*regionSlabs {
		if len(a.regions) == maxRegions {
			panic("arena: all 64 GiB are in use")
		}
		a.regions = append(a.regions, new(region))
		a.next = max(a.next, 1)
	}
	a.next++
	return a.next - 1
}

func (a *Arena) newBlock() *block {
	if a.keptCount == 0 {
		return new(block)
	}
	a.keptCount--
	b := a.blocks[a.keptCount]
	a.blocks[a.keptCount] = nil
	return b
}
