package index

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/geo"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/internal/types/search/quota"
)

const smallVector = " VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2"

func TestFieldOptions(t *testing.T) {
	f := newFixture(t, "SCHEMA t TEXT INDEXEMPTY u TEXT NOSTEM x TEXT NOINDEX g TAG SEPARATOR ; INDEXEMPTY c TAG CASESENSITIVE")
	f.set("a", "t", "Lord of the Rings", "u", "walking", "x", "secret", "g", " New York ;x,y", "c", "Ab")
	f.set("b", "t", "", "g", "z;", "c", "ab,")
	for _, c := range [][2]string{
		{`"lord of the rings"`, "a"}, {`"rings lord"`, ""}, {`"rings walking"`, "a"}, {`@t:"rings walking"`, ""},
		{"ring", "a"}, {`"ring"`, ""}, {"*ring", ""}, {"walk", ""}, {"%lard%", "a"}, {"w'l?r*'", "a"}, {"secret", ""},
		{`@t:""`, "b"}, {`@g:{""}`, "b"}, {"@g:{NEW york}", "a"}, {`@g:{x\,y}`, "a"}, {"@g:{*york}", "a"}, {"@c:{Ab}", "a"},
	} {
		f.expect(c[0], c[1])
	}
}

func TestMultipleValues(t *testing.T) {
	f := newFixture(t, "ON JSON SCHEMA $.t AS t TEXT $..g AS g TAG INDEXMISSING $.n[*] AS n NUMERIC $.v AS v"+smallVector)
	f.set("a", `{"t":["red fox",null,"blue dog"],"g":true,"x":{"g":"p,q"},"n":[9,1.5],"v":[[9,9],[1,0]]}`)
	f.set("b", `{"g":null,"v":[2,0]}`)
	f.set("c", `{}`)
	f.set("hash", "t", "red")
	for _, c := range [][2]string{
		{"red dog", "a"}, {`"fox blue"`, ""}, {`@g:{true} @g:{"p,q"}`, "a"}, {"@n<2 @n>8", "a"}, {"@n:[2 8]", ""},
		{"ismissing(@g)", "c"}, {"*=>[KNN 1 @v $origin]", "a"}, {"*=>[KNN 0 @v $origin]", ""},
	} {
		f.expect(c[0], c[1])
	}
	hits, _ := f.search("@v:[VECTOR_RANGE 4 $origin]=>{$yield_distance_as:d} | -red", SearchOptions{InKeys: args("c b none")})
	if keysOf(hits) != "b c" || hits[0].Distances[0] != 4 || !math.IsNaN(hits[1].Distances[0]) {
		t.Errorf("got %+v", hits)
	}
}

func TestFilterAndLanguage(t *testing.T) {
	f := newFixture(t, `PREFIX 1 k FILTER @age>9&&@__key!="k3"&&@on=="y" LANGUAGE_FIELD l SCHEMA n AS age NUMERIC t TEXT`)
	for _, key := range []string{"k1", "k2", "k3", "other"} {
		f.set(key, "n", "10", "on", "y", "t", "Kindern")
	}
	f.expect("-kind", "k1 k2")
	f.set("k1", "n", "9", "on", "y")
	f.set("k2", "n", "10", "on", "y", "t", "Kindern", "l", "german")
	f.expect("kind", "k2")
	if keys := slices.Collect(f.Keys()); !slices.Equal(keys, []string{"k2"}) {
		t.Errorf("got %q", keys)
	}
}

func TestLastFieldExpires(t *testing.T) {
	f := newFixture(t, "SCHEMA t TEXT")
	h := f.hash("other", "x")
	h.SetDeadline([]byte("other"), 5)
	f.db.PutHash([]byte("a"), h, 0)
	f.Update(f.db, []byte("a"))
	f.expect("*", "a")
	f.now = 5
	f.expect("*", "")
}

func TestSortValues(t *testing.T) {
	f := newFixture(t, "SCHEMA t TEXT SORTABLE t AS u TAG SORTABLE UNF NOINDEX t AS plain TEXT n NUMERIC absent NUMERIC")
	f.set("a", "t", "Ab", "n", "-1.50")
	hits, _ := f.search("*", SearchOptions{})
	for i, want := range []string{"ab true", "Ab true", " false", "-1.5 true", " true"} {
		if v, kept := f.SortValue(hits[0], &f.def.Fields[i]); fmt.Sprint(v.Text(), " ", kept) != want {
			t.Errorf("field %d: got %q, %t", i, v.Text(), kept)
		}
	}
}

