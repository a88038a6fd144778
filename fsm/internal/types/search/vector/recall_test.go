package vector

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
)

// A shape is a distribution of vectors.
type shape struct {
	name   string
	metric Metric
	draw   func(f *fixture) Vector
}

func shapes() []shape {
	around := func(f *fixture, centers int, spread float64) Vector {
		center := f.IntN(centers) + 1
		return f.generate(func(i int) float64 { return math.Sin(float64(center*center*(i+1)*(i+1)))/2 + spread*f.NormFloat64() })
	}
	half := func(draw func(f *fixture) Vector) func(f *fixture) Vector {
		return func(f *fixture) Vector {
			if f.IntN(2) == 0 {
				return draw(f)
			}
			return f.random()
		}
	}
	return []shape{
		{"uniform", Cosine, (*fixture).random},
		{"clusters", L2, func(f *fixture) Vector { return around(f, 20, 0.02) }},
		{"equal", L2, half(func(f *fixture) Vector { return around(f, 5, 0) })},
		{"nearly equal", Cosine, half(func(f *fixture) Vector { return around(f, 5, 1e-6) })},
		{"lengths around zero", IP, func(f *fixture) Vector {
			length := 0.5 + f.Float64()
			return f.generate(func(int) float64 { return length * f.NormFloat64() })
		}},
		{"lengths", IP, func(f *fixture) Vector {
			length := 0.5 + f.Float64()
			return f.generate(func(int) float64 { return length * f.Float64() })
		}},
	}
}

// recall returns the share of the 10 nearest documents that the graph leads to. No scan makes up for a walk that fails.
func (f *fixture) recall(s shape, ef int) float64 {
	const queries, k = 100, 10
	hits := 0
	for range queries {
		q := Query{Vector: s.draw(f), Exact: true}
		want := f.Nearest(q, k, new(module.Tally))
		w := f.newWalk(q, new(module.Tally))
		w.left = math.MaxInt64
		q.Filter, _ = w.documents(w.fromTop(ef), k)
		hits += len(f.scan(q, k, want[k-1].Distance+1e-6, new(module.Tally)))
	}
	return float64(hits) / (queries * k)
}

// TestRecall: the graph stays good while all documents are replaced, and when most are deleted.
func TestRecall(t *testing.T) {
	t.Run("HNSW", func(t *testing.T) { testRecall(t, HNSW, testsize.Of(8, DefaultM)) })
	t.Run("Vamana", func(t *testing.T) { testRecall(t, Vamana, testsize.Of(16, DefaultVamanaM)) })
}

func testRecall(t *testing.T, algorithm Algorithm, m int) {
	n, rounds := testsize.Of(400, 10_000), testsize.Of(1, 3)
	for _, s := range shapes() {
		t.Run(s.name, func(t *testing.T) {
			f := newFixture(Options{Algorithm: algorithm, Dim: 32, Metric: s.metric, M: m, EFConstruction: testsize.Of(40, 200)})
			check := func(when string) {
				recall := f.recall(s, testsize.Of(40, 50))
				t.Logf("%s: recall %.3f", when, recall)
				if recall < 0.9 {
					t.Error("want at least 0.9")
				}
			}
			for round := range rounds + 1 {
				for _, doc := range f.Perm(n) {
					f.set(uint32(doc), s.draw(f))
				}
				check(fmt.Sprintf("replaced %d times", round))
			}
			for doc := n / 5; doc < n; doc++ {
				f.set(uint32(doc))
			}
			check("after deleting")
			if f.graph.nodes.Len() > n {
				t.Errorf("%d ids are in use for %d documents", f.graph.nodes.Len(), n)
			}
		})
	}
}

// TestMovingWindow: each new vector lies beyond all others, and replaces the oldest. All must stay within reach.
func TestMovingWindow(t *testing.T) {
	const window, steps = 200, 2000
	f := newFixture(Options{Algorithm: HNSW, Dim: 4, M: 6, EFConstruction: 20})
	at := func(step int) Vector {
		return f.generate(func(int) float64 { return float64(step/40*10) + f.Float64() })
	}
	for step := range steps {
		f.set(uint32(step%window), at(step))
	}
	if recall := f.recall(shape{draw: func(*fixture) Vector { return at(steps - 1 - f.IntN(window)) }}, 20); recall < 0.95 {
		t.Errorf("the recall is %.3f", recall)
	}
}

