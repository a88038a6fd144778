package value

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/redraftdb/redraft/fsm/arena"
)

// A field and its value are stored in one cell:
//
//	0  u32      epoch in which the cell was created (see Memory)
//	4  uvarint  code of the field
//	   uvarint  code of the value
//	   field
//	   value
//
// The code of a string that is stored in the cell is twice its length. A string that is too long for a cell is stored
// on the Go heap; its code is 1, and the cell contains its index in Dict.long, as a u32. Numbers are little-endian. The
// cell may be larger than its contents.
const (
	// maxInCell is the longest field or value in bytes that is stored in the cell. Two such strings, with codes of three
	// bytes, fill the largest cell of the arena.
	maxInCell = (arena.MaxCell - 4 - 2*3) / 2

	codeLong = 1
)

func bornIn(cell []byte) uint32            { return binary.LittleEndian.Uint32(cell) }
func setBorn(cell []byte, epoch uint32)    { binary.LittleEndian.PutUint32(cell, epoch) }
func codeSize(code int) int                { return (bits.Len(uint(code)|1) + 6) / 7 }
func longIndex(cell []byte, at int) uint32 { return binary.LittleEndian.Uint32(cell[at:]) }

// codeAt reads the code at an offset and returns it with the offset after it.
func codeAt(cell []byte, at int) (code, next int) {
	if b := cell[at]; b < 0x80 {
		return int(b), at + 1
	}
	u, n := binary.Uvarint(cell[at:])
	return int(u), at + n
}

// codeOf returns the code of a string and the number of bytes that the string takes in the cell.
func codeOf(b []byte) (code, size int) {
	if len(b) > maxInCell {
		return codeLong, 4
	}
	return 2 * len(b), len(b)
}

func (d *Dict) field(cell []byte) []byte {
	fieldCode, at := codeAt(cell, 4)
	_, at = codeAt(cell, at)
	field, _ := d.stringAt(cell, fieldCode, at)
	return field
}

// pair returns the field and the value in a cell.
func (d *Dict) pair(cell []byte) (field, v []byte) {
	fieldCode, at := codeAt(cell, 4)
	valueCode, at := codeAt(cell, at)
	field, at = d.stringAt(cell, fieldCode, at)
	v, _ = d.stringAt(cell, valueCode, at)
	return field, v
}

// stringAt returns the string with the given code that begins at an offset, and the offset after it.
func (d *Dict) stringAt(cell []byte, code, at int) (b []byte, next int) {
	if code == codeLong {
		return d.long.strings[longIndex(cell, at)], at + 4
	}
	next = at + code/2
	return cell[at:next:next], next
}

// newCell returns a new cell with a field and its value.
func (d *Dict) newCell(m *Memory, field, v []byte) arena.Ref {
	fieldCode, fieldSize := codeOf(field)
	valueCode, valueSize := codeOf(v)
	ref := m.Arena.Alloc(4 + codeSize(fieldCode) + codeSize(valueCode) + fieldSize + valueSize)
	cell := m.Arena.Bytes(ref)
	d.cellBytes += int64(len(cell))
	setBorn(cell, m.Epoch)
	at := 4 + binary.PutUvarint(cell[4:], uint64(fieldCode))
	at += binary.PutUvarint(cell[at:], uint64(valueCode))
	for _, b := range [2][]byte{field, v} {
		if len(b) <= maxInCell {
			at += copy(cell[at:], b)
			continue
		}
		binary.LittleEndian.PutUint32(cell[at:], d.addLong(m, b))
		at += 4
	}
	return ref
}

// overwriteValue replaces the value in a cell in place. It does so only if no view sees the cell, the new value
// would need a cell of the same size, and nothing else in the cell has to move. It reports whether it replaced the value.
func (d *Dict) overwriteValue(m *Memory, ref arena.Ref, v []byte) bool {
	cell := m.Arena.Bytes(ref)
	code, size := codeOf(v)
	fieldCode, valueCodeAt := codeAt(cell, 4)
	oldCode, at := codeAt(cell, valueCodeAt)
	if oldCode == codeLong || code == codeLong || codeSize(oldCode) != codeSize(code) || !m.Private(bornIn(cell)) {
		return false
	}
	_, at = d.stringAt(cell, fieldCode, at)
	if arena.ClassSize(at+size) != len(cell) {
		return false
	}
	if d.journals(m) {
		m.Overwriting(cell)
	}
	copy(cell[at:], v)
	binary.PutUvarint(cell[valueCodeAt:], uint64(code))
	return true
}

// freeCell frees a cell that was removed from the table, and its long strings.
func (d *Dict) freeCell(m *Memory, ref arena.Ref) {
	cell := m.Arena.Bytes(ref)
	d.cellBytes -= int64(len(cell))
	fieldCode, at := codeAt(cell, 4)
	valueCode, at := codeAt(cell, at)
	if fieldCode == codeLong {
		d.removeLong(m, longIndex(cell, at))
	}
	_, at = d.stringAt(cell, fieldCode, at)
	if valueCode == codeLong {
		d.removeLong(m, longIndex(cell, at))
	}
	d.release(m, ref)
}

// longStrings are the fields and values of a Dict that are too long for a cell, by index. A string is never
// modified. The slices are copied before their first change in an epoch if a view may read them.
type longStrings struct {
	strings [][]byte
	free    []uint32
	bytes   int64
	born    uint32
}

// makeWritable copies the slices if a view may read them.
func (l *longStrings) makeWritable(m *Memory) {
	if m.Private(l.born) {
		return
	}
	l.strings = slices.Clone(l.strings)
	l.free = slices.Clone(l.free)
	l.born = m.Epoch
}

// add stores a copy of b and returns its index.
func (l *longStrings) add(m *Memory, b []byte) uint32 {
	l.makeWritable(m)
	l.bytes += int64(len(b))
	b = cloneLong(b)
	if n := len(l.free); n > 0 {
		i := l.free[n-1]
		l.free = l.free[:n-1]
		l.strings[i] = b
		return i
	}
	l.strings = append(l.strings, b)
	return uint32(len(l.strings) - 1)
}

func (l *longStrings) remove(m *Memory, i uint32) {
	l.makeWritable(m)
	l.bytes -= int64(len(l.strings[i]))
	l.strings[i] = nil
	l.free = append(l.free, i)
}

// putBack reverses the removal of b, which had index i. The slices must be writable.
func (l *longStrings) putBack(i uint32, b []byte) {
	l.bytes += int64(len(b))
	l.strings[i] = b
	for at, free := range slices.Backward(l.free) { // it is nearly always the last
		if free == i {
			l.free = slices.Delete(l.free, at, at+1)
			return
		}
	}
}
