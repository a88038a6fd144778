package search_test

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// keysFound returns the sorted keys that a query finds.
func keysFound(l *machinetest.Log, index, query string, options ...string) string {
	l.T.Helper()
	answer := l.Ask(append([]string{"FT.SEARCH", index, query, "NOCONTENT", "LIMIT", "0", "1000"}, options...)...)
	if strings.HasPrefix(answer, "-") {
		l.T.Fatalf("%s: %s", query, answer)
	}
	var keys []string
	for word := range strings.FieldsSeq(answer) {
		if key, ok := strings.CutPrefix(word, `"k`); ok {
			keys = append(keys, strings.TrimSuffix(key, `"`))
		}
	}
	slices.Sort(keys)
	return strings.Join(keys, " ")
}

// TestVariants: an index that was stored at level 12 finds more from level 13 on.
func TestVariants(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLogAt(t, call.LevelDefaults-1)
	l.Says("OK", "FT.CREATE i SCHEMA t TEXT other TEXT tag TAG")
	l.Says("OK", "FT.CREATE json ON JSON SCHEMA $.t[*] AS t TEXT")
	for i, text := range []string{"first line\nsecond line", "first line second line", "first linesecond line", "End of\r\nThe\n\nday here",
		"x\ny\nz", "ΟΔΟΣ", "οδος", "New York", "york is new", "grün\nÜber"} {
		l.Ask("HSET", fmt.Sprint("k", i), "t", text, "tag", text)
	}
	l.Ask("JSON.SET", "kj", "$", `{"t":["a","one\ntwo","three"]}`)
	l.Ask("FT.SYNUPDATE", "i", "city", "nyc", "new york")
	cases := []struct{ index, query, before, after string }{
		{"i", `@t:("first linesecond line")`, "2", "0 2"},
		{"i", `"first line second line"`, "0 1", "0 1"},
		{"i", `first -@t:("first linesecond line")`, "0 1", "1"},
		{"i", `"linesecond"`, "2", "0 2"},
		{"i", `linesecond`, "2", "2"},
		{"i", `"linesecond first"`, "", ""},
		{"i", `"firstline"`, "", ""},
		{"i", `@other:"linesecond"`, "", ""},
		{"i", `"end oftheday here"`, "", "3"},
		{"i", `"xyz"`, "", "4"},
		{"i", `"grünüber"`, "", "9"},
		{"json", `"onetwo"`, "", "j"},
		{"json", `"twothree"`, "", ""},
		{"i", `οδος`, "6", "5 6"},
		{"i", `"ΟΔΟΣ"`, "5", "5 6"},
		{"i", `@tag:{οδος}`, "6", "5 6"},
		{"i", `nyc`, "", "7"},
	}
	for _, level := range []uint64{call.LevelDefaults - 1, call.LevelDefaults} {
		l.Apply(nil, fsm.SetLevel(level))
		l.Restart()
		for _, c := range cases {
			want := c.before
			if level == call.LevelDefaults {
				want = c.after
			}
			for _, options := range []string{"DIALECT 1", "DIALECT 2", "DIALECT 2 SCORER TFIDF WITHSCORES EXPLAINSCORE"} {
				if got := keysFound(l, c.index, c.query, strings.Fields(options)...); got != want {
					t.Errorf("level %d, %s: %s finds %q, want %q", level, options, c.query, got, want)
				}
			}
		}
	}
	l.Says("*0", "FT.SPELLCHECK i οδος")
}

// TestMistypedField: below level 13, a condition on a field that the index lacks matches nothing in dialect 1, and its negation everything.
func TestMistypedField(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLogAt(t, call.LevelDefaults-1)
	l.Says("OK", "FT.CREATE i SCHEMA t TEXT status TAG")
	l.Says(":2", "HSET k t word status deleted")
	cases := []struct{ line, before, after string }{
		{"FT.SEARCH i -@staus:{deleted}", ":1", "Unknown field"},
		{"FT.AGGREGATE i @status:deleted", ":0", "Expected a TEXT field"},
		{"FT.SEARCH i * FILTER n 1 2", ":0", "Unknown field"},
		{"FT.SEARCH i word INFIELDS 1 text DIALECT 2", ":0", "`text` is not a TEXT field"},
		{"FT.SEARCH i word INFIELDS 1 t", ":1", ":1"},
	}
	for _, c := range cases {
		l.Says(c.before, c.line)
	}
	l.Apply(nil, fsm.SetLevel(call.LevelDefaults))
	for _, c := range cases {
		l.Says(c.after, c.line)
	}
}