func TestScores(t *testing.T) {
	f := newFixture(t, "SCORE_FIELD s PAYLOAD_FIELD p SCHEMA t TEXT WEIGHT 2 u TEXT")
	f.set("a", "t", "red", "u", "red old fox", "s", "0.5", "p", "\x07") // length 5; red counts 3 times, and is 2 positions from fox
	f.set("b", "u", "red")
	const norm = 1.2 * (0.25 + 0.75*5/3)
	standard := 0.5 * (math.Log(1.2)*3*2.2/(3+norm) + 4*math.Log(2)*2.2/(1+norm))
	for name, want := range map[string]float64{
		"bm25std": standard, "BM25STD.TANH": math.Tanh(standard / 4), "BM25STD.NORM": 1, "BM25": 0.5 * (3/5.4 + 4*2/3.4) / 2,
		"TFIDF": 0.5 * (3 + 4*2) / 3 / 2, "TFIDF.DOCNORM": 0.5 * (3 + 4*2) / 5 / 2, "DISMAX": 3 + 4, "DOCSCORE": 0.5, "HAMMING": 1.0 / 3,
	} {
		hits, _ := f.search("red fox=>{$weight:4} ~cat -dog",
			SearchOptions{Scores: true, Scorer: must(ParseScorer(name)), Payload: []byte{1}})
		if math.Abs(hits[0].Score-want) > 1e-6 {
			t.Errorf("%s: got %g, want %g", name, hits[0].Score, want)
		}
	}
}

func TestFailures(t *testing.T) {
	const fields = " SCHEMA t TEXT g TAG n NUMERIC p GEO s GEOSHAPE v" + smallVector
	for want, content := range map[string][]string{
		"Invalid numeric value: 'x'": {"n", "x"},
		"Invalid geo coordinates":    {"p", "0 89"},
		"blob size 3":                {"v", "abc"},
		"Error indexing geoshape":    {"s", "POINT"},
		"multiple values":            {`{"s":["POINT(1 1)","POINT(2 2)"]}`},
		"bytes of indexed values":    {"t", strings.Repeat("x", MaxBytes+1)},
		"262144 terms":               {"g", strings.Repeat("x,", MaxTerms+1)},
		"Numeric type":               {`{"t":1}`},
		"Object type":                {`{"g":[{}]}`},
		"Expected 2, got 0":          {`{"v":[]}`},
		"element at index 1":         {`{"v":[1,"x"]}`},
		"4096 vectors":               {`{"v":[` + strings.Repeat("[1,1],", MaxVectors) + `[1,1]]}`},
	} {
		f, valid := newFixture(t, "LANGUAGE_FIELD l"+fields), []string{"v", "ab"}
		if len(content) == 1 {
			f, valid = newFixture(t, "ON JSON"+fields), []string{`{"v":[1,2]}`}
		}
		empty := f.Bytes()
		f.set("a", valid...)
		f.set("a", content...)
		f.expect("*=>[KNN 1 @v $origin]", "")
		if s := f.Stats(f.context()); s.Documents != 0 || s.Failures != 1 || s.LastErrorKey != "a" || !strings.Contains(s.LastError, want) {
			t.Errorf("%s: got %+v", want, s)
		}
		f.set("a")
		if f.Bytes() != empty {
			t.Errorf("%s: %d bytes are left", want, f.Bytes()-empty)
		}
	}
}

func TestCostlyPathFails(t *testing.T) {
	f := newFixture(t, "ON JSON SCHEMA $"+strings.Repeat("..*", 12)+".x AS t TEXT")
	work := f.set("a", strings.Repeat("[", 100)+strings.Repeat("]", 100))
	if s := f.Stats(f.context()); !strings.Contains(s.LastError, "units of work") || work > 2*MaxPathWork {
		t.Errorf("got %+v after %d units", s, work)
	}
}

func TestSearchMemory(t *testing.T) {
	f := newFixture(t, "SCHEMA t TEXT")
	for i := range 100 {
		f.set(fmt.Sprint(i), "t", strings.Repeat("x ", 100))
	}
	for text, fits := range map[string]bool{`"x x" -y`: true, `"x x x x x x x"`: false, strings.Repeat("-y ", 60): false} {
		s := &search{view: f.view(f.context())}
		s.memory = quota.Quota{Limit: 10_000, Exceeded: errMaxMemory}
		if err := quota.Run(func() { s.find(must(f.parse(text)), nil) }); (err == nil) != fits {
			t.Errorf("%.20s: got %v", text, err)
		}
	}
}

// TestWholeEarth has circles of all sizes, including some over the poles and the date line.
func TestWholeEarth(t *testing.T) {
	f, r := newFixture(t, "SCHEMA p GEO"), rand.New(rand.NewPCG(1, 1))
	draw := func(limit float64) float64 { return limit * max(-1, min(1, 2.2*r.Float64()-1.1)) }
	point := func() string { return fmt.Sprint(draw(geo.MaxLongitude), draw(geo.MaxLatitude)) }
	points := map[string]geo.Point{}
	for i := range 200 {
		p := point()
		points[fmt.Sprint(i)] = geo.Decode(pointBits(pointOf(p)))
		f.set(fmt.Sprint(i), "p", p)
	}
	for range testsize.Of(500, 20_000) {
		center, radius := pointOf(point()), 1e4*math.Pow(4000, r.Float64())
		var want []Hit
		for key, p := range points {
			if geo.Distance(center, p) <= radius {
				want = append(want, Hit{Key: key})
			}
		}
		f.expect(fmt.Sprintf("@p:[%g %g %g m]", center.Longitude, center.Latitude, radius), keysOf(want))
	}
}
