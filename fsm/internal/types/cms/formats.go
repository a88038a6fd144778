package cms

import (
	"encoding/binary"
	"errors"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/snapshot"
)

var errInvalid = errors.New("the sizes of the count-min sketch contradict each other, or exceed the limit")

func codec() module.Codec { return module.Codec{Name: "CMSk-TYPE", Load: load, AddPiece: addPiece} }

// Codec implements module.Value.
func (s *sketch) Codec() module.Codec { return codec() }

// Save implements module.Value.
func (s *sketch) Save(w *snapshot.ModuleWriter) {
	w.Unsigned(s.width)
	w.Unsigned(s.depth)
	w.Unsigned(s.total)
	w.StringPieces(int(s.counters.Len()), s.counters.Pieces(0, s.counters.Len()))
}

func load(r *snapshot.ModuleReader, m *value.Memory) (module.Value, error) {
	s, ok := newSketch(r.Unsigned(), r.Unsigned())
	if !ok {
		return nil, errInvalid
	}
	s.total = r.Unsigned()
	size := s.counters.Len()
	s.counters = paged.Load(r, m, size)
	if s.counters.Len() != size {
		return nil, errInvalid
	}
	return s, nil
}

// Cut implements module.Value.
func (s *sketch) Cut() module.Cutter { return paged.NewCutter(s) }

// Header implements paged.Chunked. It returns the width, the depth and the total as varints.
func (s *sketch) Header() []byte {
	b := binary.AppendUvarint(nil, s.width)
	b = binary.AppendUvarint(b, s.depth)
	return binary.AppendUvarint(b, s.total)
}

// Locate implements paged.Chunked.
func (s *sketch) Locate(position int64) (b *paged.Bytes, offset uint64) {
	offset = uint64(position - paged.FirstPosition)
	if offset >= s.counters.Len() {
		return nil, 0
	}
	return &s.counters, offset
}

// WorkOfHeader implements paged.Chunked. It is the work of making the sketch and its list of pages.
func (s *sketch) WorkOfHeader() int64 { return call.WorkStore + s.Bytes()/paged.PageSize }

// WorkOfChunk implements paged.Chunked.
func (s *sketch) WorkOfChunk() int64 { return paged.PageSize / call.BytesPerUnit }

func addPiece(v module.Value, piece []byte, m *value.Memory, work module.Meter) (_ module.Value, ok bool) {
	if v != nil {
		return v, paged.AddChunks(v.(*sketch), piece, m, work.Spend)
	}
	r := wire.NewReader(piece)
	s, ok := newSketch(r.Uvarint(), r.Uvarint())
	total := r.Uvarint()
	if !ok || r.Failed() || r.Len() > 0 {
		return nil, false
	}
	s.total = total
	work.Spend(s.WorkOfHeader())
	return s, true
}
