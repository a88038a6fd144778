//go:build poison

package arena

import "fmt"

const poisoned = true

// Fill patterns for cells that are allocated but not written yet, and for freed cells. Neither pattern is zero, so that code cannot rely on
// zeroed memory by mistake.
const (
	unwritten = 0xa7
	freed     = 0xdb
)

// linkBytes is the number of bytes at the beginning of a freed cell that contain the link to the next free cell.
const linkBytes = 2

// poisonState is what a slab records to detect misuse of its cells: a bit for each granule at which a live cell
// begins.
type poisonState struct {
	begins [slabGranules / 64]uint64
}

func (s *slab) markAllocated(at uint16, fresh bool) {
	cell := s.cell(Ref(at))
	for i := range cell {
		if !fresh && i >= linkBytes && cell[i] != freed {
			panic(fmt.Sprintf("arena: byte %d of the free cell at granule %d was written to", i, at))
		}
		cell[i] = unwritten
	}
	s.begins[at/64] |= 1 << (at % 64)
}

func (s *slab) markFreed(at uint16) {
	s.checkLive(at)
	s.begins[at/64] &^= 1 << (at % 64)
	cell := s.cell(Ref(at))
	for i := range cell {
		cell[i] = freed
	}
}

func (s *slab) checkLive(at uint16) {
	if s.begins[at/64]&(1<<(at%64)) == 0 {
		panic(fmt.Sprintf("arena: no live cell of %d bytes begins at granule %d of its slab", int(s.granules)*granule, at))
	}
}
