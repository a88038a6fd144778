package vector

import (
	"fmt"
	"math"
	"math/rand/v2"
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

// hardShapes are distributions for which a walk with few candidates misses most neighbors.
func hardShapes() []hardShape {
	normal := func(f *fixture) Vector { return f.generate(func(int) float64 { return f.NormFloat64() }) }
	clustered := func(f *fixture) Vector {
		center := rand.New(rand.NewPCG(f.Uint64N(40), 0))
		return f.generate(func(int) float64 { return center.NormFloat64() + f.NormFloat64()/5 })
	}
	return []hardShape{
		{"random", Options{Algorithm: HNSW, Dim: 32}, normal, normal},
		{"many dimensions", Options{Algorithm: HNSW, Dim: 128, Metric: Cosine}, normal, normal},
		{"inner product", Options{Algorithm: Vamana, Dim: 64, Metric: IP}, normal, normal},
		{"between clusters", Options{Algorithm: HNSW, Dim: 32}, clustered, normal},
	}
}

type hardShape struct {
	name            string
	options         Options
	document, query func(f *fixture) Vector
}

// TestThoroughWalk: a thorough walk finds 90 % of the neighbors, where DefaultEFRuntime candidates do not. No scan helps it.
func TestThoroughWalk(t *testing.T) {
	for _, s := range hardShapes() {
		t.Run(s.name, func(t *testing.T) {
			const queries, k = 30, 10
			o := s.options
			o.M, o.EFConstruction = testsize.Of(8, 0), testsize.Of(30, 0)
			f := newFixture(o)
			for doc := range uint32(testsize.Of(1000, 5000)) {
				f.AddLayers()
				f.set(doc, s.document(f))
			}
			hits := map[string]int{}
			for range queries {
				q := Query{Vector: s.query(f), Exact: true}
				radius := f.Nearest(q, k, new(module.Tally))[k-1].Distance
				w := f.newWalk(q, new(module.Tally))
				count := func(name string, nodes []candidate) {
					hits[name] += len(slices.DeleteFunc(nodes, func(c candidate) bool { return c.distance > radius }))
				}
				w.left = 1 << 40
				count("fixed", w.fromTop(DefaultEFRuntime))
				nodes, _ := w.thorough(nearestGoal(k, 0))
				count("nearest", nodes)
				nodes, _ = w.thorough(rangeGoal(radius))
				count("range", nodes)
			}
			if enough := queries * k * 9 / 10; hits["fixed"] >= enough || min(hits["nearest"], hits["range"]) < enough {
				t.Errorf("of %d neighbors, the walks find %v", queries*k, hits)
			}
		})
	}
}

// TestDefaultRecall: without options, all kinds of search find 90 % of the neighbors, for less work than a scan. An option of the query or
// of the index sets the length of the walk, as does a query that is not adaptive.
func TestDefaultRecall(t *testing.T) {
	const queries = 30
	n := testsize.Of(8000, 100_000)
	f := newFixture(Options{Algorithm: HNSW, Dim: testsize.Of(8, 32), M: testsize.Of(4, 0), EFConstruction: testsize.Of(12, 0)})
	f.fill(n)
	most := roaring.New()
	most.AddRange(0, uint64(n*3/4))
	nearest := func(q Query, k int, _ float64, m module.Meter) []Neighbor { return f.Nearest(q, k, m) }
	within := func(q Query, _ int, radius float64, m module.Meter) []Neighbor { return f.Within(q, radius, m) }
	set := func(q Query, k int, _ float64, m module.Meter) []Neighbor {
		return (&Graph{graph: f.graph}).Nearest(Search{Vector: q.Vector, Count: k, Adaptive: true}, m)
	}
	for _, c := range []struct {
		name   string
		k      int
		filter *roaring.Bitmap
		search func(q Query, k int, radius float64, m module.Meter) []Neighbor
	}{
		{"1 nearest", 1, nil, nearest}, {"10 nearest", 10, nil, nearest}, {"50 nearest", 50, nil, nearest}, {"filter", 10, most, nearest},
		{"range", 10, nil, within}, {"wide range", 50, nil, within}, {"range and filter", 10, most, within}, {"vector set", 10, nil, set},
	} {
		var work, scanWork module.Tally
		hits := 0
		for range queries {
			q := Query{Vector: f.random(), Filter: c.filter, Exact: true}
			radius := f.Nearest(q, c.k, &scanWork)[c.k-1].Distance
			q.Exact, q.Adaptive = false, true
			hits += len(slices.DeleteFunc(c.search(q, c.k, radius, &work), func(n Neighbor) bool { return n.Distance > radius }))
		}
		recall, share := float64(hits)/float64(queries*c.k), float64(work)/float64(scanWork)
		t.Logf("%s: recall %.3f with %.2f of the work of a scan", c.name, recall, share)
		if recall < 0.9 || share >= 1 {
			t.Errorf("%s: want a recall of at least 0.9, for less work than a scan", c.name)
		}
	}

	v := f.random()
	workOf := func(q Query) (work module.Tally) {
		q.Vector = v
		f.Nearest(q, 10, &work)
		return work
	}
	if fixed, explicit := workOf(Query{}), workOf(Query{Adaptive: true, EF: DefaultEFRuntime}); explicit != fixed {
		t.Errorf("with EF in the query, the work is %d, want %d", explicit, fixed)
	}
	f.options.EFRuntime = 11
	if fixed, explicit := workOf(Query{}), workOf(Query{Adaptive: true}); explicit != fixed {
		t.Errorf("with EFRuntime in the index, the work is %d, want %d", explicit, fixed)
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