// TestGraphSavesWork: both kinds of search use the graph, even with a filter, and find nearly everything that a scan finds.
func TestGraphSavesWork(t *testing.T) {
	f := newFixture(Options{Algorithm: HNSW, Dim: 3, M: 6, EFConstruction: 20})
	f.fill(4000)
	half := roaring.New()
	half.AddRange(0, 2000)
	for name, search := range map[string]func(Query, module.Meter) []Neighbor{
		"Nearest": func(q Query, m module.Meter) []Neighbor { return f.Nearest(q, 10, m) },
		"Within":  func(q Query, m module.Meter) []Neighbor { return f.Within(q, 0.08, m) },
	} {
		for _, filter := range []*roaring.Bitmap{nil, half} {
			var work, scanWork module.Tally
			var missed, all int
			for range 30 {
				v := f.random()
				got, want := search(Query{Vector: v, Filter: filter}, &work), search(Query{Vector: v, Filter: filter, Exact: true}, &scanWork)
				all += len(want)
				missed += len(slices.DeleteFunc(want, func(n Neighbor) bool { return slices.Contains(got, n) }))
			}
			if missed*20 > all || work*3 > scanWork {
				t.Errorf("%s, filter %t: missed %d of %d, with %d units of work; the scans need %d", name, filter != nil, missed, all, work, scanWork)
			}
		}
	}
}

// TestHub: all nodes would like to link to the most central node. Deleting it must leave them connected.
func TestHub(t *testing.T) {
	const n = 400
	f := newFixture(Options{Algorithm: HNSW, Dim: 64, M: 8, EFConstruction: 40})
	f.set(n, f.generate(func(int) float64 { return 0 }))
	f.fill(n)
	if links := len(f.graph.in(0, 0)); links != f.graph.maxIn() {
		t.Errorf("the hub has %d incoming links, want the limit of %d", links, f.graph.maxIn())
	}
	s := shape{draw: (*fixture).random}
	before := f.recall(s, 100)
	f.set(n)
	if after := f.recall(s, 100); min(before, after) < 0.9 {
		t.Errorf("the recall is %.3f with the hub, and %.3f without", before, after)
	}
}

// TestNoDeadEnds: by the inner product, all nodes compete for links to the same few. Those that lose must get others.
func TestNoDeadEnds(t *testing.T) {
	f := newFixture(Options{Algorithm: Vamana, Metric: IP, Dim: 1, M: 4, EFConstruction: 4})
	for doc := range uint32(1000) {
		f.set(doc, f.generate(func(int) float64 { return f.Float64() }))
	}
	for id := range uint32(f.graph.size) {
		if len(f.graph.out(id, 0)) == 0 {
			t.Fatalf("node %d has no links", id)
		}
	}
}

// TestUpdateBudget: with expensive options and many vectors, Set keeps to its budget and leaves a valid graph.
func TestUpdateBudget(t *testing.T) {
	f := newFixture(Options{Algorithm: HNSW, Dim: 32, M: 64, EFConstruction: MaxEFConstruction})
	vectors := make([]Vector, 100)
	f.graph.space.work = updateBudget / minDistances / int64(len(vectors)) // as if the vectors were long
	for _, doc := range []uint32{0, 1, 2, 3, 0} {
		for i := range vectors {
			vectors[i] = f.random()
		}
		for _, work := range []int64{f.set(doc), f.set(doc, slices.Clone(vectors)...)} {
			if work > updateBudget*5/4 {
				t.Errorf("Set has done %d units of work", work)
			}
		}
	}
	must(f.load(saved(f.Index)...))
}

// BenchmarkNearest searches 10,000 vectors of 768 elements, which lie in a space of 32 dimensions.
func BenchmarkNearest(b *testing.B) {
	f := newFixture(Options{Algorithm: HNSW, Dim: 768})
	draw := func() Vector {
		return must(f.options.FromBlob(slices.Repeat([]byte(f.random().blob[:32*4]), 768/32)))
	}
	queries := make([]Vector, 10_000)
	for doc := range queries {
		f.set(uint32(doc), draw())
		queries[doc] = draw()
	}
	for _, exact := range []bool{false, true} {
		b.Run(fmt.Sprint("exact=", exact), func(b *testing.B) {
			var work module.Tally
			for i := 0; b.Loop(); i++ {
				f.Nearest(Query{Vector: queries[i%len(queries)], EF: 50, Exact: exact}, 10, &work)
			}
			b.ReportMetric(float64(work)/float64(b.N), "units/op")
		})
	}
}
