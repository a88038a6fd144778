package bloom

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value"
)

// Cut implements module.Value. The first piece is the header that BF.SCANDUMP returns.
func (f *filter) Cut() module.Cutter { return paged.NewCutter(f) }

// WorkOfHeader implements paged.Chunked. It is the work of making the layers and their lists of pages.
func (f *filter) WorkOfHeader() int64 {
	return call.WorkStore*int64(f.Len()) + f.Bytes()/paged.PageSize
}

// WorkOfChunk implements paged.Chunked.
func (f *filter) WorkOfChunk() int64 { return int64(f.Len()) + paged.PageSize/call.BytesPerUnit }

func addPiece(v module.Value, piece []byte, m *value.Memory, work module.Meter) (_ module.Value, ok bool) {
	if v != nil {
		return v, paged.AddChunks(v.(*filter), piece, m, work.Spend)
	}
	f, ok := parseHeader(piece)
	if !ok {
		return nil, false
	}
	work.Spend(f.WorkOfHeader())
	return f, true
}
