package tdigest

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/snapshot"
)

// The bytes of the RDB encoding are in testdata/payloads.txt.

func payloadOf(d *digest) []byte { return payloadWith(d.Save) }

// payloadWith returns a payload of DUMP, without the version and the checksum at its end.
func payloadWith(write func(*snapshot.ModuleWriter)) []byte {
	b := snapshot.AppendPayload(nil, snapshot.Version, func(w *snapshot.Writer) { w.ModuleKey(nil, codec().ID(), write) })
	return b[:len(b)-10]
}

func loadPayload(b []byte) (d *digest, ok bool) {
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
		d, _ = v.(*digest)
		return err
	})
	return d, err == nil
}

// A file has the items of a payload, so that tests can write what Save does not.
type file struct {
	header
	means, weights []float64
}

func validFile() file {
	h := header{compression: 10, min: 1, max: 9, capacity: 70, merged: 3, compressions: 1, mergedWeight: 4}
	return file{h, []float64{1, 5, 9}, []float64{1, 2, 1}}
}

func (f file) payload() []byte {
	return payloadWith(func(w *snapshot.ModuleWriter) {
		f.write(w)
		for _, x := range slices.Concat(f.means, f.weights) {
			w.Double(x)
		}
	})
}

// TestLoadedDigestBehavesTheSame: saving and loading between any two commands changes no later result.
func TestLoadedDigestBehavesTheSame(t *testing.T) {
	rnd, m := rand.New(rand.NewPCG(9, 10)), newMemory()
	kept, reloaded := filled(m, 60), filled(m, 60)
	for range 300 {
		values := drawn(rnd.IntN(30), func() float64 { return float64(rnd.IntN(50)) })
		kept.addAll(m, values)
		reloaded.addAll(m, values)
		var ok bool
		reloaded, ok = loadPayload(payloadOf(reloaded))
		if !ok || reloaded.unmerged != kept.unmerged || reloaded.compressions != kept.compressions ||
			!slices.Equal(reloaded.summary(), kept.summary()) {
			t.Fatalf("the digests differ after %d observations", kept.observations())
		}
	}
}

func TestQuirksOfRedis(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*file)
		want   []centroid
	}{
		"single observation": {func(f *file) {
			*f = file{header: header{compression: 10, min: 7, max: 7, capacity: 70, unmerged: 1, unmergedWeight: 1}}
		}, []centroid{{7, 1}}},
		"lost minimum": {func(f *file) {
			f.means[0] = 0
			f.weights[0] = 0
		}, []centroid{{1, 1}, {5, 2}, {9, 1}}},
		"lost maximum": {func(f *file) {
			f.max = 12
			f.mergedWeight++
		}, []centroid{{1, 1}, {5, 2}, {9, 1}, {12, 1}}},
		"lost in between": {func(f *file) { f.mergedWeight++ }, []centroid{{1, 1}, {5, 2}, {5, 1}, {9, 1}}},
		"infinite mean":   {func(f *file) { f.means[1] = math.Inf(1) }, []centroid{{1, 1}, {9, 2}, {9, 1}}},
		"NaN mean":        {func(f *file) { f.means[1] = math.NaN() }, []centroid{{1, 1}, {1, 2}, {9, 1}}},
	} {
		f := validFile()
		c.change(&f)
		d, ok := loadPayload(f.payload())
		if !ok {
			t.Fatalf("%s: the payload is rejected", name)
		}
		if got := slices.Collect(d.centroids.all()); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
		checkUsable(t, d)
	}
}

// TestDigestReturnsFromRedis: Redis keeps the large count of compressions that Save has written, but not the sign of unmergedWeight.
func TestDigestReturnsFromRedis(t *testing.T) {
	f := validFile()
	f.compressions = 500*compressionsModulus + 3
	if d, ok := loadPayload(f.payload()); !ok || d.unmerged != 0 || d.compressions != 3 {
		t.Errorf("got %+v", d)
	}
}

func TestForgedDigestsAreRejected(t *testing.T) {
	for name, forge := range map[string]func(*file){
		"no compression":        func(f *file) { f.compression, f.capacity = 0, 10 },
		"huge compression":      func(f *file) { f.compression, f.capacity = 1e9, 6e9+10 },
		"NaN compression":       func(f *file) { f.compression = math.NaN() },
		"other capacity":        func(f *file) { f.capacity++ },
		"many centroids":        func(f *file) { f.merged = 1 << 40 },
		"missing centroids":     func(f *file) { f.merged++ },
		"negative count":        func(f *file) { f.merged = -1 },
		"unmerged in the file":  func(f *file) { f.unmerged = 2 },
		"negative compressions": func(f *file) { f.compressions = -1 },
		"too many unmerged":     func(f *file) { f.compressions, f.unmergedWeight = 4*compressionsModulus, math.Copysign(0, -1) },
		"infinite range":        func(f *file) { f.max = math.Inf(1) },
		"reversed range":        func(f *file) { f.min = 10 },
		"negative weight":       func(f *file) { f.weights[1], f.mergedWeight = -1, 1 },
		"fractional weight":     func(f *file) { f.weights[1] = 1.5 },
		"huge weight":           func(f *file) { f.weights[1], f.mergedWeight = 1<<54, 1<<54 },
		"small total":           func(f *file) { f.mergedWeight-- },
		"large total":           func(f *file) { f.mergedWeight += 2 },
	} {
		f := validFile()
		forge(&f)
		if _, ok := loadPayload(f.payload()); ok {
			t.Errorf("%s: the payload is accepted", name)
		}
	}
}

