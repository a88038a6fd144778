package cuckoo

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/snapshot"
)

// The bytes of the payload, the header and the chunks are in testdata/chunks.txt.

func payloadOf(v *filter) []byte { return payloadWith(codec().Version, v.Save) }

// payloadWith returns a payload of DUMP, without the version and the checksum at its end.
func payloadWith(version int, write func(*snapshot.ModuleWriter)) []byte {
	b := snapshot.AppendPayload(nil, snapshot.Version, func(w *snapshot.Writer) {
		w.ModuleKey(nil, snapshot.ModuleID{Name: codec().Name, Version: version}, write)
	})
	return b[:len(b)-10]
}

func loadPayload(b []byte) (loaded *filter, ok bool) {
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
		loaded, _ = v.(*filter)
		return err
	})
	return loaded, err == nil
}

// checkPieces cuts a value into pieces, and puts them together again.
func checkPieces(t *testing.T, v *filter, room int64) {
	m := newMemory()
	var got module.Value
	for pieces, more := v.Cut(), true; more; {
		piece, estimate, left := pieces.Next(nil, room)
		var work module.Tally
		next, ok := addPiece(got, piece, m, &work)
		if !ok || int64(work) != estimate {
			t.Fatalf("room %d: %v for %d bytes, with %d of %d units", room, ok, len(piece), work, estimate)
		}
		got = next
		more = left
	}
	if !bytes.Equal(payloadOf(got.(*filter)), payloadOf(v)) {
		t.Errorf("room %d: the value has changed", room)
	}
}

func TestPieces(t *testing.T) {
	m := newMemory()
	checkPieces(t, filled(m, 8, 100), 0)
	checkPieces(t, filled(m, 20_000, 40_000), 3000)
	checkPieces(t, filled(m, 200_000, 1), 20_000)
	checkPieces(t, filled(m, 100, 0), 100)
}

func TestBytesOfPieces(t *testing.T) {
	m := newMemory()
	f := filled(m, 4, 0)
	f.last().slots.Write(m, 0, []byte("abc"))
	pieces := f.Cut()
	for _, want := range []string{string(f.Header()), "\x01\x02ab", "\x03\x02c\x00"} {
		if got, _, _ := pieces.Next(nil, 2); string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// earlyPayload returns a filter with two layers in a version before versionShape.
func earlyPayload(version int) []byte {
	return payloadWith(version, func(w *snapshot.ModuleWriter) {
		w.Unsigned(2)
		w.Unsigned(4)
		w.Unsigned(1)
		w.String(make([]byte, 8))
		w.String([]byte{7: 'x'})
	})
}

func TestEarlyVersions(t *testing.T) {
	for version := range versionShape {
		f, ok := loadPayload(earlyPayload(version))
		want := shape{buckets: 4, bucketSize: 2, iterations: 20, expansion: 1}
		if !ok || f.shape != want || f.items != 1 || f.Len() != 2 || f.last().slots.Byte(7) != 'x' {
			t.Fatalf("version %d: %+v", version, f)
		}
	}
}

func TestForgedHeadersAreRefused(t *testing.T) {
	parses := func(h header) bool {
		b, _ := binary.Append(nil, binary.LittleEndian, h)
		_, ok := parseHeader(b, new(module.Tally))
		return ok
	}
	valid := header{Buckets: 4, Layers: 2, BucketSize: 2, Iterations: 20, Expansion: 1}
	if !parses(valid) {
		t.Fatal("the valid header is refused")
	}
	for name, forge := range map[string]func(*header){
		"no layer":         func(h *header) { h.Layers = 0 },
		"many layers":      func(h *header) { h.Layers = maxLayers + 1 },
		"no buckets":       func(h *header) { h.Buckets = 0 },
		"odd buckets":      func(h *header) { h.Buckets = 6 },
		"overflow":         func(h *header) { h.Buckets = 1 << 63 },
		"huge layer":       func(h *header) { h.Buckets, h.Expansion = 1<<31, 2 },
		"huge filter":      func(h *header) { h.Buckets, h.Layers = 1<<31, 3 },
		"no slots":         func(h *header) { h.BucketSize = 0 },
		"many slots":       func(h *header) { h.BucketSize = maxBucketSize + 1 },
		"no iterations":    func(h *header) { h.Iterations = 0 },
		"odd expansion":    func(h *header) { h.Expansion = 3 },
		"grown without it": func(h *header) { h.Expansion = 0 },
	} {
		h := valid
		forge(&h)
		if parses(h) {
			t.Errorf("%s: the header is accepted", name)
		}
	}
}

func TestLayersMustMatchShape(t *testing.T) {
	f := filled(newMemory(), 8, 0)
	f.layers[0] = f.newLayer(2, 0)
	if _, ok := loadPayload(payloadOf(f)); ok {
		t.Error("the payload is accepted")
	}
}

// checkUsable adds items to a filter that was accepted, and deletes one. The result must be accepted again.
func checkUsable(t *testing.T, f *filter) {
	m, items := newMemory(), numbered(0, 20)
	within(1<<20, func(b budget) {
		placements, _ := f.insert(nil, m, b, insertion{items: items})
		for i, p := range placements {
			if p.outcome == added && !f.has(markOf(items[i])) {
				t.Fatalf("item %d is missing", i)
			}
		}
		f.remove(m, b, markOf(items[0]))
	})
	if again, ok := parseHeader(f.Header(), new(module.Tally)); !ok || again.Bytes() != f.Bytes() {
		t.Fatal("the header cannot be loaded")
	}
	if f.Bytes() < 1<<20 {
		if again, ok := loadPayload(payloadOf(f)); !ok || !bytes.Equal(payloadOf(again), payloadOf(f)) {
			t.Fatal("the payload cannot be loaded")
		}
	}
}

func FuzzCuckooPayload(f *testing.F) {
	f.Add(payloadOf(filled(newMemory(), 4, 9)))
	f.Add(earlyPayload(0))
	f.Fuzz(func(t *testing.T, b []byte) {
		testsize.WithinSecond(t)
		if loaded, ok := loadPayload(b); ok {
			checkUsable(t, loaded)
		}
	})
}

func FuzzCuckooPieces(f *testing.F) {
	for _, chunks := range []string{"\x01\x02ab", "\x80", "\x00\x01a", "\x04\x02ab"} {
		f.Add(filled(newMemory(), 4, 9).Header(), []byte(chunks))
	}
	m := newMemory()
	f.Fuzz(func(t *testing.T, header, chunks []byte) {
		if v, ok := addPiece(nil, header, m, new(module.Tally)); ok {
			addPiece(v, chunks, m, new(module.Tally))
			checkUsable(t, v.(*filter))
		}
	})
}
