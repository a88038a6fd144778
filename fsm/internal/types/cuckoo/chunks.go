package cuckoo

import (
	"encoding/binary"
	"sort"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value"
)

// CF.SCANDUMP returns a filter as a header, and then its layers in chunks. No chunk spans two layers. An iterator is a position in the
// concatenated layers. Each chunk comes with the iterator that points just past its end, and the header comes with paged.FirstPosition.
// The pieces of a move begin with the same header.
const maxChunk = 16 << 20

// A header is little-endian, without padding.
type header struct {
	Items, Buckets, Deletes, Layers   uint64
	BucketSize, Iterations, Expansion uint16
}

const headerSize = 4*8 + 3*2

// Header implements paged.Chunked.
func (f *filter) Header() []byte {
	h := header{Items: f.items, Buckets: f.buckets, Deletes: f.deletes, Layers: uint64(len(f.layers)),
		BucketSize: uint16(f.bucketSize), Iterations: uint16(f.iterations), Expansion: uint16(f.expansion)}
	b, _ := binary.Append(nil, binary.LittleEndian, h) // it fails only for types without a fixed size
	return b
}

// parseHeader returns the filter that a header describes. Its slots are empty, and take no memory yet.
func parseHeader(b []byte, work module.Meter) (f *filter, ok bool) {
	var h header
	n, err := binary.Decode(b, binary.LittleEndian, &h)
	if err != nil || n != len(b) {
		return nil, false
	}
	s := shape{buckets: h.Buckets, bucketSize: uint64(h.BucketSize), iterations: uint64(h.Iterations), expansion: uint64(h.Expansion)}
	f, ok = emptyFilter(s, h.Layers, work)
	if !ok {
		return nil, false
	}
	f.items = h.Items
	f.deletes = h.Deletes
	return f, true
}

// emptyFilter is like newFilter, but for any number of layers. It counts the work of making them.
func emptyFilter(s shape, layers uint64, work module.Meter) (f *filter, ok bool) {
	f, ok = newFilter(s)
	if !ok || layers == 0 || layers > maxLayers {
		return nil, false
	}
	work.Spend(call.WorkStore * int64(layers))
	for range layers - 1 {
		next, ok := f.nextLayer()
		if !ok {
			return nil, false
		}
		f.layers = append(f.layers, next)
	}
	return f, true
}

// Locate implements paged.Chunked.
func (f *filter) Locate(position int64) (b *paged.Bytes, offset uint64) {
	slot := uint64(position - paged.FirstPosition)
	i := sort.Search(len(f.layers), func(i int) bool { return slot < f.layers[i].end() })
	if i == len(f.layers) {
		return nil, 0
	}
	return &f.layers[i].slots, slot - f.layers[i].start
}

// Cut implements module.Value.
func (f *filter) Cut() module.Cutter { return paged.NewCutter(f) }

// WorkOfHeader implements paged.Chunked.
func (f *filter) WorkOfHeader() int64 {
	return call.WorkStore*int64(len(f.layers)) + f.workOfPageLists()
}

func (f *filter) workOfPageLists() int64 { return f.Bytes() / paged.PageSize }

// WorkOfChunk implements paged.Chunked.
func (f *filter) WorkOfChunk() int64 { return call.WorkFind + paged.PageSize/call.BytesPerUnit }

func addPiece(v module.Value, piece []byte, m *value.Memory, work module.Meter) (_ module.Value, ok bool) {
	if v != nil {
		return v, paged.AddChunks(v.(*filter), piece, m, work.Spend)
	}
	f, ok := parseHeader(piece, work)
	if !ok {
		return nil, false
	}
	work.Spend(f.workOfPageLists())
	return f, true
}
