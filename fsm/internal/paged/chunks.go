package paged

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/wire"
)

// FirstPosition is the position of the first byte of a Chunked value. RedisBloom's iterators count in the same way.
const FirstPosition = 1

// A Chunked value consists of a header, and of one or more Bytes whose sizes follow from the header. It moves to another group in pieces.
// The first piece is the header. The other pieces contain chunks, each preceded by the position of its start. No chunk spans two pages.
type Chunked interface {
	// Header encodes the whole value except the contents of its Bytes.
	Header() []byte
	// Locate returns the Bytes and the offset at a position in the concatenation of all Bytes. b is nil if the position is out of range.
	Locate(position int64) (b *Bytes, offset uint64)
	// WorkOfHeader is the work of making the value from its header.
	WorkOfHeader() int64
	// WorkOfChunk is the work of finding a page, and of making it.
	WorkOfChunk() int64
}

// A Cutter divides a Chunked value into pieces. It leaves out the pages that were never written.
type Cutter struct {
	value    Chunked
	position int64 // of the next chunk; 0 before the header
}

// NewCutter returns a Cutter for v.
func NewCutter(v Chunked) *Cutter { return &Cutter{value: v} }

// Next implements module.Cutter.
func (c *Cutter) Next(dst []byte, room int64) (_ []byte, work int64, more bool) {
	v, start := c.value, len(dst)
	if c.position == 0 {
		c.position = FirstPosition
		return append(dst, v.Header()...), v.WorkOfHeader(), true
	}
	for b, offset := v.Locate(c.position); b != nil; b, offset = v.Locate(c.position) {
		size := min(b.Len()-offset, PageSize-offset%PageSize)
		if p := b.Page(offset / PageSize); p != nil {
			left := room - work - int64(len(dst)-start)
			if left <= 0 && len(dst) > start {
				return dst, work, true
			}
			size = min(size, uint64(max(1, left)))
			dst = wire.AppendBytes(binary.AppendUvarint(dst, uint64(c.position)), p[offset%PageSize:][:size])
			work += v.WorkOfChunk()
		}
		c.position += int64(size)
	}
	return dst, work, false
}

// AddChunks writes the chunks of a piece into v, and passes their work to spend. It reports whether the piece is valid.
func AddChunks(v Chunked, piece []byte, m *value.Memory, spend func(units int64)) bool {
	for r := wire.NewReader(piece); r.Len() > 0; {
		spend(v.WorkOfChunk())
		b, offset := v.Locate(int64(r.Uvarint()))
		chunk := r.Bytes()
		if r.Failed() || b == nil || uint64(len(chunk)) > min(b.Len()-offset, PageSize) {
			return false
		}
		b.Write(m, offset, chunk)
	}
	return true
}
