package bloom

import (
	"iter"
	"slices"

	"github.com/redraftdb/redraft/fsm/value"
)

// pageSize is the size of a page in bytes. Adding an item changes about ten pages, and the list of pages adds 0.4% to a bitmap's size.
const pageSize = 8 << 10

// A bitmap is a fixed number of bytes in copy-on-write pages. Copies of the struct share the list of pages and the pages. Before a
// change, the bitmap copies the list and the affected page if a view can see them.
type bitmap struct {
	size  uint64 // bytes
	pages []page // nil while all bytes are zero
	born  uint32 // the epoch in which the list of pages was made
}

type page struct {
	bytes []byte // nil while all are zero
	born  uint32
}

// page returns the page with the given number, or nil if it was never written.
func (b *bitmap) page(number uint64) []byte {
	if b.pages == nil {
		return nil
	}
	return b.pages[number].bytes
}

// writablePage returns the page with the given number. It first allocates the page if necessary, or copies it if a view can see it.
func (b *bitmap) writablePage(m *value.Memory, number uint64) []byte {
	if b.pages == nil {
		b.pages = make([]page, (b.size+pageSize-1)/pageSize)
		b.born = m.Epoch
	} else if !m.Private(b.born) {
		b.pages = slices.Clone(b.pages)
		b.born = m.Epoch
	}
	p := &b.pages[number]
	if old := p.bytes; old == nil || !m.Private(p.born) {
		*p = page{make([]byte, min(pageSize, b.size-number*pageSize)), m.Epoch}
		copy(p.bytes, old)
	}
	return p.bytes
}

// has reports whether a bit is set. Bit 0 is the lowest bit of the first byte.
func (b *bitmap) has(bit uint64) bool {
	p := b.page(bit / 8 / pageSize)
	return p != nil && p[bit/8%pageSize]&(1<<(bit%8)) != 0
}

func (b *bitmap) set(m *value.Memory, bit uint64) {
	if !b.has(bit) {
		b.writablePage(m, bit/8/pageSize)[bit/8%pageSize] |= 1 << (bit % 8)
	}
}

// write overwrites the bytes starting at an offset. They must be inside the bitmap.
func (b *bitmap) write(m *value.Memory, offset uint64, data []byte) {
	for len(data) > 0 {
		n := copy(b.writablePage(m, offset/pageSize)[offset%pageSize:], data)
		offset += uint64(n)
		data = data[n:]
	}
}

// pieces yields the bytes in the range [from, to). The caller must not change them.
func (b *bitmap) pieces(from, to uint64) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var zeros []byte
		for at := from; at < to; {
			p := b.page(at / pageSize)
			if p == nil {
				if zeros == nil {
					zeros = make([]byte, min(pageSize, b.size))
				}
				p = zeros
			}
			piece := p[at%pageSize:][:min(to-at, pageSize-at%pageSize)]
			at += uint64(len(piece))
			if !yield(piece) {
				return
			}
		}
	}
}

// copyTo returns a bitmap that shares nothing with b.
func (b *bitmap) copyTo(m *value.Memory) bitmap {
	c := bitmap{size: b.size}
	for i, p := range b.pages {
		c.write(m, uint64(i)*pageSize, p.bytes)
	}
	return c
}
