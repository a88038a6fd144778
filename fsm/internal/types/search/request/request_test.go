package request

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/reply"
)

// examples returns commands whose replies do not depend on the statistics of a group. DISMAX is a scorer without them.
func examples() []example {
	const options = " SCORER DISMAX PARAMS 2 p bb DIALECT 2 "
	all := []example{
		{TagValues, "g"}, {MGet, "k1 none k7 k1"}, {SpellCheck, "hat|@t:shocs~rad DISTANCE 2"},
		{Profile, "SEARCH QUERY red SORTBY n"}, {Profile, "AGGREGATE LIMITED QUERY * GROUPBY 1 @g"},
	}
	steps := []string{
		"", "LOAD * LIMIT 3 4", "LOAD 2 @__key @n FILTER @n>1 APPLY @n*2 AS n SORTBY 4 @n DESC @x ASC MAX 4 FILTER @n<8",
		"SORTBY 1 @g MAX 9 SORTBY 1 @n LIMIT 1 5 LOAD 1 __key", "LIMIT 0 7 GROUPBY 1 @x REDUCE COUNT 0",
		"GROUPBY 0 REDUCE SUM 1 x REDUCE AVG 1 x REDUCE STDDEV 1 x REDUCE QUANTILE 2 x 0.3 REDUCE RANDOM_SAMPLE 2 __key 3",
		"LOAD 1 g APPLY split(@g) AS g GROUPBY 1 @g REDUCE TOLIST 1 t REDUCE FIRST_VALUE 4 __key BY n DESC REDUCE MIN 1 n AS m SORTBY 1 @m",
	}
	for _, q := range []string{"*", "red", "red=>[KNN~7~@v~$p]", "*=>[KNN~0~@v~$p]", "@v:[VECTOR_RANGE~2~$p]=>{$YIELD_DISTANCE_AS:d}"} {
		for _, rest := range []string{
			"WITHSCORES WITHPAYLOADS", "LIMIT 0 0", "SORTBY x DESC WITHSORTKEYS LIMIT 2 3", "SORTBY t RETURN 4 t n AS m HIGHLIGHT SUMMARIZE LEN 2",
		} {
			all = append(all, example{Search, q + options + rest})
		}
		for _, rest := range steps {
			all = append(all, example{Aggregate, q + options + "ADDSCORES " + rest})
		}
	}
	for _, vsim := range []string{"KNN 2 K 4 FILTER @g:{a} YIELD_SCORE_AS s", "RANGE 2 RADIUS 2 FILTER hat|shoes COMBINE LINEAR 2 WINDOW 5"} {
		for _, rest := range steps {
			all = append(all, example{Hybrid, "SEARCH red SCORER DISMAX VSIM @v $p " + vsim + " PARAMS 2 p bb " + rest})
		}
	}
	return all
}

func TestMergeEqualsAnswer(t *testing.T) {
	t.Parallel()
	for seed := range 12 {
		whole, shares := divide(uint64(seed), [...]string{onHashes, onJSON}[seed%2], 5*seed)
		for _, e := range examples() {
			want, _ := whole.answer(e, seed%3 == 0)
			if got := e.over(shares, seed%3 == 0); got != want || isError(want) {
				t.Fatalf("seed %d, %v: merged\n%sbut answered\n%s", seed, e, got, want)
			}
		}
	}
}

func TestPagesAgainstModel(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	g, model := newGroup(onHashes), samples(r, 200)
	for _, s := range model {
		g.put(s)
	}
	slices.SortFunc(model, func(a, b sample) int { return cmp.Or(b.n-a.n, expr.CompareKeys(a.key, b.key)) })
	for range 100 {
		offset, count := r.IntN(220), 1+r.IntN(20)
		page := model[min(offset, 200):min(offset+count, 200)]
		want := fmt.Sprintf("*%d\n  :200\n", 1+len(page))
		for _, s := range page {
			want += fmt.Sprintf("  %q\n", s.key)
		}
		if got, _ := g.answer(example{Search, fmt.Sprint("* NOCONTENT SORTBY n DESC LIMIT ", offset, count)}, false); got != want {
			t.Fatalf("LIMIT %d %d: got\n%swant\n%s", offset, count, got, want)
		}
	}
}

func TestMergedInfo(t *testing.T) {
	t.Parallel()
	a, b, e := newGroup(onHashes), newGroup(onHashes), example{Info, ""}
	a.putHash("a", "n", "1")
	a.putHash("bad", "n", "one")
	b.putHash("b", "n", "2")
	b.Progress = 0.25
	if want, _ := a.answer(e, true); e.over([]group{a}, true) != want {
		t.Error("one part gives another reply than its group")
	}
	for _, shares := range [][]group{{a, b}, {b, a}} {
		got := strings.Join(strings.Fields(e.over(shares, true)), " ")
		for _, want := range []string{"+num_docs :2", "+hash_indexing_failures :1 +indexing :1 +percent_indexed ,0.25", `error key "bad"`} {
			if !strings.Contains(got, want) {
				t.Errorf("%q is not in %s", want, got)
			}
		}
	}
}

