package topk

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

// The bytes of the RDB encoding are in testdata/items.txt.

func payloadOf(s *sketch) []byte { return payloadWith(s.Save) }

// payloadWith returns a payload of DUMP, without the version and the checksum at its end.
func payloadWith(write func(*snapshot.ModuleWriter)) []byte {
	b := snapshot.AppendPayload(nil, snapshot.Version, func(w *snapshot.Writer) { w.ModuleKey(nil, codec().ID(), write) })
	return b[:len(b)-10]
}

func loadPayload(b []byte) (s *sketch, ok bool) {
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
		s, _ = v.(*sketch)
		return err
	})
	return s, err == nil
}

// A file has the items of a payload with one slot, so that tests can write what Save does not.
type file struct {
	shape
	buckets, record, item string
}

// redisFile is like what Redis 8.6 writes for the item "a\x00b": the record has a pointer, and the item is cut short.
func redisFile() file {
	return file{
		shape:   shape{1, 1, 1, 0.9},
		buckets: "\x07\x00\x00\x00\x02\x00\x00\x00",
		record:  "\x07\x00\x00\x00\x03\x00\x00\x00pointer!\x02\x00\x00\x00\x00\x00\x00\x00",
		item:    "a\x00",
	}
}

func (f file) payload() []byte {
	return payloadWith(func(w *snapshot.ModuleWriter) {
		w.Unsigned(f.k)
		w.Unsigned(f.width)
		w.Unsigned(f.depth)
		w.Double(float64(f.decay))
		w.String([]byte(f.buckets))
		w.String([]byte(f.record))
		w.String([]byte(f.item))
	})
}

func TestFileOfRedis(t *testing.T) {
	s, ok := loadPayload(redisFile().payload())
	if !ok || s.top.at(0) != (slot{"a", 7, 2}) || s.bucketAt(0) != (bucket{7, 2}) || s.collisions != 0 {
		t.Fatalf("got %+v", s)
	}
	checkUsable(t, s)
}

// TestLoadedSketchBehavesTheSame: saving and loading between any two commands changes no later result, despite the random decay.
func TestLoadedSketchBehavesTheSame(t *testing.T) {
	rnd, m := rand.New(rand.NewPCG(3, 4)), newMemory()
	kept, reloaded := filled(m, shape{5, 4, 3, 0.9}, 0), filled(m, shape{5, 4, 3, 0.9}, 0)
	for i := range 2000 {
		item, increment := numbered(rnd.IntN(30+i)), rnd.Uint32N(4)
		if got, want := reloaded.add(m, item, increment), kept.add(m, item, increment); got != want {
			t.Fatalf("step %d: %+v was expelled, want %+v", i, got, want)
		}
		var ok bool
		reloaded, ok = loadPayload(payloadOf(reloaded))
		if !ok || !bytes.Equal(payloadOf(reloaded), payloadOf(kept)) || reloaded.Bytes() != kept.Bytes() {
			t.Fatalf("step %d: the sketches differ", i)
		}
	}
}

func TestForgedSketchesAreRejected(t *testing.T) {
	for name, forge := range map[string]func(*file){
		"no slots":      func(f *file) { f.k, f.record = 0, "" },
		"no width":      func(f *file) { f.width, f.buckets = 0, "" },
		"no depth":      func(f *file) { f.depth, f.buckets = 0, "" },
		"overflow":      func(f *file) { f.width, f.depth, f.buckets = 1<<31, 1<<30, "" },
		"k wraps":       func(f *file) { f.k += 1 << 61 },
		"no decay":      func(f *file) { f.decay = 0 },
		"large decay":   func(f *file) { f.decay = 1.5 },
		"NaN decay":     func(f *file) { f.decay = decay(math.NaN()) },
		"short buckets": func(f *file) { f.width++ },
		"long buckets":  func(f *file) { f.buckets += "x" },
		"short records": func(f *file) { f.k++ },
		"missing item":  func(f *file) { f.k, f.record = 2, f.record+f.record },
		"no terminator": func(f *file) { f.item = "" },
	} {
		f := redisFile()
		forge(&f)
		if _, ok := loadPayload(f.payload()); ok {
			t.Errorf("%s: the payload is accepted", name)
		}
	}
}

