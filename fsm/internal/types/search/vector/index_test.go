package vector

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
)

// A fixture is an index with a plain model of it.
type fixture struct {
	*Index
	*rand.Rand
	model map[uint32][]Vector
}

func newFixture(o Options) *fixture {
	return &fixture{New(o), rand.New(rand.NewPCG(1, 2)), map[uint32][]Vector{}}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (f *fixture) set(doc uint32, vectors ...Vector) int64 {
	f.model[doc] = vectors
	if len(vectors) == 0 {
		delete(f.model, doc)
	}
	return f.Set(doc, vectors, 1)
}

func (f *fixture) fill(n int) {
	for doc := range uint32(n) {
		f.set(doc, f.random())
	}
}

func (f *fixture) generate(element func(i int) float64) Vector {
	numbers := make([]float64, f.options.Dim)
	for i := range numbers {
		numbers[i] = element(i)
	}
	return must(f.options.FromNumbers(numbers))
}

// random returns a vector with elements from -1 to 1.
func (f *fixture) random() Vector {
	return f.generate(func(int) float64 { return float64(int32(f.Uint64())) / (1 << 31) })
}

// awkward returns a vector that may be repeated, parallel to others, zero, huge, infinite or NaN.
func (f *fixture) awkward() Vector {
	n := f.Uint64() % 40
	switch {
	case n == 0:
		return must(f.options.FromBlob(bytes.Repeat([]byte{0xff}, f.options.BlobSize())))
	case n < 8:
		return f.generate(func(int) float64 { return []float64{0, 1, 2, 1e-40, 4e18, -4e18, math.Inf(1)}[n-1] })
	}
	return f.random()
}

// change returns a document below span, and zero to three vectors for it.
func (f *fixture) change(span uint64) (doc uint32, vectors []Vector) {
	doc = uint32(f.Uint64() % span)
	for range f.Uint64() % 4 {
		vectors = append(vectors, f.awkward())
	}
	if old := f.model[doc]; len(old) > 0 && len(vectors) > 1 {
		vectors[0] = old[0]
	}
	return doc, vectors
}

// all returns all documents of the model that the filter allows, in the order of a result.
func (f *fixture) all(q Query) (all []Neighbor) {
	for doc, vectors := range f.model {
		if q.Filter == nil || q.Filter.Contains(doc) {
			all = append(all, Neighbor{doc, f.shortest(q.Vector, vectors, "")})
		}
	}
	slices.SortFunc(all, func(a, b Neighbor) int { return cmp.Or(cmp.Compare(a.Distance, b.Distance), q.Compare(a.Doc, b.Doc)) })
	return all
}

func (f *fixture) query(span int) Query {
	q := Query{Vector: f.awkward(), Exact: f.IntN(4) == 0, Compare: func(a, b uint32) int { return cmp.Compare(b, a) }}
	if share := []float64{0, 0.01, 0.9, 0.9, 1, 1}[f.IntN(6)]; share < 1 {
		q.Filter = roaring.New()
		for doc := range span + 10 {
			if f.Float64() < share {
				q.Filter.AddInt(doc)
			}
		}
	}
	return q
}

func (f *fixture) load(pieces ...[]byte) (*Index, error) {
	return Load(f.options, pieces, func(doc uint32) []Vector { return f.model[doc] })
}

func saved(x *Index) (pieces [][]byte) {
	x.Save(func(piece []byte) { pieces = append(pieces, piece) })
	return pieces
}

// TestModel compares an index with the model, and with a twin that is saved and loaded again and again.
func TestModel(t *testing.T) {
	const span = 1500
	for _, o := range []Options{
		{Metric: L2}, {Algorithm: HNSW}, {Algorithm: HNSW, Metric: IP}, {Algorithm: HNSW, Metric: Cosine},
		{Algorithm: Vamana, Compressed: true},
	} {
		o.Dim, o.M, o.EFConstruction = 4, 3, 8
		t.Run(fmt.Sprint(o.Algorithm, o.Metric), func(t *testing.T) {
			f, twin := newFixture(o), New(o)
			for range testsize.Of(4, 100) {
				for range 500 {
					doc, vectors := f.change(span)
					if a, b := f.set(doc, vectors...), twin.Set(doc, vectors, 1); a != b {
						t.Fatalf("the work of Set is %d, but %d after Load", a, b)
					}
				}
				if !slices.EqualFunc(saved(f.Index), saved(twin), bytes.Equal) {
					t.Fatal("the index has developed differently after Load")
				}
				twin = must(f.load(saved(f.Freeze())...))
				if twin.Bytes() != f.Bytes() || twin.Len() != len(f.model) || f.Len() != len(f.model) {
					t.Fatalf("%d and %d bytes; %d and %d documents, want %d", f.Bytes(), twin.Bytes(), f.Len(), twin.Len(), len(f.model))
				}
				for range 10 {
					f.checkSearches(t, twin, f.query(span))
				}
			}
			for doc := range uint32(span) {
				f.set(doc)
			}
			f.checkSearches(t, must(f.load(saved(f.Index)...)), f.query(span))
			if f.Bytes() != 0 {
				t.Errorf("the empty index has %d bytes", f.Bytes())
			}
		})
	}
}

func (f *fixture) checkSearches(t *testing.T, twin *Index, q Query) {
	t.Helper()
	all, k, radius := f.all(q), []int{0, 1, 10, 50, math.MaxInt}[f.IntN(5)], 1.0
	if len(all) > 0 {
		radius = all[min(k, len(all)-1)].Distance
	}
	inside := slices.DeleteFunc(slices.Clone(all), func(n Neighbor) bool { return n.Distance > radius })

	var work, twinWork module.Tally
	nearest, within := f.Nearest(q, k, &work), f.Within(q, radius, &work)
	switch exact := q.Exact || f.graph == nil || len(all) < 100; {
	case len(nearest) != min(k, len(all)):
		t.Fatalf("%d neighbors, with k = %d and %d documents", len(nearest), k, len(all))
	case !isSubsequence(nearest, all) || exact && !slices.Equal(nearest, all[:len(nearest)]):
		t.Fatalf("Nearest = %v, want %v", nearest, all[:len(nearest)])
	case !isSubsequence(within, inside) || exact && len(within) != len(inside):
		t.Fatalf("Within = %v, want %v", within, inside)
	case !slices.Equal(nearest, twin.Nearest(q, k, &twinWork)) || !slices.Equal(within, twin.Within(q, radius, &twinWork)):
		t.Fatal("other results after Load")
	case work != twinWork:
		t.Fatalf("the work of searching is %d, but %d after Load", work, twinWork)
	}
}

func isSubsequence(part, whole []Neighbor) bool {
	for _, n := range whole {
		if len(part) > 0 && part[0] == n {
			part = part[1:]
		}
	}
	return len(part) == 0
}

// TestFreeze: a frozen index stays as it was, and is searched while the original is frozen again and changed.
func TestFreeze(t *testing.T) {
	f := newFixture(Options{Algorithm: HNSW, Dim: 4, M: 3, EFConstruction: 8})
	f.fill(1500)
	q := Query{Vector: f.generate(func(int) float64 { return 0 })} // its node gets many owners
	for range 4 {
		pieces, want := saved(f.Index), f.Nearest(q, 50, new(module.Tally))
		check := func(x *Index) {
			if !slices.Equal(x.Nearest(q, 50, new(module.Tally)), want) || !slices.EqualFunc(saved(x), pieces, bytes.Equal) {
				t.Error("the index has changed")
			}
		}
		var readers sync.WaitGroup
		readers.Go(func() { check(f.Index) })
		frozen := f.Freeze()
		readers.Wait()
		readers.Go(func() { check(frozen) })
		for range 300 {
			doc, vectors := f.change(1500)
			f.Set(doc, vectors, 1)
		}
		readers.Wait()
		check(frozen)
	}
}

// spendings records the calls of Spend.
type spendings []int64

func (s *spendings) Spend(units int64) { *s = append(*s, units) }

func TestScanSpendsFirst(t *testing.T) {
	f := newFixture(Options{Dim: 64})
	f.fill(1000)
	var calls spendings
	f.Nearest(Query{Vector: f.random()}, 10, &calls)
	if calls[0] < 1000*f.space.work {
		t.Errorf("Spend was called with %v, want all distances in the first call", calls)
	}
}

func TestSetSameVectors(t *testing.T) {
	f := newFixture(Options{Algorithm: HNSW, Dim: 4})
	a, b := f.random(), f.random()
	f.set(100, a, b)
	f.fill(100)
	before := saved(f.Index)
	if work := f.set(100, b, a, b); work > 5*f.space.work || !slices.EqualFunc(saved(f.Index), before, bytes.Equal) {
		t.Errorf("the graph was changed, with %d units of work", work)
	}
}
