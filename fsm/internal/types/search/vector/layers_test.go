package vector

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// TestClusters: a search for a stored vector finds one of its own cluster, although each cluster is larger than the lists of candidates.
func TestClusters(t *testing.T) {
	const clusters, size = 30, 100
	build := func(layers bool) *fixture {
		f := newFixture(Options{Algorithm: Vamana, Dim: 32, Metric: Cosine, M: 16, EFConstruction: 40})
		for cluster := range uint32(clusters) {
			center := make([]float64, f.options.Dim)
			for i := range center {
				center[i] = f.NormFloat64()
			}
			for doc := range uint32(size) {
				if layers {
					f.AddLayers()
				}
				f.set(cluster*size+doc, f.generate(func(i int) float64 { return center[i] + 1e-4*f.NormFloat64() }))
			}
		}
		return f
	}
	missed := func(f *fixture, layers bool) (count int) {
		for cluster := range uint32(clusters) {
			found := f.Nearest(Query{Vector: f.model[cluster*size+size/2][0], Layers: layers}, 1, new(module.Tally))
			if found[0].Doc/size != cluster {
				count++
			}
		}
		return count
	}
	if n := missed(build(true), true); n > 0 {
		t.Errorf("a new index misses %d clusters", n)
	}
	old := build(false)
	if missed(old, false) == 0 {
		t.Error("a single layer misses no cluster, so these vectors test nothing")
	}
	for step := 0; old.graph.layered != allLayered; step++ {
		if n := missed(old, true); step%20 == 0 && n > 0 {
			t.Errorf("an existing index misses %d clusters after %d steps", n, step)
		}
		old.AddLayers()
	}
	if n := missed(old, true); n > 0 {
		t.Errorf("an existing index misses %d clusters when it has all layers", n)
	}
}

// TestAddLayers: an index that is saved and loaded while it gets its layers develops like the original, and in the same way on every CPU.
func TestAddLayers(t *testing.T) {
	const span = 1500
	f := newFixture(Options{Algorithm: Vamana, Dim: 4, M: 4, EFConstruction: 8})
	f.fill(span)
	var total int64
	for range 6 {
		twin := must(f.load(saved(f.Freeze())...))
		for range 50 {
			doc, vectors := f.change(span)
			work := f.AddLayers() + f.set(doc, vectors...)
			if twinWork := twin.AddLayers() + twin.Set(doc, vectors, 1); work != twinWork {
				t.Fatalf("the work is %d, but %d after Load", work, twinWork)
			}
			total += work
		}
		if !slices.EqualFunc(saved(f.Index), saved(twin), bytes.Equal) {
			t.Fatal("the index has developed differently after Load")
		}
		q := f.query(span)
		q.Layers = true
		f.checkSearches(t, twin, q)
	}
	if f.graph.layered != allLayered {
		t.Errorf("only the ids below %d have their layers", f.graph.layered)
	}
	if got, want := crc32.ChecksumIEEE(fmt.Append(nil, saved(f.Index), total)), uint32(0x7aacabd5); got != want {
		t.Errorf("the checksum is %#08x, want %#08x", got, want)
	}
}