// checkUsable reads and changes a sketch that was accepted. The result must be accepted again.
func checkUsable(t *testing.T, s *sketch) {
	t.Helper()
	if s.Bytes() > 1<<20 {
		return
	}
	m := newMemory()
	for i := range 10 {
		s.add(m, numbered(i), 3)
		s.count(numbered(i))
	}
	again, ok := loadPayload(payloadOf(s))
	if !ok || !bytes.Equal(payloadOf(again), payloadOf(s)) {
		t.Fatal("the payload cannot be loaded")
	}
	if again.Bytes() != s.Bytes() || !slices.Equal(again.top.sorted(), s.top.sorted()) {
		t.Fatal("the loaded sketch has another size, or other items")
	}
}

func TestPieces(t *testing.T) {
	m := newMemory()
	for _, c := range []struct {
		s       *sketch
		maxCost int64
	}{
		{filled(m, shape{3, 8, 7, 0.9}, 0), 100}, {filled(m, shape{3, 8, 7, 0.9}, 50), 0},
		{filled(m, shape{300, 1500, 3, 0.9}, 900), 3000}, {filled(m, shape{5000, 20_000, 2, 0.9}, 2), 5000},
	} {
		var got module.Value
		for pieces, more := c.s.Cut(), true; more; {
			piece, estimate, left := pieces.Next(nil, c.maxCost)
			var work module.Tally
			v, ok := addPiece(got, piece, m, &work)
			if !ok || int64(work) != estimate || int64(len(piece)) > c.maxCost+20 {
				t.Fatalf("cost %d: %v for %d bytes, with %d of %d units", c.maxCost, ok, len(piece), work, estimate)
			}
			if _, ok := loadPayload(payloadOf(v.(*sketch))); !ok {
				t.Fatal("an incomplete sketch cannot be loaded")
			}
			got, more = v, left
		}
		if !bytes.Equal(payloadOf(got.(*sketch)), payloadOf(c.s)) || got.Bytes() != c.s.Bytes() {
			t.Errorf("cost %d: the sketch has changed", c.maxCost)
		}
	}
}

func TestBytesOfPieces(t *testing.T) {
	m := newMemory()
	s := filled(m, shape{2, 1, 1, 0.5}, 0)
	s.setBucket(m, 0, bucket{7, 3})
	s.top.set(1, slot{"ab", 7, 3})
	s.collisions = 9
	pieces := s.Cut()
	for _, want := range []string{
		"\x02\x01\x01\x00\x00\x00\x00\x00\x00\xe0\x3f\x09", "b\x00\x08\x07\x00\x00\x00\x03\x00\x00\x00", "s\x01\x07\x03\x02ab",
	} {
		if got, _, _ := pieces.Next(nil, 8); string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// damagedPieces are for a sketch with one bucket and two slots.
func damagedPieces() []string {
	const tooLarge = "\x80\x80\x80\x80\x10"
	return []string{
		"x", "b", "b\x00\x02a", "b\x09\x00", "b\x07\x02ab", "s\x00\x01\x01", "s\x02\x01\x01\x00", "s\x00" + tooLarge + "\x01\x00",
		"s\x00\x01" + tooLarge + "\x00", "\x02\x01\x01\x00\x00\x00\x00\x00\x00\xe0\x3f" + tooLarge,
		"\x02\x01\x00\x00\x00\x00\x00\x00\x00\xe0\x3f\x00",
	}
}

func TestDamagedPiecesAreRejected(t *testing.T) {
	m := newMemory()
	for _, piece := range damagedPieces() {
		for _, before := range []module.Value{nil, filled(m, shape{2, 1, 1, 0.5}, 1)} {
			if _, ok := addPiece(before, []byte(piece), m, new(module.Tally)); ok {
				t.Errorf("%q is accepted", piece)
			}
		}
	}
}

func FuzzTopKPayload(f *testing.F) {
	f.Add(redisFile().payload())
	f.Add(payloadOf(filled(newMemory(), shape{3, 2, 2, 0.9}, 2)))
	f.Fuzz(func(t *testing.T, b []byte) {
		testsize.WithinSecond(t)
		if s, ok := loadPayload(b); ok {
			checkUsable(t, s)
		}
	})
}

func FuzzTopKPiece(f *testing.F) {
	for _, piece := range damagedPieces() {
		f.Add([]byte(piece))
	}
	m := newMemory()
	f.Fuzz(func(t *testing.T, piece []byte) {
		if v, ok := addPiece(nil, piece, m, new(module.Tally)); ok {
			checkUsable(t, v.(*sketch))
		}
		s := filled(m, shape{2, 1, 1, 0.5}, 1)
		addPiece(s, piece, m, new(module.Tally))
		checkUsable(t, s)
	})
}
