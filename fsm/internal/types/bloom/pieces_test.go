package bloom

import (
	"bytes"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/paged"
)

func TestPieces(t *testing.T) {
	m := newMemory()
	for _, c := range []struct {
		f    *filter
		room int64
	}{{filled(m, 10, 100), 0}, {filled(m, 8000, 9000), 3000}, {filled(m, 200_000, 1), 20_000}, {filled(m, 100, 0), 100}} {
		var got module.Value
		for pieces, more := c.f.Cut(), true; more; {
			piece, estimate, left := pieces.Next(nil, c.room)
			var work module.Tally
			v, ok := addPiece(got, piece, m, &work)
			if !ok || int64(work) != estimate || got != nil && int64(len(piece)) > c.room+8 {
				t.Fatalf("room %d: %v for %d bytes, with %d of %d units", c.room, ok, len(piece), work, estimate)
			}
			if _, ok := loadPayload(payloadOf(v.(*filter))); !ok {
				t.Fatal("an incomplete filter cannot be loaded")
			}
			got, more = v, left
		}
		if !bytes.Equal(payloadOf(got.(*filter)), payloadOf(c.f)) {
			t.Errorf("room %d: the filter has changed", c.room)
		}
	}
}

func TestBytesOfPieces(t *testing.T) {
	m := newMemory()
	f := filled(m, 100_000, 0)
	f.last().bitmap.Write(m, paged.PageSize, []byte("abc"))
	pieces := f.Cut()
	for _, want := range []string{string(f.Header()), "\x81\x40\x02ab", "\x83\x40\x02c\x00"} {
		if got, _, _ := pieces.Next(nil, 2); string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// damagedPieces are for a bitmap of 8 bytes.
func damagedPieces() []string {
	return []string{"\x80", "\x01", "\x01\x02a", "\x00\x01a", "\x09\x01a", "\x08\x02ab"}
}

func TestDamagedPiecesAreRefused(t *testing.T) {
	m := newMemory()
	for _, piece := range damagedPieces() {
		for _, before := range []module.Value{nil, filled(m, 2, 1)} {
			if _, ok := addPiece(before, []byte(piece), m, new(module.Tally)); ok {
				t.Errorf("%q is accepted", piece)
			}
		}
	}
}

func FuzzBloomPiece(f *testing.F) {
	for _, piece := range damagedPieces() {
		f.Add([]byte(piece))
	}
	m := newMemory()
	f.Fuzz(func(t *testing.T, piece []byte) {
		v := filled(m, 2, 5)
		addPiece(v, piece, m, new(module.Tally))
		checkUsable(t, v)
	})
}
