package bloom

import (
	"errors"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// The versions of the encoding, named for what they added.
const (
	versionBits      = 1
	versionOptions   = 2
	versionExpansion = 4
)

var errInvalid = errors.New("the sizes of the Bloom filter contradict each other, or exceed the limits")

func codec() module.Codec {
	return module.Codec{Name: "MBbloom--", Version: versionExpansion, Load: load, AddPiece: addPiece}
}

// Codec implements module.Value.
func (f *filter) Codec() module.Codec { return codec() }

// Save implements module.Value.
func (f *filter) Save(w *snapshot.ModuleWriter) {
	w.Signed(sum(f.layers).items)
	w.Unsigned(uint64(len(f.layers)))
	w.Unsigned(uint64(f.options))
	w.Unsigned(f.expansion)
	for _, l := range f.layers {
		w.Unsigned(l.capacity)
		w.Double(l.errorRate)
		w.Unsigned(l.hashes)
		w.Double(l.bitsPerItem)
		w.Unsigned(l.bits)
		w.Unsigned(l.power)
		w.StringPieces(int(l.bitmap.Len()), l.bitmap.Pieces(0, l.bitmap.Len()))
		w.Unsigned(l.items)
	}
}

func load(r *snapshot.ModuleReader, m *value.Memory) (module.Value, error) {
	f := &filter{expansion: 2}
	items := r.Signed()
	layers := r.Unsigned()
	if r.ID().Version >= versionOptions {
		f.options = options(r.Unsigned())
	}
	if r.ID().Version >= versionExpansion {
		f.expansion = r.Unsigned()
	}
	if layers > maxLayers {
		return nil, errInvalid
	}
	for ; layers > 0 && r.Err() == nil; layers-- {
		f.layers = append(f.layers, loadLayer(r, m))
	}
	if !f.valid() || sum(f.layers).items != items {
		return nil, errInvalid
	}
	return f, nil
}

func loadLayer(r *snapshot.ModuleReader, m *value.Memory) layer {
	l := layer{capacity: r.Unsigned(), errorRate: r.Double(), hashes: r.Unsigned(), bitsPerItem: r.Double()}
	if r.ID().Version >= versionBits {
		l.bits = r.Unsigned()
		l.power = r.Unsigned()
	} else if bits := float64(l.capacity) * l.bitsPerItem; 0 < bits && bits <= 8*maxBytes {
		// The range check matters, because CPUs differ in how they convert a float that is out of range.
		l.bits = uint64(bits)
	}
	l.bitmap = paged.Load(r, m, maxBytes)
	l.items = r.Unsigned()
	if l.bits == 0 && l.power > 0 { // early versions of RedisBloom stored either bits or power, but not both
		l.bits = 8 * l.bitmap.Len()
	}
	return l
}