// TestSortKeepsAllRowsForLaterSteps: the default of ten rows is the first page of a reply, and must not falsify a group or end a cursor.
func TestSortKeepsAllRowsForLaterSteps(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLogAt(t, call.LevelDefaults-1)
	l.Says("OK", "FT.CREATE i SCHEMA n NUMERIC SORTABLE")
	for n := range 25 {
		l.Ask("HSET", fmt.Sprint("k", n), "n", fmt.Sprint(n))
	}
	const sorted, counted = "FT.AGGREGATE i * SORTBY 1 @n", " GROUPBY 0 REDUCE COUNT 0 AS rows"
	l.Says(`"10"`, sorted+counted)
	l.Apply(nil, fsm.SetLevel(call.LevelDefaults))
	l.Says(`"25"`, sorted+counted)
	l.Says(`"10"`, sorted+" MAX 10"+counted)
	for line, want := range map[string]int{sorted: 10, sorted + " WITHCURSOR": 25, sorted + " LIMIT 0 3 WITHCURSOR": 3} {
		if got := strings.Count(l.Ask(strings.Fields(line)...), `"n"`); got != want {
			t.Errorf("%s: %d rows, want %d", line, got, want)
		}
	}
}

// TestMergeNeedsMemory: the node that merges the rows of all groups reserves memory for them.
func TestMergeNeedsMemory(t *testing.T) {
	t.Parallel()
	client := machinetest.NewLatestLog(t) // it has no keys, so only the merge needs memory there
	group := machinetest.NewLatestLog(t)
	memory := &machinetest.FreeBytes{Free: 1 << 20}
	client.M.LimitReadMemory(memory)
	for _, l := range []*machinetest.Log{client, group} {
		l.Says("OK", "FT.CREATE i SCHEMA n NUMERIC")
	}
	group.Ask("HSET", "k", "n", "1", "text", strings.Repeat("x", 2<<20))
	got := merged(strings.Fields("FT.AGGREGATE i * LOAD 1 text"), client, group)
	if !strings.Contains(got, machinetest.ErrReadMemory) || memory.Reserved != 0 {
		t.Errorf("got %.100s, and %d bytes stay reserved", got, memory.Reserved)
	}
}

// TestPhrasesAcrossLines compares random phrases with a model: a document matches with its line breaks, or without them.
func TestPhrasesAcrossLines(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	draw := func(words int, separators ...string) string {
		text := ""
		for range words {
			text += []string{"x", "y", "xy", "yx", "z", "a", "xa"}[random.IntN(7)] + separators[random.IntN(len(separators))]
		}
		return text + "z"
	}
	terms := func(text string) string {
		return " " + strings.Join(slices.DeleteFunc(strings.Fields(text), func(w string) bool { return w == "a" }), " ") + " "
	}
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i SCHEMA t TEXT")
	var texts []string
	for i := range 80 {
		texts = append(texts, draw(5, " ", "\n"))
		l.Ask("HSET", fmt.Sprintf("k%02d", i), "t", texts[i])
	}
	joinedHits := 0
	for range 300 {
		phrase := draw(1+random.IntN(3), " ", "")
		var want []string
		for i, text := range texts {
			split := strings.Contains(terms(text), terms(phrase))
			joined := strings.Contains(terms(strings.ReplaceAll(text, "\n", "")), terms(phrase))
			if split || joined {
				want = append(want, fmt.Sprintf("%02d", i))
			}
			if joined && !split {
				joinedHits++
			}
		}
		if got := keysFound(l, "i", `"`+phrase+`"`, "DIALECT", "2"); got != strings.Join(want, " ") {
			t.Fatalf("%q finds %s, want %s", phrase, got, want)
		}
	}
	if joinedHits < 100 {
		t.Errorf("only %d hits depend on a line break", joinedHits)
	}
}

