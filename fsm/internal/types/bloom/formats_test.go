package bloom

import (
	"bytes"
	"math"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/snapshot"
)

// The bytes of both formats are in testdata/chunks.txt.

func payloadOf(f *filter) []byte { return payloadWith(codec().Version, f.Save) }

// payloadWith returns a payload of DUMP, without the version and the checksum at its end.
func payloadWith(version int, write func(*snapshot.ModuleWriter)) []byte {
	b := snapshot.AppendPayload(nil, snapshot.Version, func(w *snapshot.Writer) {
		w.ModuleKey(nil, snapshot.ModuleID{Name: codec().Name, Version: version}, write)
	})
	return b[:len(b)-10]
}

func loadPayload(b []byte) (f *filter, ok bool) {
	rd, typ, ok := snapshot.OpenPayloadOptionalSum(slices.Concat(b, []byte{snapshot.Version, 9: 0}))
	if !ok || typ != snapshot.TypeModule2 {
		return nil, false
	}
	rd.AcceptModules(func(snapshot.ModuleID) bool { return true })
	if rd.CheckType(typ, nil) != nil {
		return nil, false
	}
	err := rd.ReadModule(func(r *snapshot.ModuleReader) error {
		v, err := load(r, newMemory())
		f, _ = v.(*filter)
		return err
	})
	return f, err == nil
}

// earlyPayload returns an empty filter for 13 items in a version before versionExpansion.
func earlyPayload(version int) []byte {
	return payloadWith(version, func(w *snapshot.ModuleWriter) {
		w.Unsigned(0)
		w.Unsigned(1)
		if version >= versionOptions {
			w.Unsigned(uint64(hash64))
		}
		w.Unsigned(13)
		w.Double(0.01)
		w.Unsigned(7)
		w.Double(9.585)
		if version >= versionBits {
			w.Unsigned(0)
			w.Unsigned(7)
		}
		w.String(make([]byte, 16))
		w.Unsigned(0)
	})
}

func TestEarlyVersions(t *testing.T) {
	for version, bits := range []uint64{124, 128, 128, 128} {
		f, ok := loadPayload(earlyPayload(version))
		if !ok || f.last().bits != bits || f.expansion != 2 || f.options == hash64 != (version >= versionOptions) {
			t.Fatalf("version %d: %+v", version, f)
		}
		checkUsable(t, f)
	}
}

func TestForgedFiltersAreRefused(t *testing.T) {
	for name, forge := range map[string]func(*filter, *layer){
		"no layer":       func(f *filter, _ *layer) { f.layers = nil },
		"many layers":    func(f *filter, _ *layer) { f.layers = slices.Repeat(f.layers, maxLayers+1) },
		"unknown option": func(f *filter, _ *layer) { f.options |= 16 },
		"no capacity":    func(_ *filter, l *layer) { l.capacity = 0 },
		"many items":     func(_ *filter, l *layer) { l.items = math.MaxUint64 },
		"no error rate":  func(_ *filter, l *layer) { l.errorRate = math.NaN() },
		"no hashes":      func(_ *filter, l *layer) { l.hashes, l.bitsPerItem = 0, 0 },
		"many hashes":    func(_ *filter, l *layer) { l.hashes, l.bitsPerItem = 693147181, 1e9 },
		"no bits":        func(_ *filter, l *layer) { l.bits, l.bitmap = 0, paged.Bytes{} },
		"bits outside":   func(_ *filter, l *layer) { l.bits++ },
		"power outside":  func(_ *filter, l *layer) { l.power = 64 },
		"huge":           func(_ *filter, l *layer) { l.bits, l.bitmap = 8<<40, paged.NewBytes(1<<40) },
		"overflow":       func(_ *filter, l *layer) { l.bitmap = paged.NewBytes(l.bitmap.Len() + 1<<61) },
	} {
		f := filled(newMemory(), 10, 0)
		forge(f, f.last())
		if _, ok := parseHeader(f.Header()); ok {
			t.Errorf("%s: the header is accepted", name)
		}
		if f.Bytes() < 1<<20 {
			if _, ok := loadPayload(payloadOf(f)); ok {
				t.Errorf("%s: the payload is accepted", name)
			}
		}
	}
}

// checkUsable adds items to a filter that was accepted. The result must be accepted again.
func checkUsable(t *testing.T, f *filter) {
	items := numbered(0, 20)
	for i, o := range f.addAll(newMemory(), items) {
		if o == added && !f.has(f.hash(items[i])) {
			t.Fatalf("item %d is missing", i)
		}
	}
	if again, ok := parseHeader(f.Header()); !ok || !bytes.Equal(again.Header(), f.Header()) {
		t.Fatal("the header cannot be loaded")
	}
	if f.Bytes() < 1<<20 {
		if again, ok := loadPayload(payloadOf(f)); !ok || !bytes.Equal(payloadOf(again), payloadOf(f)) {
			t.Fatal("the payload cannot be loaded")
		}
	}
}

func FuzzBloomHeader(f *testing.F) {
	f.Add(filled(newMemory(), 2, 5).Header())
	f.Fuzz(func(t *testing.T, b []byte) {
		if loaded, ok := parseHeader(b); ok {
			checkUsable(t, loaded)
		}
	})
}

func FuzzBloomPayload(f *testing.F) {
	f.Add(payloadOf(filled(newMemory(), 2, 5)))
	for version := range versionExpansion {
		f.Add(earlyPayload(version))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		testsize.WithinSecond(t)
		if loaded, ok := loadPayload(b); ok {
			checkUsable(t, loaded)
		}
	})
}
