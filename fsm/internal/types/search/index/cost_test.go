package index

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/testsize"
)

const productSchema = "SCHEMA t TEXT g TAG id TAG n NUMERIC"

// products stores n hashes without indexing them. Each has 20 words, drawn by Zipf's law.
func products(t testing.TB, definition string, n int) (f *fixture, keys [][]byte) {
	f = newFixture(t, definition)
	r := rand.New(rand.NewPCG(1, 1))
	zipf := rand.NewZipf(r, 1.1, 2, 50_000)
	for i := range n {
		var text []byte
		for range 20 {
			text = fmt.Appendf(text, "word%d ", zipf.Uint64())
		}
		keys = append(keys, fmt.Appendf(nil, "product:%d", i))
		h := f.hash("t", string(text), "g", fmt.Sprint("g", i%10), "id", fmt.Sprint("id", i), "n", strconv.Itoa(r.IntN(1e6)))
		f.db.PutHash(keys[i], h, 0)
	}
	return f, keys
}

func (f *fixture) build(keys [][]byte) (work int64) {
	f.Index = New(f.def)
	for _, key := range keys {
		work += f.Update(f.db, key)
	}
	return work
}

func memory() (live, allocated int64) {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // for what pools have kept
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc), int64(m.TotalAlloc)
}

func TestBytes(t *testing.T) {
	for _, fields := range []string{"t TEXT", "g TAG t TAG SORTABLE NOINDEX", "id TAG n NUMERIC"} {
		f, keys := products(t, "SCHEMA "+fields, testsize.Of(2000, 100_000))
		before, _ := memory()
		f.build(keys)
		after, _ := memory()
		ratio := float64(f.Bytes()) / float64(after-before)
		t.Logf("%s: %d bytes a document, %.2f of the heap", fields, f.Bytes()/int64(len(keys)), ratio)
		if ratio < 0.8 || ratio > 1.25 {
			t.Fail()
		}
		runtime.KeepAlive(keys)
		runtime.KeepAlive(f.db)
	}
}

// TestGrowth compares an index with one of ten times the documents.
func TestGrowth(t *testing.T) {
	type costs struct{ build, bytes, copied, search int64 }
	measure := func(n int) (c costs) {
		f, keys := products(t, productSchema, n)
		c.build = f.build(keys)
		c.bytes = f.Bytes()
		_, c.search = f.search("@n:[0 inf] @id:{id7}", SearchOptions{})
		if hits, _ := f.search("@id:{id*}", SearchOptions{}); len(hits) != n {
			t.Errorf("a prefix finds %d of %d documents", len(hits), n)
		}
		_, before := memory()
		f.Freeze()
		f.set("product:7", "t", "word1 word2", "g", "g1")
		_, after := memory()
		c.copied = after - before
		return c
	}
	n := testsize.Of(400, 20_000)
	a, b := measure(n), measure(10*n)
	t.Logf("%+v and %+v", a, b)
	if b.build > 12*a.build || b.bytes > 12*a.bytes || b.copied > 3*a.copied || b.search > 2*a.search {
		t.Fail()
	}
}

func TestUnchangedTextIsCheap(t *testing.T) {
	f, text := newFixture(t, productSchema), strings.Repeat("some words ", 1000)
	if first, second := f.set("a", "t", text, "n", "1"), f.set("a", "t", text, "n", "2"); second > first/10 {
		t.Errorf("the work is %d, and then %d", first, second)
	}
}

func TestSlowNumbersCount(t *testing.T) {
	for _, c := range [][2]string{{"NUMERIC", "%s"}, {"GEO", "%s,1"}, {"GEO", "1, %s"}} {
		f := newFixture(t, "SCHEMA x "+c[0])
		usual, subnormal := f.set("a", "x", fmt.Sprintf(c[1], "1.2345")), f.set("b", "x", fmt.Sprintf(c[1], "5e-324"))
		if subnormal < usual+1000 {
			t.Errorf("%s: the work is %d for a usual number, and %d for a subnormal one", c, usual, subnormal)
		}
	}
}

// The budget for linking vectors is that of a document, so a field gets less of it if the document has many.
func TestVectorFieldsShareTheBudget(t *testing.T) {
	var vectors []string
	for i := range 300 {
		vectors = append(vectors, fmt.Sprintf("[%d]", i*7919%1000))
	}
	work := func(others int) int64 {
		definition := "ON JSON SCHEMA $ AS all VECTOR HNSW 8 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 M 128"
		for i := range others {
			definition += fmt.Sprintf(" $[0] AS v%d VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2", i)
		}
		return newFixture(t, definition).set("a", "["+strings.Join(vectors, ",")+"]")
	}
	if alone, shared := work(0), work(30); shared > alone/2 {
		t.Errorf("the work is %d for a field alone, and %d beside others", alone, shared)
	}
}

func BenchmarkBuild(b *testing.B) {
	for _, n := range []int{10_000, 100_000} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			f, keys := products(b, productSchema, n)
			var work int64
			for b.Loop() {
				work += f.build(keys)
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*n), "ns/document")
			b.ReportMetric(float64(b.Elapsed())/float64(work), "ns/unit")
			b.ReportMetric(float64(f.Bytes())/float64(n), "B/document")
		})
	}
}

func BenchmarkSearch(b *testing.B) {
	f, keys := products(b, productSchema, 50_000)
	f.build(keys)
	for _, c := range [][2]string{{"all", "*"}, {"id", "@id:{id7}"}, {"range", "@n<100000"}, {"words", "word5 word50 @g:{g1}"},
		{"phrase", `"word1 word2"`}, {"prefix", "word12*"}, {"suffix", "*123"}, {"fuzzy", "%%ward12345%%"}} {
		b.Run(c[0], func(b *testing.B) {
			var work int64
			for b.Loop() {
				_, work = f.search(c[1], SearchOptions{Scores: true})
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N)/float64(work), "ns/unit")
		})
	}
}

func BenchmarkLoad(b *testing.B) {
	f, keys := products(b, productSchema, 100_000)
	f.build(keys)
	pieces, cachePieces := f.pieces(), f.cachePieces()
	for name, cache := range map[string]func() *Cache{"keys": func() *Cache { return nil }, "cache": func() *Cache { return f.cacheOf(cachePieces) }} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				must(Load(f.def, f.db, pieces, cache()))
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*len(keys)), "ns/document")
		})
	}
}
