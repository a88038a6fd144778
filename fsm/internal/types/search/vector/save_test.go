package vector

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// example returns the index of docs/internals/formats/vectors.md.
func example() *fixture {
	f := newFixture(Options{Algorithm: HNSW, Dim: 1, Element: Uint8})
	v := func(x byte) Vector { return must(f.options.FromBlob([]byte{x})) }
	f.set(0, v(10))
	f.set(1, v(20))
	f.set(2, v(10), v(30))
	f.set(1)
	return f
}

func TestGoldenBytes(t *testing.T) {
	want := []byte{1, 3, 1, 0, 2, 3, 1, 0, 0, 2, 2, 1, 2, 1, 0}
	if got := slices.Concat(saved(example().Index)...); !bytes.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestGoldenGraph: graph, results, work and Bytes are the same on every CPU. They may change only with the feature level.
func TestGoldenGraph(t *testing.T) {
	for o, want := range map[Options]uint32{
		{Algorithm: HNSW, Element: Float32, Metric: Cosine}:     0xaa261e5f,
		{Algorithm: HNSW, Element: Float64, Metric: IP}:         0x20ac6ea4,
		{Algorithm: HNSW, Element: BFloat16, Metric: L2}:        0x6f84257e,
		{Algorithm: Vamana, Element: Float16, Compressed: true}: 0x64d86f9e,
	} {
		o.Dim, o.M, o.EFConstruction = 35, 4, 8
		f := newFixture(o)
		var work module.Tally
		for range 1200 {
			doc, vectors := f.change(2000)
			work.Spend(f.Set(doc, vectors, 1))
		}
		q := Query{Vector: f.random()}
		nearest := f.Nearest(q, 10, &work)
		within := f.Within(q, nearest[9].Distance, &work)
		if got := crc32.ChecksumIEEE(fmt.Append(nil, saved(f.Index), nearest, within, work, f.Bytes())); got != want {
			t.Errorf("%+v: the checksum is %#08x, want %#08x", o, got, want)
		}
	}
}

func TestPieces(t *testing.T) {
	f := newFixture(Options{Algorithm: HNSW, Dim: 1})
	f.set(2*pieceSize, f.random())
	if pieces := saved(f.Index); len(pieces) != 3 || must(f.load(pieces...)).Len() != 1 {
		t.Errorf("%d pieces, want 3 with one document", len(pieces))
	}
}

func TestLoadRefusesDamage(t *testing.T) {
	f := example()
	good := saved(f.Index)[0]
	damaged := [][]byte{append(slices.Clone(good), 0)}
	for i := range good {
		damaged = append(damaged, good[:i])
		for _, bits := range []byte{1, 2, 0x40, 0x80} {
			damaged = append(damaged, slices.Concat(good[:i], []byte{good[i] ^ bits}, good[i+1:]))
		}
	}
	for _, piece := range damaged {
		if _, err := f.load(piece); err == nil {
			t.Errorf("Load accepts %v", piece)
		}
	}
}

// FuzzLoad: an index that Load accepts can be searched, changed, saved and emptied.
func FuzzLoad(fuzz *testing.F) {
	const span = 12
	f := newFixture(Options{Algorithm: HNSW, Dim: 2, M: 2})
	for range 3 * span {
		doc, vectors := f.change(span)
		f.set(doc, vectors...)
	}
	v := f.random()
	fuzz.Add(saved(f.Index)[0])
	fuzz.Add(saved(New(f.options))[0])
	fuzz.Fuzz(func(t *testing.T, piece []byte) {
		x, err := f.load(piece)
		if err != nil {
			return
		}
		x.Set(span, []Vector{v}, 1) // this walks through the graph
		if found := x.Nearest(Query{Vector: v}, span+1, new(module.Tally)); len(found) != x.Len() {
			t.Errorf("found %d of %d documents", len(found), x.Len())
		}
		for doc := span; doc >= 0; doc-- {
			x.Set(uint32(doc), nil, 1)
			must(f.load(saved(x)...))
		}
		if x.Bytes() != 0 {
			t.Errorf("the empty index has %d bytes", x.Bytes())
		}
	})
}
