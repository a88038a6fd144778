package bloom

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A cutter divides a filter into pieces for a slot move. The first piece is the header that BF.SCANDUMP returns. The other pieces contain
// chunks, each preceded by the iterator of its start. Pages that were never written are left out.
type cutter struct {
	filter   *filter
	iterator int64 // of the next chunk; 0 before the header
}

// Cut implements module.Value.
func (f *filter) Cut() module.Cutter { return &cutter{filter: f} }

// Next implements module.Cutter.
func (c *cutter) Next(dst []byte, room int64) (_ []byte, work int64, more bool) {
	f, start := c.filter, len(dst)
	if c.iterator == 0 {
		c.iterator = firstIterator
		return append(dst, f.header()...), f.workOfHeader(), true
	}
	for b, offset := f.seek(c.iterator); b != nil; b, offset = f.seek(c.iterator) {
		size := min(b.Len()-offset, paged.PageSize-offset%paged.PageSize)
		if p := b.Page(offset / paged.PageSize); p != nil {
			left := room - work - int64(len(dst)-start)
			if left <= 0 && len(dst) > start {
				return dst, work, true
			}
			size = min(size, uint64(max(1, left)))
			dst = wire.AppendBytes(binary.AppendUvarint(dst, uint64(c.iterator)), p[offset%paged.PageSize:][:size])
			work += f.workOfChunk()
		}
		c.iterator += int64(size)
	}
	return dst, work, false
}

// workOfHeader is the work of making the layers and their lists of pages.
func (f *filter) workOfHeader() int64 {
	return call.WorkStore*int64(f.Len()) + f.Bytes()/paged.PageSize
}

// workOfChunk is the work of finding a page, and of making it.
func (f *filter) workOfChunk() int64 { return int64(f.Len()) + paged.PageSize/call.BytesPerUnit }

func addPiece(v module.Value, piece []byte, m *value.Memory, work module.Meter) (_ module.Value, ok bool) {
	if v == nil {
		f, ok := parseHeader(piece)
		if !ok {
			return nil, false
		}
		work.Spend(f.workOfHeader())
		return f, true
	}
	f := v.(*filter)
	for r := wire.NewReader(piece); r.Len() > 0; {
		work.Spend(f.workOfChunk())
		b, offset := f.seek(int64(r.Uvarint()))
		chunk := r.Bytes()
		if r.Failed() || b == nil || uint64(len(chunk)) > min(b.Len()-offset, paged.PageSize) {
			return nil, false
		}
		b.Write(m, offset, chunk)
	}
	return f, true
}
