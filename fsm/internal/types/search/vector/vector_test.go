package vector

import (
	"math"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

func TestDistances(t *testing.T) {
	for _, c := range []struct {
		metric Metric
		a, b   []float64
		want   float64
	}{
		{L2, []float64{1, 2}, []float64{4, 6}, 25},
		{IP, []float64{1, 2}, []float64{4, 6}, -15},
		{Cosine, []float64{1, 7}, []float64{1, 7}, 0},
		{Cosine, []float64{3, 4}, []float64{6, 8}, 0},
		{Cosine, []float64{1, 1, 1, 1}, []float64{0, 3, 0, 0}, 0.5},
		{Cosine, []float64{0, 0}, []float64{1, 2}, 1},
		{Cosine, []float64{0, 0}, []float64{0, 0}, 1},
	} {
		for element := range Uint8 + 1 {
			o := Options{Element: element, Dim: len(c.a), Metric: c.metric}
			if got := newSpace(o).distance(must(o.FromNumbers(c.a)), must(o.FromNumbers(c.b)), ""); got != c.want {
				t.Errorf("%s of %v and %v as %s = %v, want %v", c.metric, c.a, c.b, element, got, c.want)
			}
		}
	}
}

// TestCompressed: distances are close to the true ones, and the index needs little more than a quarter of the memory.
func TestCompressed(t *testing.T) {
	for metric, tolerance := range map[Metric]float64{L2: 1, IP: 0.3, Cosine: 0.001} {
		o := Options{Dim: 777, Metric: metric}
		plain := newFixture(o)
		o.Compressed = true
		small := newFixture(o)
		plain.fill(50)
		small.fill(50)
		for doc := range uint32(50) {
			got, want := small.shortest(small.model[0][0], small.model[doc], ""), plain.shortest(plain.model[0][0], plain.model[doc], "")
			if math.Abs(got-want) > tolerance || want == 0 && got != 0 {
				t.Errorf("%s = %v, want about %v", metric, got, want)
			}
		}
		if small.Bytes()*3 > plain.Bytes() {
			t.Errorf("%d bytes, and %d without compression", small.Bytes(), plain.Bytes())
		}
	}
}

func TestNotFinite(t *testing.T) {
	for metric := range Cosine + 1 {
		o := Options{Dim: 1, Metric: metric}
		one := must(o.FromNumbers([]float64{1}))
		for _, blob := range []string{"\x01\x00\xc0\x7f", "\x00\x00\x80\x7f", "\x00\x00\x80\xff", "\x00\x00\x00\x7f"} { // NaN, ±Inf, 2¹²⁷
			if got := newSpace(o).distance(one, must(o.FromBlob([]byte(blob))), ""); !math.IsInf(got, 1) {
				t.Errorf("%s of %x = %v, want +Inf", metric, blob, got)
			}
		}
	}
}

// TestHugeVector: a vector whose square overflows is not in the graph, but finds itself under L2.
func TestHugeVector(t *testing.T) {
	f := newFixture(Options{Algorithm: HNSW, Dim: 2})
	v := f.generate(func(int) float64 { return 1e30 })
	f.fill(3)
	f.set(3, v)
	if got := f.Nearest(Query{Vector: v}, 1, new(module.Tally)); got[0] != (Neighbor{3, 0}) {
		t.Errorf("got %v, want document 3 at distance 0", got)
	}
}

func TestErrors(t *testing.T) {
	o := Options{Dim: 2, Element: Int8}
	second := func(_ Vector, err error) error { return err }
	for want, err := range map[string]error{
		"blob size 3 (expected size 2)": second(o.FromBlob([]byte("abc"))),
		"Expected 2, got 1":             second(o.FromNumbers([]float64{1})),
		"element at index 1":            second(o.FromNumbers([]float64{1, 200})),
		"FLAT index `DIM`":              Options{}.Check(),
		"HNSW index `M`":                Options{Algorithm: HNSW, Dim: 1, M: 1}.Check(),
		"`EF_CONSTRUCTION`":             Options{Dim: 1, EFConstruction: MaxEFConstruction + 1}.Check(),
		"`GRAPH_MAX_DEGREE`":            Options{Algorithm: Vamana, Dim: 1, M: 1}.Check(),
		"FLOAT16, FLOAT32":              Options{Algorithm: Vamana, Dim: 1, Element: Int8}.Check(),
		"`EF_RUNTIME`":                  Options{Dim: 1, EFRuntime: -1}.Check(),
		"`EPSILON`":                     Options{Dim: 1, Epsilon: math.NaN()}.Check(),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
	if err := o.Check(); err != nil {
		t.Error(err)
	}
}

func TestNames(t *testing.T) {
	algorithm, _ := ParseAlgorithm("hnsw")
	element, _ := ParseElement("BFloat16")
	if metric, ok := ParseMetric("COSINE"); !ok || algorithm != HNSW || element != BFloat16 || metric != Cosine {
		t.Errorf("got %s, %s and %s", algorithm, element, metric)
	}
	if _, ok := ParseMetric("coſine"); ok {
		t.Error("a name outside ASCII is accepted")
	}
}