// checkUsable reads and changes a digest that was accepted. The result must be accepted again.
func checkUsable(t *testing.T, d *digest) {
	t.Helper()
	for range 2 {
		checkInvariants(t, d)
		checkRanges(t, d)
		if again, ok := loadPayload(payloadOf(d)); !ok || !bytes.Equal(payloadOf(again), payloadOf(d)) {
			t.Fatal("the payload cannot be loaded")
		}
		d.addAll(newMemory(), uniform(80))
	}
}

func TestPieces(t *testing.T) {
	m := newMemory()
	for _, c := range []struct {
		d       *digest
		maxCost int64
	}{{filled(m, 10), 100}, {filled(m, 10, uniform(100)...), 0}, {filled(m, 1000, uniform(8000)...), 3000}} {
		var got module.Value
		for pieces, more := c.d.Cut(), true; more; {
			piece, estimate, left := pieces.Next(nil, c.maxCost)
			var work module.Tally
			v, ok := addPiece(got, piece, m, &work)
			if !ok || int64(work) != estimate || int64(len(piece)) > c.maxCost+20 {
				t.Fatalf("cost %d: %v for %d bytes, with %d of %d units", c.maxCost, ok, len(piece), work, estimate)
			}
			if _, ok := loadPayload(payloadOf(v.(*digest))); !ok {
				t.Fatal("an incomplete digest cannot be loaded")
			}
			got, more = v, left
		}
		if !bytes.Equal(payloadOf(got.(*digest)), payloadOf(c.d)) {
			t.Errorf("cost %d: the digest has changed", c.maxCost)
		}
	}
}

// The means 1, 2 and +Inf in a piece.
const one, two, infinity = "\x00\x00\x00\x00\x00\x00\xf0\x3f", "\x00\x00\x00\x00\x00\x00\x00\x40", "\x00\x00\x00\x00\x00\x00\xf0\x7f"

func TestBytesOfPieces(t *testing.T) {
	pieces := filled(newMemory(), 10, 2, 1).Cut()
	for _, want := range []string{"\x0a\x00\x02" + one + "\x01", "\x0a\x00\x02" + two + "\x01"} {
		if got, _, _ := pieces.Next(nil, 0); string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// damagedPieces are for a compression of 1.
func damagedPieces() []string {
	const start = "\x01\x00\x00"
	return []string{
		"", "\x01\x00", "\x00\x00\x00", "\x01\x80\x80\x80\x80\x80\x02\x00", start + one, start + one + "\x00", start + infinity + "\x01",
		start + two + "\x01" + one + "\x01", start + one + "\x81\x80\x80\x80\x80\x80\x80\x10",
		start + string(bytes.Repeat([]byte(one+"\x01"), 17)),
	}
}

func TestDamagedPiecesAreRejected(t *testing.T) {
	m := newMemory()
	for _, piece := range damagedPieces() {
		for _, before := range []module.Value{nil, filled(m, 1, 0)} {
			if _, ok := addPiece(before, []byte(piece), m, new(module.Tally)); ok {
				t.Errorf("%q is accepted", piece)
			}
		}
	}
}

func FuzzTDigestPayload(f *testing.F) {
	f.Add(validFile().payload())
	f.Add(payloadOf(filled(newMemory(), 1)))
	f.Add(payloadOf(filled(newMemory(), 1, uniform(20)...)))
	f.Fuzz(func(t *testing.T, b []byte) {
		testsize.WithinSecond(t)
		if d, ok := loadPayload(b); ok {
			checkUsable(t, d)
		}
	})
}

func FuzzTDigestPiece(f *testing.F) {
	for _, piece := range damagedPieces() {
		f.Add([]byte(piece))
	}
	m := newMemory()
	f.Fuzz(func(t *testing.T, piece []byte) {
		if v, ok := addPiece(nil, piece, m, new(module.Tally)); ok {
			checkUsable(t, v.(*digest))
		}
		d := filled(m, 1, 0)
		addPiece(d, piece, m, new(module.Tally))
		checkUsable(t, d)
	})
}
