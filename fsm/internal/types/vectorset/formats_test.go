package vectorset

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
	"github.com/redraftdb/redraft/snapshot"
)

// The bytes of the RDB encoding are in testdata/payloads.txt.

func payloadOf(s *set) []byte { return payloadWith(s.Save) }

// payloadWith returns a payload of DUMP, without the version and the checksum at its end.
func payloadWith(write func(*snapshot.ModuleWriter)) []byte {
	b := snapshot.AppendPayload(nil, snapshot.Version, func(w *snapshot.Writer) { w.ModuleKey(nil, codec().ID(), write) })
	return b[:len(b)-10]
}

func readPayload(b []byte, read func(*snapshot.ModuleReader) error) bool {
	rd, typ, ok := snapshot.OpenPayloadOptionalSum(slices.Concat(b, []byte{snapshot.Version, 9: 0}))
	if !ok || typ != snapshot.TypeModule2 {
		return false
	}
	rd.AcceptModules(func(snapshot.ModuleID) bool { return true })
	return rd.CheckType(typ, nil) == nil && rd.ReadModule(read) == nil
}

func loadPayload(b []byte) (s *set, ok bool) {
	ok = readPayload(b, func(r *snapshot.ModuleReader) error {
		v, err := load(r, nil)
		s, _ = v.(*set)
		return err
	})
	return s, ok
}

// checkReciprocal checks what Redis requires of a payload: ids are distinct, and each link is unique and has a counterpart.
func checkReciprocal(t *testing.T, payload []byte) {
	t.Helper()
	type link struct{ from, to, layer uint64 }
	links, ids := map[link]int{}, map[uint64]int{}
	ok := readPayload(payload, func(r *snapshot.ModuleReader) error {
		_, count, _, flags := r.Unsigned(), r.Unsigned(), r.Unsigned(), r.Unsigned()
		if flags&hasProjection != 0 {
			_, _ = r.Unsigned(), r.String()
		}
		for range count {
			for range 2 + flags/hasAttributes {
				_ = r.String()
			}
			numbers := make([]uint64, r.Unsigned())
			for i := range numbers {
				numbers[i] = r.Unsigned()
			}
			d, _ := parseDescription(numbers)
			ids[d.id]++
			for layer, targets := range d.layers {
				for _, to := range targets {
					links[link{d.id, to, uint64(layer)}]++
				}
			}
		}
		return nil
	})
	if !ok {
		t.Fatal("the payload cannot be read")
	}
	for l, count := range links {
		if count != 1 || l.from == l.to || ids[l.from] != 1 || links[link{l.to, l.from, l.layer}] != 1 {
			t.Fatalf("Redis would reject the link %+v", l)
		}
	}
}

// A redisElement is an element with one dimension and one layer, as Redis writes it.
type redisElement struct {
	name  string
	x     float32
	id    uint64
	links []uint64
}

// redisPayload returns a payload without appendixes, and without M. Its elements have the given version.
func redisPayload(version uint64, elements ...redisElement) []byte {
	return payloadWith(func(w *snapshot.ModuleWriter) {
		for _, n := range []int{1, len(elements), 0, 0} {
			w.Unsigned(uint64(n))
		}
		for _, e := range elements {
			blob := make([]byte, 4)
			putFloats(blob, []float32{e.x})
			w.String([]byte(e.name))
			w.String(blob)
			numbers := slices.Concat([]uint64{e.id, version << 24, uint64(len(e.links)), 64}, e.links, make([]uint64, version))
			numbers = append(numbers, scale{length: 1, peak: -1e30}.word()) // without Q8, Redis writes any peak
			w.Unsigned(uint64(len(numbers)))
			for _, n := range numbers {
				w.Unsigned(n)
			}
		}
	})
}

func fromRedis(version uint64) []byte {
	return redisPayload(version, redisElement{"a", 1, 70, []uint64{1 << 40}}, redisElement{"same as a", 1, 1 << 40, []uint64{70, 5}},
		redisElement{"b", -1, 5, []uint64{9, 1 << 40}}, redisElement{"infinite", float32(math.Inf(1)), 9, []uint64{5}})
}

func TestLoadFromRedis(t *testing.T) {
	for version := range uint64(2) {
		s, ok := loadPayload(fromRedis(version))
		if !ok {
			t.Fatalf("version %d is rejected", version)
		}
		got := fmt.Sprint(s.m, s.Len(), s.graph.Out(0, 0), s.graph.Out(1, 0), s.graph.Out(2, 0), s.component(s.find("infinite"), 0))
		if want := "16 4 [1] [0 2] [1] 0"; got != want {
			t.Errorf("version %d: got %s, want %s", version, got, want)
		}
		checkUsable(t, s)
	}
}