func TestWorkIsTheSameForBothProtocols(t *testing.T) {
	t.Parallel()
	g, _ := divide(1, onHashes, 20)
	for _, e := range append(examples(), example{Info, ""}) {
		_, want := g.answer(e, false)
		if _, got := g.answer(e, true); got != want {
			t.Errorf("%v: %d units in RESP3, %d in RESP2", e, got, want)
		}
	}
}

func TestOnlyReturnedContentIsLoaded(t *testing.T) {
	t.Parallel()
	const size = 64 << 10
	g := newGroup(onHashes)
	for i := range 100 {
		g.putHash(fmt.Sprint(i), "n", fmt.Sprint(i), "v", "aa", "blob", strings.Repeat("x", size))
	}
	for _, e := range []example{
		{Search, "* SORTBY n DESC LIMIT 0 1"}, {Search, "* LIMIT 90 1"}, {Aggregate, "* LOAD * FILTER @n>5 SORTBY 1 @n MAX 1"},
		{Search, "*=>[KNN~100~@v~$p] PARAMS 2 p bb DIALECT 2 LIMIT 0 1"}, {Aggregate, "* LOAD * GROUPBY 0 REDUCE FIRST_VALUE 1 __key"},
	} {
		if got, work := g.answer(e, false); isError(got) || work > 20*size/call.BytesPerUnit {
			t.Errorf("%v: %d units for %.80s", e, work, got)
		}
	}
	if n := len(g.part(example{Search, "* LIMIT 1 1"})); n/size != 2 {
		t.Errorf("a part with two rows has %d bytes", n)
	}
}

func TestLimits(t *testing.T) {
	t.Parallel()
	g := newGroup(onHashes)
	g.putHash("k", "t", strings.Repeat("x ", 70_000), "blob", strings.Repeat("x", 1<<20))
	numbered := func(format string, n int) (s string) {
		for i := range n {
			s += fmt.Sprintf(format, i)
		}
		return s
	}
	tag := strings.Repeat("b", 4096)
	for e, want := range map[example]string{
		{Search, "x HIGHLIGHT TAGS " + tag + " " + tag}:                                                "512 MB",
		{Aggregate, "* LOAD 1 blob" + numbered(" APPLY @blob AS a%d", 600)}:                            "512 MB",
		{Aggregate, "* LOAD 1 blob" + strings.Repeat(` APPLY format("%s%s",@blob,@blob) AS blob`, 40)}: "too long",
		{Aggregate, "*" + numbered(" FILTER %d", 2000)}:                                                "too many",
		{Search, "* RETURN 5000" + numbered(" %d", 5000)}:                                              "too many",
		{Search, "* SORTBY b" + tag}:                                                                   "4096 bytes",
	} {
		if got, _ := g.answer(e, false); !isError(got) || !strings.Contains(got, want) {
			t.Errorf("%.60s: got %.100s, want an error with %q", e.rest, got, want)
		}
	}
}

func TestCursorOf(t *testing.T) {
	t.Parallel()
	for rest, want := range map[string]string{
		"*": "0 0 false", "* LOAD 1 WITHCURSOR": "0 0 false", "* WITHCURSOR COUNT 0": "0 0 false", "* withcursor": "1000 9223372036854775807 true",
		"* GROUPBY 0 APPLY 1 AS a SORTBY 1 @a WITHCURSOR": "1000 9223372036854775807 true",
		"* WITHCURSOR MAXIDLE 7 COUNT 5 LOAD *":           "5 7 true", "* WITHCURSOR MAXIDLE 999999": "1000 999999 true",
	} {
		if got := fmt.Sprint(CursorOf(example{Aggregate, rest}.args())); got != want {
			t.Errorf("%s: got %s, want %s", rest, got, want)
		}
	}
}

