package topk

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// The RDB encoding has the shape, a string with the buckets, a string with a record for each slot, and each slot's item with a zero byte
// at its end. A record is the memory of a C struct, and has slotBytes bytes. These are the offsets of its 32-bit fields. The 8 bytes before
// the count are a pointer, which has no meaning in a file.
const (
	recordFingerprint = 0
	recordLength      = 4
	recordCount       = 16
	recordPadding     = 20 // Redis ignores it, and writes 0. In the first record, it holds sketch.collisions
)

var errInvalid = errors.New("the sizes of the top-k sketch contradict each other, or exceed the limits")

func codec() module.Codec {
	return module.Codec{Name: "TopK-TYPE", Version: 0, Load: load, AddPiece: addPiece}
}

// Codec implements module.Value.
func (s *sketch) Codec() module.Codec { return codec() }

// Save implements module.Value.
func (s *sketch) Save(w *snapshot.ModuleWriter) {
	w.Unsigned(s.k)
	w.Unsigned(s.width)
	w.Unsigned(s.depth)
	w.Double(float64(s.decay))
	w.StringPieces(int(s.bucketsSize()), s.buckets.Pieces(0, s.bucketsSize()))
	w.StringPieces(int(s.slotsSize()), s.records)
	var terminated []byte
	for i := range s.top.k {
		terminated = append(terminated[:0], s.top.at(i).item...)
		terminated = append(terminated, 0)
		w.String(terminated)
	}
}

// records yields the record of each slot.
func (s *sketch) records(yield func([]byte) bool) {
	record := make([]byte, slotBytes)
	padding := s.collisions
	for i := range s.top.k {
		sl := s.top.at(i)
		binary.LittleEndian.PutUint32(record[recordFingerprint:], sl.fingerprint)
		binary.LittleEndian.PutUint32(record[recordLength:], uint32(len(sl.item)))
		binary.LittleEndian.PutUint32(record[recordCount:], sl.count)
		binary.LittleEndian.PutUint32(record[recordPadding:], padding)
		if !yield(record) {
			return
		}
		padding = 0
	}
}

func load(r *snapshot.ModuleReader, m *value.Memory) (module.Value, error) {
	s, ok := newSketch(shape{k: r.Unsigned(), width: r.Unsigned(), depth: r.Unsigned(), decay: decay(r.Double())})
	if !ok {
		return nil, errInvalid
	}
	s.buckets = paged.Load(r, m, s.bucketsSize())
	if s.buckets.Len() != s.bucketsSize() {
		return nil, errInvalid
	}

	records := paged.Load(r, m, s.slotsSize())
	if records.Len() != s.slotsSize() {
		return nil, errInvalid
	}
	s.collisions = records.Uint32(recordPadding)
	for i := range s.top.k {
		record := slotBytes * uint64(i)
		s.top.set(i, slot{
			fingerprint: records.Uint32(record + recordFingerprint),
			count:       records.Uint32(record + recordCount),
		})
	}

	// The lengths in the records are ignored, because Redis 8.6 saves an item only up to its first zero byte.
	for i := range s.top.k {
		item, terminated := bytes.CutSuffix(r.String(), []byte{0})
		if !terminated {
			return nil, errInvalid
		}
		sl := s.top.at(i)
		sl.item = string(item)
		s.top.set(i, sl)
	}
	return s, nil
}