// TestLoadTooManyLinks: a node of Redis may have more links than a node here.
func TestLoadTooManyLinks(t *testing.T) {
	elements := []redisElement{{name: "hub"}}
	for id := uint64(1); id <= 50; id++ {
		elements[0].links = append(elements[0].links, id)
		elements = append(elements, redisElement{fmt.Sprint(id), float32(id), id, []uint64{0}})
	}
	s, ok := loadPayload(redisPayload(1, elements...))
	if !ok || len(s.graph.Out(0, 0)) == 0 {
		t.Fatal("the set is rejected, or the hub has no links")
	}
	checkUsable(t, s)
}

func TestDamagedPayloads(t *testing.T) {
	for name, payload := range map[string][]byte{
		"a later version": fromRedis(2),
		"a missing node":  redisPayload(1, redisElement{"a", 1, 1, []uint64{2}}),
		"equal ids":       redisPayload(1, redisElement{"a", 1, 1, nil}, redisElement{"b", -1, 1, nil}),
		"equal names":     redisPayload(1, redisElement{"a", 1, 1, nil}, redisElement{"a", -1, 2, nil}),
	} {
		if _, ok := loadPayload(payload); ok {
			t.Errorf("a payload with %s is accepted", name)
		}
	}
}

func FuzzVectorSetPayload(f *testing.F) {
	f.Add(fromRedis(1))
	for _, sh := range shapes()[1:] {
		f.Add(payloadOf(filled(sh, 20)))
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		if s, ok := loadPayload(payload); ok && s.graph.Span() < 1<<16 {
			checkUsable(t, s)
		}
	})
}

func piecesOf(s *set, maxCost int64) (pieces [][]byte) {
	for c, more := s.Cut(), true; more; {
		var piece []byte
		piece, _, more = c.Next(nil, maxCost)
		pieces = append(pieces, piece)
	}
	return pieces
}

// moved returns the set that the pieces of s make up. Between the pieces, it is either forked, or saved and loaded.
func moved(t *testing.T, s *set, maxCost int64) *set {
	t.Helper()
	var v module.Value
	for i, piece := range piecesOf(s, maxCost) {
		next, ok := addPiece(v, piece, nil, new(module.Tally))
		if !ok {
			t.Fatalf("piece %d is rejected", i)
		}
		v = next.Fork(nil).(*set)
		if i%8 == 1 {
			v, ok = loadPayload(payloadOf(v.(*set)))
		}
		if !ok {
			t.Fatalf("the set cannot be loaded after piece %d", i)
		}
	}
	return v.(*set)
}

func TestSmallestPieces(t *testing.T) {
	for _, sh := range shapes() {
		s := filled(sh, 60)
		if !bytes.Equal(payloadOf(moved(t, s, 0)), payloadOf(s)) {
			t.Errorf("%+v: the set has changed", sh)
		}
	}
}

func TestBytesOfPieces(t *testing.T) {
	s := emptySet(shape{dim: 1, inputDim: 1, encoding: vector.Bytes, m: 4})
	for _, c := range []change{{"a", "{}", []float32{1}}, {"b", "", []float32{2}}, {"c", "", []float32{-1}}} {
		c.apply(s)
	}
	want := []string{
		"\x01\x01\x01\x04", "\x01\x00\x04\x00\x00\x80?", // the shape and the projection
		"\x02\x00\x01\x01\x7f\x00\x80\x80\x80\xfc\x83\x80\x80\xc0?\x01a\x02{}",
		"\x03\x00\x80\x80\x80\x80\x84\x80\x80\xc0?\x01b\x00",
		"\x02\x00\x02\x01\x81\x01\x80\x80\x80\xfc\x83\x80\x80\xc0?\x01c\x00",
		"\x04\x00\x00\x01\x01", "\x04\x01\x00\x01\x00", "\x04\x01\x01\x00", // the links
	}
	if got := piecesOf(s, 0); fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzVectorSetPiece(f *testing.F) {
	pieces := piecesOf(filled(shapes()[1], 20), 0)
	for i, piece := range pieces {
		f.Add(uint8(i), piece)
	}
	f.Fuzz(func(t *testing.T, before uint8, piece []byte) {
		var v module.Value
		for _, p := range append(slices.Clone(pieces[:min(int(before), len(pieces))]), piece) {
			if next, ok := addPiece(v, p, nil, new(module.Tally)); ok {
				v = next
			}
		}
		if s, ok := v.(*set); ok && s.Bytes() < 1<<15 {
			checkUsable(t, s)
		}
	})
}
