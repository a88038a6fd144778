package paged

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/redraftdb/redraft/fsm/value"
)

// PageSize is the size in bytes of a page of Bytes. Adding an item to a filter or a sketch changes about ten pages, and the list of pages
// adds 0.4% to the size.
const PageSize = 8 << 10

// Bytes is a fixed number of bytes in copy-on-write pages, for the value of a key. A page takes memory once it is written.
//
// Copies of the struct share the list of pages and the pages. Before a change, Bytes copies the list and the affected page if a view can
// see them. So value.Large.Fork only has to copy the struct. During a savepoint, changes in place are journaled.
//
// All offsets must be in range.
type Bytes struct {
	size  uint64
	pages []bytePage // nil while all bytes are zero
	born  uint32     // the epoch in which the list of pages was made

	allocated uint64 // the size of the pages that are not nil
}

type bytePage struct {
	bytes []byte // nil while all are zero
	born  uint32
}

// NewBytes returns size bytes that are zero. It allocates nothing.
func NewBytes(size uint64) Bytes { return Bytes{size: size} }

// Len returns the number of bytes.
func (b *Bytes) Len() uint64 { return b.size }

// Unallocated returns the size of the pages that take no memory yet; see value.Sparse.
func (b *Bytes) Unallocated() int64 { return int64(b.size - b.allocated) }

// Page returns the page with the given number, or nil if it was never written. The last page may be shorter than PageSize. The caller
// must not change it. Nodes may differ in which pages were written, so replies and counted work must not depend on that.
func (b *Bytes) Page(number uint64) []byte {
	if b.pages == nil {
		return nil
	}
	return b.pages[number].bytes
}

// WritablePage returns the page with the given number. It first allocates the page if necessary, or copies it if a view can see it.
func (b *Bytes) WritablePage(m *value.Memory, number uint64) []byte {
	return b.writable(m, number*PageSize, PageSize)
}

// writable returns the size bytes at an offset, or as many of them as are in its page, for the caller to change.
func (b *Bytes) writable(m *value.Memory, offset, size uint64) []byte {
	number := offset / PageSize
	if b.pages == nil {
		b.pages = make([]bytePage, (b.size+PageSize-1)/PageSize)
		b.born = m.Epoch
	} else if !m.Private(b.born) {
		b.pages = slices.Clone(b.pages)
		b.born = m.Epoch
	}
	p := &b.pages[number]
	if old := p.bytes; old == nil || !m.Private(p.born) {
		*p = bytePage{make([]byte, min(PageSize, b.size-number*PageSize)), m.Epoch}
		copy(p.bytes, old)
		b.allocated += uint64(len(p.bytes) - len(old))
		if old == nil && m.Journaling() {
			m.Hold(len(p.bytes))
			m.Journal(value.Undo{Target: p})
			return p.part(offset, size)
		}
	}
	part := p.part(offset, size)
	m.Overwriting(part)
	return part
}

func (p *bytePage) part(offset, size uint64) []byte {
	rest := p.bytes[offset%PageSize:]
	return rest[:min(size, uint64(len(rest)))]
}

// Undo implements value.Undoer for a page that was allocated.
func (p *bytePage) Undo(*value.Memory, *value.Undo) { *p = bytePage{} }

// Byte returns the byte at an offset.
func (b *Bytes) Byte(offset uint64) byte {
	if p := b.Page(offset / PageSize); p != nil {
		return p[offset%PageSize]
	}
	return 0
}

// SetByte overwrites the byte at an offset.
func (b *Bytes) SetByte(m *value.Memory, offset uint64, c byte) {
	b.writable(m, offset, 1)[0] = c
}

// Bit reports whether a bit is set. Bit 0 is the lowest bit of the first byte.
func (b *Bytes) Bit(bit uint64) bool { return b.Byte(bit/8)&(1<<(bit%8)) != 0 }

// SetBit sets a bit. If it is already set, no page is copied.
func (b *Bytes) SetBit(m *value.Memory, bit uint64) {
	if !b.Bit(bit) {
		b.writable(m, bit/8, 1)[0] |= 1 << (bit % 8)
	}
}

// Uint32 returns the little-endian number at an offset, which must be a multiple of 4.
func (b *Bytes) Uint32(offset uint64) uint32 {
	if p := b.Page(offset / PageSize); p != nil {
		return binary.LittleEndian.Uint32(p[offset%PageSize:])
	}
	return 0
}

// SetUint32 overwrites the little-endian number at an offset, which must be a multiple of 4.
func (b *Bytes) SetUint32(m *value.Memory, offset uint64, n uint32) {
	binary.LittleEndian.PutUint32(b.writable(m, offset, 4), n)
}

// Write overwrites the bytes starting at an offset.
func (b *Bytes) Write(m *value.Memory, offset uint64, data []byte) {
	for len(data) > 0 {
		n := copy(b.writable(m, offset, uint64(len(data))), data)
		offset += uint64(n)
		data = data[n:]
	}
}

// Pieces yields the bytes in the range [from, to). The caller must not change them.
func (b *Bytes) Pieces(from, to uint64) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var zeros []byte
		for at := from; at < to; {
			p := b.Page(at / PageSize)
			if p == nil {
				if zeros == nil {
					zeros = make([]byte, min(PageSize, b.size))
				}
				p = zeros
			}
			piece := p[at%PageSize:][:min(to-at, PageSize-at%PageSize)]
			at += uint64(len(piece))
			if !yield(piece) {
				return
			}
		}
	}
}

// Append appends the bytes in the range [from, to) to dst.
func (b *Bytes) Append(dst []byte, from, to uint64) []byte {
	dst = slices.Grow(dst, int(to-from))
	for piece := range b.Pieces(from, to) {
		dst = append(dst, piece...)
	}
	return dst
}

// CopyTo returns a copy that shares nothing with b.
func (b *Bytes) CopyTo(m *value.Memory) Bytes {
	c := NewBytes(b.size)
	for i, p := range b.pages {
		c.Write(m, uint64(i)*PageSize, p.bytes)
	}
	return c
}
