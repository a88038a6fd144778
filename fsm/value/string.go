package value

import (
	"iter"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// String is a string in either form, for reading. The zero String is empty. The bytes that its methods return must not be changed.
type String struct {
	Flat  []byte // the bytes, if Paged is nil
	Paged *PagedString
}

// Len returns the length in bytes.
func (s String) Len() int {
	if s.Paged != nil {
		return s.Paged.size
	}
	return len(s.Flat)
}

// Bytes returns all bytes. For a paged string that is a copy.
func (s String) Bytes() []byte { return s.Range(0, s.Len()) }

// Range returns the bytes at the offsets in [from, to), clamped to the length of the string. It copies them if they are in
// several pages.
func (s String) Range(from, to int) []byte {
	from, to = min(from, s.Len()), min(to, s.Len())
	if s.Paged == nil {
		return s.Flat[from:to]
	}
	if from == to {
		return nil
	}
	if b, at := s.Paged.stored(from/pageSize), from%pageSize; at+to-from <= len(b) {
		return b[at : at+to-from]
	}
	return s.join(from, to)
}

// join returns a copy of a range.
func (s String) join(from, to int) []byte {
	b := bigcopy.Reserve(to - from)
	for piece := range s.Pieces(from, to) {
		b = append(b, piece...)
	}
	return b
}

// Pieces yields the bytes of a range, which must be inside the string, in pieces of at most a page.
func (s String) Pieces(from, to int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var zeros []byte
		for at := from; at < to; {
			bigcopy.Yield()
			piece := s.storedAt(at)
			if len(piece) == 0 {
				if zeros == nil {
					zeros = make([]byte, min(to-at, pageSize))
				}
				piece = zeros
			}
			piece = piece[:min(len(piece), to-at, pageSize-at%pageSize)]
			at += len(piece)
			if !yield(piece) {
				return
			}
		}
	}
}

// storedAt returns the stored bytes from offset onward; for a paged string, at most to the end of the page. An empty result means that the
// rest of the page is zero.
func (s String) storedAt(offset int) []byte {
	if s.Paged == nil {
		return s.Flat[offset:]
	}
	b := s.Paged.stored(offset / pageSize)
	return b[min(offset%pageSize, len(b)):]
}

// Field returns the value of a bit field. offset is in bits. Bits after the end of the string are 0.
func (s String) Field(f BitField, offset uint64) int64 {
	first, end := f.Span(offset)
	return f.Get(s.Range(int(first), int(end)), offset&7)
}

// CountBits returns the number of set bits at the positions in [from, to), like the package-level CountBits.
func (s String) CountBits(from, to uint64) (n int) {
	start := from &^ 7
	for piece := range s.Pieces(int(from/8), int((to+7)/8)) {
		end := start + 8*uint64(len(piece))
		n += CountBits(piece, max(from, start)-start, min(to, end)-start)
		start = end
	}
	return n
}

// FindBit returns the position of the first bit in [from, to) that equals want, like the package-level FindBit.
func (s String) FindBit(want byte, from, to uint64) (at uint64, ok bool) {
	start := from &^ 7
	for piece := range s.Pieces(int(from/8), int((to+7)/8)) {
		end := start + 8*uint64(len(piece))
		at, ok = FindBit(piece, want, max(from, start)-start, min(to, end)-start)
		if ok {
			return start + at, true
		}
		start = end
	}
	return 0, false
}

// cloneLong returns a copy of b, which may be hundreds of megabytes long. The result is never nil.
func cloneLong(b []byte) []byte { return bigcopy.Append(bigcopy.Reserve(len(b)), b) }
