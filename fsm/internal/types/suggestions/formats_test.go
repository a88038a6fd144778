package suggestions

import (
	"bytes"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/snapshot"
)

// The bytes of the RDB encoding are in testdata/changes.txt.

func payloadOf(d *dictionary) []byte { return payloadWith(versionPayloads, d.Save) }

// payloadWith returns a payload of DUMP, without the version and the checksum at its end.
func payloadWith(version int, write func(*snapshot.ModuleWriter)) []byte {
	b := snapshot.AppendPayload(nil, snapshot.Version, func(w *snapshot.Writer) {
		w.ModuleKey(nil, snapshot.ModuleID{Name: codec().Name, Version: version}, write)
	})
	return b[:len(b)-10]
}

func loadPayload(b []byte) (d *dictionary, ok bool) {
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
		d, _ = v.(*dictionary)
		return err
	})
	return d, err == nil
}

// checkUsable checks that d is valid, and that saving and loading keeps even the order of its edges.
func checkUsable(t *testing.T, d *dictionary) {
	t.Helper()
	checkTree(t, d)
	loaded, ok := loadPayload(payloadOf(d))
	if !ok || !bytes.Equal(payloadOf(loaded), payloadOf(d)) || loaded.Bytes() != d.Bytes() {
		t.Fatal("saving and loading changes the dictionary")
	}
	var before, after tally
	p := newPrefix([]byte("ab"), true)
	d.search(p, 3, &before)
	loaded.search(p, 3, &after)
	if before != after {
		t.Fatalf("a search takes %d units, but %d after loading", before, after)
	}
}

func TestSaveAndLoad(t *testing.T) {
	for seed := range uint64(100) {
		d, _ := randomDictionary(seed, 5*int(seed))
		checkUsable(t, d)
	}
}

// listPayload returns the version without payloads. All texts get the same score.
func listPayload(count uint64, score float64, texts ...string) []byte {
	return payloadWith(0, func(w *snapshot.ModuleWriter) {
		w.Unsigned(count)
		for _, text := range texts {
			w.String([]byte(text))
			w.Double(score)
		}
	})
}

func TestLoad(t *testing.T) {
	for name, c := range map[string]struct {
		payload []byte
		want    model // nil if the payload is rejected
	}{
		"without payloads": {listPayload(2, 3, "a\x00", "b\x00"), model{"a": {"a", 3, []byte{}}, "b": {"b", 3, []byte{}}}},
		"repeated text":    {listPayload(2, 3, "a\x00", "a\x00"), model{"a": {"a", 3, []byte{}}}},
		"huge score":       {listPayload(1, -1e300, "a\x00"), model{"a": {"a", float32(math.Inf(-1)), []byte{}}}},
		"NaN":              {listPayload(1, math.NaN(), "a\x00"), model{}},
		"invalid texts":    {listPayload(2, 1, "\x00", strings.Repeat("a", 256)+"\x00"), model{}},
		"no final byte":    {listPayload(1, 1, ""), nil},
		"count too high":   {listPayload(math.MaxUint64, 1, "a\x00"), nil},
		"count too low":    {listPayload(1, 1, "a\x00", "b\x00"), nil},
	} {
		d, ok := loadPayload(c.payload)
		if ok != (c.want != nil) || (ok && !reflect.DeepEqual(contents(d), c.want)) {
			t.Errorf("%s: got %+v, %t", name, d, ok)
		}
	}
}

func TestPieces(t *testing.T) {
	for seed := range uint64(40) {
		d, _ := randomDictionary(seed, 10*int(seed))
		m := newMemory()
		maxCost := int64(seed * seed)
		var got module.Value
		for pieces, more := d.Cut(), true; more; {
			piece, estimate, left := pieces.Next(nil, maxCost)
			var work module.Tally
			v, ok := addPiece(got, piece, m, &work)
			if !ok || int64(work) > estimate || 2*int64(work) < estimate || int64(len(piece))+estimate > maxCost+128 {
				t.Fatalf("seed %d: %t for %d bytes, with %d of %d units", seed, ok, len(piece), work, estimate)
			}
			got, more = v, left
		}
		if !bytes.Equal(payloadOf(got.(*dictionary)), payloadOf(d)) {
			t.Errorf("seed %d: the dictionary has changed", seed)
		}
	}
}

const goldenPiece = "\x03tea\x80\x80\x80\xfe\x03\x05green" + "\x04team\x80\x80\x80\x80\x04\x00"

func TestBytesOfPieces(t *testing.T) {
	m := newMemory()
	d := newDictionary(m)
	d.put(m, suggestion{"team", 2, nil}, byScore)
	d.put(m, suggestion{"tea", 1.5, []byte("green")}, byScore)
	if got, _, more := d.Cut().Next(nil, 1000); string(got) != goldenPiece || more {
		t.Errorf("got %q", got)
	}
}

func TestDamagedPiecesAreRefused(t *testing.T) {
	const nan, tooWide = "\x80\x80\x80\xfe\x07", "\x80\x80\x80\x80\x10"
	for _, piece := range []string{"\x80", "\x01a", "\x01a\x01\x01", "\x00\x01\x00", "\x01a" + nan + "\x00", "\x01a" + tooWide + "\x00"} {
		if _, ok := addPiece(nil, []byte(piece), newMemory(), new(module.Tally)); ok {
			t.Errorf("%q is accepted", piece)
		}
	}
}

func FuzzSuggestionsPayload(f *testing.F) {
	d, _ := randomDictionary(1, 10)
	f.Add(payloadOf(d))
	f.Add(listPayload(2, 1, "a\xe4\x00", "a\xe4\xb8\x80\x00"))
	f.Fuzz(func(t *testing.T, payload []byte) {
		if d, ok := loadPayload(payload); ok {
			checkUsable(t, d)
		}
	})
}

func FuzzSuggestionsPiece(f *testing.F) {
	f.Add([]byte(goldenPiece))
	m := newMemory()
	f.Fuzz(func(t *testing.T, piece []byte) {
		d, _ := randomDictionary(1, 10)
		addPiece(d, piece, m, new(module.Tally))
		checkUsable(t, d)
	})
}
