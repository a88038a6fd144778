package arena

import "math/bits"

// MaxCell is the size in bytes of the largest cell.
const MaxCell = 16 << 10

// Cell sizes grow in steps of 16 bytes (one granule) up to fineCells bytes, and then in eight steps per doubling. Changing the sizes
// requires a feature level, because all nodes must compute the same data size; see keyspace.Database.DataBytes.
const (
	fineCells   = 1 << fineBits
	fineBits    = 10
	fineClasses = fineCells / granule
	doublings   = 4 // from fineCells to MaxCell
	classCount  = fineClasses + 8*doublings
)

// ClassSize returns the size in bytes of the cell that Alloc returns for a size from 1 to MaxCell.
func ClassSize(size int) int {
	_, granules := classOf(size)
	return int(granules) * granule
}

// classOf returns the class of the smallest cells with at least size bytes, and their size in granules.
func classOf(size int) (index int, granules uint16) {
	if uint(size-1) < fineCells {
		g := (size + granule - 1) / granule
		return g - 1, uint16(g)
	}
	if uint(size-1) >= MaxCell {
		panic("arena: invalid cell size")
	}
	doubling := bits.Len(uint(size-1)) - 1 - fineBits
	step := fineCells / 8 << doubling
	steps := (size - 1) / step // from 8 to 15; the cell's size is (steps+1)*step
	return fineClasses + 8*doubling + steps - 8, uint16((steps + 1) * step / granule)
}

// classOfGranules returns the class of the cells whose size is the given number of granules.
func classOfGranules(granules uint16) int {
	index, _ := classOf(int(granules) * granule)
	return index
}
