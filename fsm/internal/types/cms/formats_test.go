package cms

import (
	"bytes"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/snapshot"
)

// The bytes of the payload are in testdata/counts.txt.

func payloadOf(v *sketch) []byte { return payloadWith(codec().Version, v.Save) }

// payloadWith returns a payload of DUMP, without the version and the checksum at its end.
func payloadWith(version int, write func(*snapshot.ModuleWriter)) []byte {
	b := snapshot.AppendPayload(nil, snapshot.Version, func(w *snapshot.Writer) {
		w.ModuleKey(nil, snapshot.ModuleID{Name: codec().Name, Version: version}, write)
	})
	return b[:len(b)-10]
}

func loadPayload(b []byte) (loaded *sketch, ok bool) {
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
		loaded, _ = v.(*sketch)
		return err
	})
	return loaded, err == nil
}

// checkPieces cuts a value into pieces, and puts them together again.
func checkPieces(t *testing.T, v *sketch, room int64) {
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
	if !bytes.Equal(payloadOf(got.(*sketch)), payloadOf(v)) {
		t.Errorf("room %d: the value has changed", room)
	}
}

func TestPieces(t *testing.T) {
	m := newMemory()
	checkPieces(t, filled(m, 10, 3, 100), 0)
	checkPieces(t, filled(m, 5000, 3, 1000), 3001)
	checkPieces(t, filled(m, 100_000, 2, 1), 20_000)
	checkPieces(t, filled(m, 10, 3, 0), 100)
}

func TestBytesOfPieces(t *testing.T) {
	m := newMemory()
	s := filled(m, 1, 2, 0)
	s.increase(m, nil, 300)
	pieces := s.Cut()
	for _, want := range []string{"\x01\x02\xac\x02", "\x01\x05\x2c\x01\x00\x00\x2c", "\x06\x03\x01\x00\x00"} {
		if got, _, _ := pieces.Next(nil, 5); string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestForgedSketchesAreRefused(t *testing.T) {
	for _, size := range [][2]uint64{{0, 2}, {2, 0}, {maxCounters + 1, 1}, {1<<62 + 2, 2}} {
		s := filled(newMemory(), 2, 2, 1)
		s.width = size[0]
		s.depth = size[1]
		_, loads := loadPayload(payloadOf(s))
		_, moves := addPiece(nil, s.Header(), newMemory(), new(module.Tally))
		if loads || moves {
			t.Errorf("%v: the payload is accepted: %v; the header is accepted: %v", size, loads, moves)
		}
	}
	s := filled(newMemory(), 2, 2, 1)
	s.depth++
	if _, ok := loadPayload(payloadOf(s)); ok {
		t.Error("a payload with too few counters is accepted")
	}
}

// checkUsable changes a sketch that was accepted. The result must be accepted again.
func checkUsable(t *testing.T, s *sketch) {
	if s.Bytes() > 1<<20 {
		return
	}
	m, item := newMemory(), []byte("item")
	s.merge(m, []term{{s, 2}})
	if got := s.increase(m, item, 1); got == 0 || got != s.estimate(item) {
		t.Fatalf("the estimate is %d, and then %d", got, s.estimate(item))
	}
	if again, ok := loadPayload(payloadOf(s)); !ok || !bytes.Equal(payloadOf(again), payloadOf(s)) {
		t.Fatal("the payload cannot be loaded")
	}
}

func FuzzCMSPayload(f *testing.F) {
	f.Add(payloadOf(filled(newMemory(), 3, 2, 5)))
	f.Fuzz(func(t *testing.T, b []byte) {
		testsize.WithinSecond(t)
		if loaded, ok := loadPayload(b); ok {
			checkUsable(t, loaded)
		}
	})
}

func FuzzCMSPieces(f *testing.F) {
	for _, chunks := range []string{"\x01\x02ab", "\x80", "\x00\x01a", "\x18\x02ab"} {
		f.Add(filled(newMemory(), 3, 2, 5).Header(), []byte(chunks))
	}
	m := newMemory()
	f.Fuzz(func(t *testing.T, header, chunks []byte) {
		if v, ok := addPiece(nil, header, m, new(module.Tally)); ok {
			addPiece(v, chunks, m, new(module.Tally))
			checkUsable(t, v.(*sketch))
		}
	})
}