// TestDefaultVectorSearch: from level 13 on, each command finds 90 % of the neighbors in a graph that was stored at level 12. A query with
// its own number of candidates finds what it found before.
func TestDefaultVectorSearch(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	draw := func() string {
		var blob []byte
		for range 32 {
			blob = binary.LittleEndian.AppendUint32(blob, math.Float32bits(float32(random.NormFloat64())))
		}
		return string(blob)
	}
	l := machinetest.NewLogAt(t, call.LevelDefaults-1)
	const common = " TYPE FLOAT32 DIM 32 DISTANCE_METRIC COSINE"
	l.Says("OK", "FT.CREATE i SCHEMA t TEXT v AS flat VECTOR FLAT 6"+common+" v AS hnsw VECTOR HNSW 10 M 2 EF_CONSTRUCTION 4"+common+
		" v AS vamana VECTOR SVS-VAMANA 10 GRAPH_MAX_DEGREE 4 CONSTRUCTION_WINDOW_SIZE 4"+common)
	for i := range 1100 {
		v := draw()
		l.Ask("HSET", fmt.Sprint("k", i), "v", v)
		l.Ask("VADD", "set", "FP32", v, fmt.Sprint("k", i), "NOQUANT", "M", "4", "EF", "4")
	}
	queries := []string{draw(), draw(), draw(), draw(), draw()}
	recall := func(line string) float64 {
		hits := 0
		for _, q := range queries {
			words := strings.Split(line, "|")
			words[slices.Index(words, "Q")] = q
			answer := l.Ask(words...)
			for key := range strings.FieldsSeq(keysFound(l, "i", "*=>[KNN 10 @flat $q]", "PARAMS", "2", "q", q, "DIALECT", "2")) {
				hits += strings.Count(answer, `"k`+key+`"`)
			}
		}
		return float64(hits) / float64(10*len(queries))
	}
	const rest = "|NOCONTENT|PARAMS|2|q|Q|DIALECT|2"
	defaults := []string{"FT.SEARCH|i|*=>[KNN 10 @hnsw $q]" + rest, "FT.SEARCH|i|*=>[KNN 10 @vamana $q]" + rest,
		"FT.SEARCH|i|@hnsw:[VECTOR_RANGE 0.65 $q]|LIMIT|0|1000" + rest, "FT.HYBRID|i|SEARCH|none|VSIM|@hnsw|$q|PARAMS|2|q|Q", "VSIM|set|FP32|Q"}
	explicit := []string{"FT.SEARCH|i|*=>[KNN 10 @hnsw $q EF_RUNTIME 10]" + rest, "VSIM|set|FP32|Q|EF|100"}
	before := map[string]float64{}
	for _, line := range slices.Concat(defaults, explicit) {
		before[line] = recall(line)
	}
	l.Restart()
	l.Apply(nil, fsm.SetLevel(call.LevelDefaults))
	for _, line := range defaults {
		if got := recall(line); got < 0.9 || before[line] >= 0.9 {
			t.Errorf("%s: the recall is %.2f, and was %.2f", line, got, before[line])
		}
	}
	for _, line := range explicit {
		if got := recall(line); got != before[line] {
			t.Errorf("%s: the recall has changed from %.2f to %.2f", line, before[line], got)
		}
	}
}

// TestCategoriesInEntries: a log entry follows Redis' ACL categories from level 13 on.
func TestCategoriesInEntries(t *testing.T) {
	t.Parallel()
	for level, allowed := range map[uint64]bool{call.LevelDefaults - 1: true, call.LevelDefaults: false} {
		l := machinetest.NewLogAt(t, level)
		l.SetUser("u", "on", "~*", "+@write", "+@scripting")
		l.SetUser("v", "on", "~*", "+@all", "-@admin")
		for user, words := range map[string][]string{
			"u": {"FT.CREATE", "i", "SCHEMA", "n", "NUMERIC"},
			"v": {"EVAL", "return redis.call('FT._LIST')", "0"},
		} {
			got := machinetest.Replies(l, [][]byte{logitem.Header{User: user}.Append(nil, machinetest.Args(words))})
			if strings.HasPrefix(got, "-") == allowed {
				t.Errorf("level %d, %s: %s", level, words, got)
			}
		}
	}
}
