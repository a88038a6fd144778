package value

import (
	"slices"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

const (
	// LongString is the length in bytes at or above which a change to a string must not copy all of it.
	LongString = 4 << 20

	pageSize = 32 << 10
)

// PagedString is a long string that has grown, or was changed while a view saw it. A change copies only the pages that it writes.
//
// A page that has been copied is in the pages slice; any other page is read from base. Bytes that are in neither are zero, and take no
// memory.
//
// Each node takes views at its own times, so a string may be paged on one node and not on another. Replies, and the work that is counted
// for a command, must not depend on the form.
type PagedString struct {
	base     []byte // the string from which this one was made
	pages    []page
	size     int
	baseBorn uint32
	added    int // the number of pages beyond base that take memory
}

type page struct {
	bytes *[pageSize]byte
	born  uint32
}

var _ Large = (*PagedString)(nil)

// NewPagedString returns a string that takes over base, which was created in the epoch born. Views may keep reading base.
func NewPagedString(base []byte, born uint32) *PagedString {
	p := &PagedString{base: base, baseBorn: born}
	p.grow(len(base))
	return p
}

func (p *PagedString) grow(size int) {
	p.size = max(p.size, size)
	p.pages = append(p.pages, make([]page, (p.size+pageSize-1)/pageSize-len(p.pages))...)
}

// basePage returns the part of page i that lies within base.
func (p *PagedString) basePage(i int) []byte {
	return p.base[min(i*pageSize, len(p.base)):min((i+1)*pageSize, len(p.base))]
}

// stored returns the bytes of page i. If the result is shorter than a page, the rest of the page is zero.
func (p *PagedString) stored(i int) []byte {
	if copied := p.pages[i].bytes; copied != nil {
		return copied[:]
	}
	return p.basePage(i)
}

// Splice writes v at offset, like the package-level Splice. No view may see p itself; see Fork.
func (p *PagedString) Splice(m *Memory, offset int, v []byte) {
	if m.Journaling() && offset+len(v) > p.size {
		m.Journal(Undo{Target: (*grownString)(p), At: p.size})
	}
	p.grow(offset + len(v))
	for len(v) > 0 {
		bigcopy.Yield()
		i, at := offset/pageSize, offset%pageSize
		n, born := min(len(v), pageSize-at), p.baseBorn
		if p.pages[i].bytes != nil {
			born = p.pages[i].born
		} else if i*pageSize >= len(p.base) {
			p.added++
		}
		if old := p.stored(i); at+n > len(old) || !m.Private(born) {
			p.pages[i] = page{new([pageSize]byte), m.Epoch}
			copy(p.stored(i), old)
		}
		m.Overwriting(p.stored(i)[at : at+n])
		copy(p.stored(i)[at:], v[:n])
		offset += n
		v = v[n:]
	}
}

// Compact writes up to limit copied pages back into base, so that they no longer take memory twice. It reports whether more pages can be
// written back. The Memory must have no view.
func (p *PagedString) Compact(limit int) (more bool) {
	for i := 0; i < len(p.pages) && min((i+1)*pageSize, p.size) <= len(p.base); i++ {
		if p.pages[i].bytes == nil {
			continue
		}
		limit--
		if limit < 0 {
			return true
		}
		copy(p.basePage(i), p.stored(i))
		p.pages[i] = page{}
	}
	return false
}

// Len returns 0: a string has no elements.
func (p *PagedString) Len() int { return 0 }

// Bytes returns the length of the string.
func (p *PagedString) Bytes() int64 { return int64(p.size) }

// Unallocated implements Sparse.
func (p *PagedString) Unallocated() int64 { return int64(max(0, p.size-len(p.base)-p.added*pageSize)) }

// CellBytes returns 0: the string uses no cells.
func (p *PagedString) CellBytes() int64 { return 0 }

// Fork implements Large.
func (p *PagedString) Fork(*Memory) Large {
	c := *p
	c.pages = slices.Clone(p.pages)
	return &c
}

// CopyTo implements Large.
func (p *PagedString) CopyTo(to *Memory, _ Cells) Large {
	return NewPagedString(String{Paged: p}.join(0, p.size), to.Epoch)
}

// FreeSome does nothing.
func (p *PagedString) FreeSome(*Memory, int) (freed int, done bool) { return 0, true }

// Defragment does nothing.
func (p *PagedString) Defragment(*Memory, uint32, int) (next uint32, more bool) { return 0, false }

// A grownString is a PagedString whose size was Undo.At. The bytes that it has gained are zero again by the time of the undo.
type grownString PagedString

// Undo implements Undoer.
func (p *grownString) Undo(_ *Memory, u *Undo) {
	pages := (u.At + pageSize - 1) / pageSize
	clear(p.pages[pages:])
	p.pages = p.pages[:pages]
	p.size = u.At
}
