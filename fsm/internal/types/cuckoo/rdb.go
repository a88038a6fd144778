package cuckoo

import (
	"errors"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// versionShape is the version of the encoding that added the deletions, the bucket size, the iterations and the expansion. Before it,
// these had the values that are now the defaults.
const versionShape = 4

var errInvalid = errors.New("the sizes of the cuckoo filter contradict each other, or exceed the limits")

func codec() module.Codec {
	return module.Codec{Name: "MBbloomCF", Version: versionShape, Load: load, AddPiece: addPiece}
}

// Codec implements module.Value.
func (f *filter) Codec() module.Codec { return codec() }

// Save implements module.Value.
func (f *filter) Save(w *snapshot.ModuleWriter) {
	w.Unsigned(uint64(len(f.layers)))
	w.Unsigned(f.buckets)
	w.Unsigned(f.items)
	w.Unsigned(f.deletes)
	w.Unsigned(f.bucketSize)
	w.Unsigned(f.iterations)
	w.Unsigned(f.expansion)
	for _, l := range f.layers {
		w.Unsigned(l.buckets)
		w.StringPieces(int(l.slots.Len()), l.slots.Pieces(0, l.slots.Len()))
	}
}

func load(r *snapshot.ModuleReader, m *value.Memory) (module.Value, error) {
	hasShape := r.ID().Version >= versionShape
	s := defaultSettings().shape()
	var deletes uint64
	layers := r.Unsigned()
	s.buckets = r.Unsigned()
	items := r.Unsigned()
	if hasShape {
		deletes = r.Unsigned()
		s.bucketSize = r.Unsigned()
		s.iterations = r.Unsigned()
		s.expansion = r.Unsigned()
	}
	f, ok := emptyFilter(s, layers, r)
	if !ok {
		return nil, errInvalid
	}
	f.items = items
	f.deletes = deletes
	for i := range f.layers {
		l := &f.layers[i]
		buckets := s.buckets
		if hasShape {
			buckets = r.Unsigned()
		}
		size := l.slots.Len()
		l.slots = paged.Load(r, m, size)
		if buckets != l.buckets || l.slots.Len() != size {
			return nil, errInvalid
		}
	}
	return f, nil
}