// TestGoldenParts: nodes of different versions exchange these bytes.
func TestGoldenParts(t *testing.T) {
	t.Parallel()
	const zero, half, one = "\x00\x00\x00\x00\x00\x00\x00\x00", "\x00\x00\x00\x00\x00\x00\xe0\x3f", "\x00\x00\x00\x00\x00\x00\xf0\x3f"
	g := newGroup(onHashes)
	g.putHash("k", "g", "a", "n", "1", "v", "ab")
	for e, want := range map[example]string{
		{SpellCheck, "cat"}: "\x07\x01\x01\x03cat\x00\x00",
		{MGet, "none"}:      "\x08\x00\x02\x04\x00\x00\x00",
		{TagValues, "g"}:    "\x05\x01\x01a",
		{Search, "* SORTBY n WITHPAYLOADS WITHSCORES SCORER DOCSCORE"}: "\x01\x00\x0d\x05\x00\x01\x01n\x04\x00\x07\x00\x06\x00\x02\x00" +
			"\x01\x01\x01k" + zero + "\x00\x03\x011\x04\x04\x03\x01g\x03\x01a\x03\x01v\x03\x02ab\x00\x02" + one + "\x02" + one,
		{Aggregate, "*=>[KNN~3~@v~$p~AS~d] PARAMS 2 p bb DIALECT 2 APPLY @n AS m"}: "\x02\x03\x08\x05\x00\x03\x01n\x00\x01m" +
			"\x01\x01\x01k" + one + "\x04\x02\x03\x01d\x02" + one + "\x02" + one + "\x00",
		{Hybrid, "SEARCH none VSIM @v $p PARAMS 2 p bb LOAD 1 g"}: "\x03\x00\x09\x00\x00\x00\x00\x00\x00\x01\x01g" +
			"\x01\x01\x01k" + zero + "\x00\x02" + one + "\x02" + half + "\x03\x01a",
	} {
		if got := g.part(e); string(got) != want {
			t.Errorf("%v:\ngot  %q\nwant %q", e, got, want)
		}
	}
	part := "\x04\x04\x01i\x06SCHEMA\x01g\x03TAG" + half + "\x01\x02\x04\x08\x00\x00\x07\x09\x0c\x01e\x01k"
	got := strings.Join(strings.Fields(example{Info, ""}.merged(true, []byte(part))), " ")
	for _, want := range []string{
		":1 +max_doc_id :9 +num_terms :2 +num_records :4", ",2 +offsets_per_term_avg ,3", "+hash_indexing_failures :7",
		",0.5", `+e +last indexing error key "k"`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in %s", want, got)
		}
	}
}

func TestDamagedParts(t *testing.T) {
	t.Parallel()
	g, _ := divide(1, onHashes, 2)
	other := g.part(example{Aggregate, "* LOAD 1 unheard"})
	for _, e := range append(examples(), example{Info, ""}) {
		part := g.part(e)
		damaged := [][]byte{other, append(slices.Clone(part), 0)}
		for n := range part {
			damaged = append(damaged, part[:n])
		}
		for _, bad := range damaged {
			if got := e.merged(false, bad); !strings.Contains(got, string(pipeline.ErrDamaged)) {
				t.Fatalf("%v: %q instead of %q gives\n%s", e, bad, part, got)
			}
		}
	}
}

// affordable reports whether a command needs little enough work to be run without a limit.
func (g group) affordable(e example) bool {
	ctx := g.context(e, reply.Discard)
	ctx.Budget = 1 << 20
	defer func() {
		if ctx.Stopped != call.NotStopped {
			_ = recover()
		}
	}()
	e.Answer(ctx, g.Target)
	return true
}

func FuzzArguments(f *testing.F) {
	for i, e := range append(examples(), scoredExamples("BM25STD.NORM")...) {
		f.Add(byte(e.Command-1), e.rest, i%2 == 0)
	}
	hashes, _ := divide(1, onHashes, 12)
	documents, _ := divide(1, onJSON, 12)
	f.Fuzz(func(t *testing.T, command byte, rest string, json bool) {
		g, e := hashes, example{1 + Command(command)%MGet, rest}
		if json {
			g = documents
		}
		if len(rest)%4 != 0 {
			g = g.latest()
		}
		if !g.affordable(e) {
			return
		}
		want, _ := g.answer(e, json)
		got := e.over([]group{g}, json)
		if strings.Contains(strings.ToUpper(rest), "TIMEOUT") { // a part and its merge have a limit each
			return
		}
		if got != want && (!isError(got) || !isError(want)) {
			t.Errorf("merged\n%sbut answered\n%s", got, want)
		}
	})
}

func FuzzPart(f *testing.F) {
	g, _ := divide(1, onHashes, 3)
	all := append(examples(), example{Info, ""})
	for i, e := range all {
		f.Add(uint8(i), g.part(e))
	}
	f.Fuzz(func(_ *testing.T, i uint8, part []byte) { all[int(i)%len(all)].merged(len(part)%2 == 0, part, part) })
}

func BenchmarkAnswer(b *testing.B) {
	g, _ := divide(1, onHashes, 10_000)
	for _, e := range []example{
		{Search, "* LIMIT 0 0"}, {Search, "* SORTBY n"}, {Search, "* LIMIT 0 10000"}, {Aggregate, "* GROUPBY 1 @g REDUCE AVG 1 n"},
		{Aggregate, "* APPLY timefmt(@n) AS d SORTBY 1 @d"}, {Aggregate, "* FILTER '5e-324'+@n LIMIT 0 1"},
	} {
		b.Run(e.rest, func(b *testing.B) {
			ctx := g.context(e, reply.Discard)
			for b.Loop() {
				e.Answer(ctx, g.Target)
			}
			b.ReportMetric(float64(b.Elapsed())/float64(call.UnboundedWork-ctx.Budget), "ns/unit")
		})
	}
}
