package bloom

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/internal/paged"
)

// BF.SCANDUMP returns a filter as a header, and then its bitmaps in chunks. No chunk spans two bitmaps. An iterator is a position in the
// concatenated bitmaps, counted from 1. Each chunk comes with the iterator that points just past its end, and the header comes
// with paged.FirstPosition.
const maxChunk = 16 << 20

// A filterHeader starts the header, and is followed by one layerHeader per layer. They are little-endian, without padding.
type filterHeader struct {
	Items                      int64
	Layers, Options, Expansion uint32
}

type layerHeader struct {
	Bytes, Bits, Items     uint64
	ErrorRate, BitsPerItem float64
	Hashes                 uint32
	Capacity               uint64
	Power                  uint8
}

// Header implements paged.Chunked.
func (f *filter) Header() []byte {
	// Append fails only for types without a fixed size.
	b, _ := binary.Append(nil, binary.LittleEndian,
		filterHeader{sum(f.layers).items, uint32(len(f.layers)), uint32(f.options), uint32(f.expansion)})
	for _, l := range f.layers {
		b, _ = binary.Append(b, binary.LittleEndian,
			layerHeader{l.bitmap.Len(), l.bits, l.items, l.errorRate, l.bitsPerItem, uint32(l.hashes), l.capacity, uint8(l.power)})
	}
	return b
}

// parseHeader returns the filter that a header describes. Its bitmaps are zero, and take no memory yet.
func parseHeader(b []byte) (f *filter, ok bool) {
	var head filterHeader
	n, err := binary.Decode(b, binary.LittleEndian, &head)
	if err != nil || head.Layers > maxLayers {
		return nil, false
	}
	f = &filter{options: options(head.Options), expansion: uint64(head.Expansion)}
	b = b[n:]
	for range head.Layers {
		var h layerHeader
		n, err = binary.Decode(b, binary.LittleEndian, &h)
		if err != nil {
			return nil, false
		}
		f.layers = append(f.layers, layer{capacity: h.Capacity, items: h.Items, errorRate: h.ErrorRate, bitsPerItem: h.BitsPerItem,
			hashes: uint64(h.Hashes), bits: h.Bits, power: uint64(h.Power), bitmap: paged.NewBytes(h.Bytes)})
		b = b[n:]
	}
	return f, len(b) == 0 && f.valid() && sum(f.layers).items == head.Items
}

// Locate returns the bitmap and the offset that an iterator points to. b is nil if the iterator is out of range.
func (f *filter) Locate(iterator int64) (b *paged.Bytes, offset uint64) {
	if iterator < paged.FirstPosition {
		return nil, 0
	}
	offset = uint64(iterator - paged.FirstPosition)
	for i := range f.layers {
		b = &f.layers[i].bitmap
		if offset < b.Len() {
			return b, offset
		}
		offset -= b.Len()
	}
	return nil, 0
}
