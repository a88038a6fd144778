package posting

import (
	"encoding/binary"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/wire"
)

// docs/internals/formats/search-index.md describes the bytes of a block. They depend only on its content.

// AppendEncoded appends the block in the form that Loader.Read takes.
func (b *Block) AppendEncoded(dst []byte) []byte {
	dst = binary.AppendUvarint(wire.AppendBytes(dst, b.Term), uint64(b.high))
	if b.many == nil {
		few := b.few
		slices.Sort(few[:b.count])
		dst = binary.AppendUvarint(dst, uint64(b.count))
		for _, low := range few[:b.count] {
			dst = binary.LittleEndian.AppendUint16(dst, low)
		}
		return dst
	}
	dst = binary.AppendUvarint(dst, uint64(b.Len()))
	for doc := range roaring.Values(&b.many.docs) {
		dst = binary.LittleEndian.AppendUint16(dst, uint16(doc))
	}
	if b.many.repeats == nil {
		return append(dst, 0)
	}
	dst = binary.AppendUvarint(dst, b.many.repeats.GetCardinality())
	for repeat := range roaring.Values(b.many.repeats) {
		dst = binary.LittleEndian.AppendUint32(dst, repeat)
	}
	return dst
}

// A Loader makes a Table from blocks that arrive in order. The zero Loader is ready to use.
type Loader struct {
	table   *Table
	last    Block
	numbers []uint32 // a buffer
}

// Read adds a block that Block.AppendEncoded has written. It returns false if the block is incomplete, or out of order.
func (l *Loader) Read(r *wire.Reader) bool {
	term := l.last.Term
	if encoded := r.Bytes(); string(encoded) != term {
		term = string(encoded)
	}
	b := emptyBlock(term, uint32(r.Uvarint())<<16)
	l.readNumbers(r, 2, b.First())
	if len(l.numbers) == 0 || (l.table != nil && !less(l.last, b)) {
		return false
	}
	b.fill(l.numbers)
	if b.many != nil {
		l.readNumbers(r, 4, 0)
		b.many.fillRepeats(l.numbers)
	}
	l.add(b)
	return !r.Failed()
}

// readNumbers reads a count, and that many numbers of 2 or 4 bytes into l.numbers. It adds base to each.
func (l *Loader) readNumbers(r *wire.Reader, size int, base uint32) {
	l.numbers = l.numbers[:0]
	for encoded := r.Next(min(r.Uvarint(), BlockIDs+1) * uint64(size)); len(encoded) > 0; encoded = encoded[size:] {
		if size == 2 {
			l.numbers = append(l.numbers, base+uint32(binary.LittleEndian.Uint16(encoded)))
		} else {
			l.numbers = append(l.numbers, base+binary.LittleEndian.Uint32(encoded))
		}
	}
}

// add adds a block that follows all earlier ones.
func (l *Loader) add(b Block) {
	if l.table == nil || b.Term != l.last.Term {
		l.Table().size.Terms++
	}
	l.table.blocks.Load(b)
	l.table.size.Postings += int64(b.Len())
	l.table.size.Bytes += b.bytes()
	l.last = b
}

// Table returns the table. The Loader must not be used afterwards.
func (l *Loader) Table() *Table {
	if l.table == nil {
		l.table = NewTable()
	}
	return l.table
}

// fill puts documents into an empty block.
func (b *Block) fill(docs []uint32) {
	if len(docs) > maxFew {
		b.many = new(bitmap)
		b.many.docs.AddMany(docs)
		return
	}
	b.count = uint16(len(docs))
	for i, doc := range docs {
		b.few[i] = uint16(doc)
	}
}

func (m *bitmap) fillRepeats(repeats []uint32) {
	if len(repeats) > 0 {
		m.repeats = roaring.BitmapOf(repeats...)
	}
}
