package schema

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func split(s string) [][]byte { return bytes.Split([]byte(s), []byte(" ")) }

func show(d *Definition, err error) string {
	if err != nil {
		return err.Error()
	}
	return string(bytes.Join(d.Args(), []byte(" ")))
}

const defaults = "i ON HASH PREFIX 1  LANGUAGE english SCORE 1 SCHEMA "

// definitions has arguments, and their stored form or their error. A stored form must stay valid.
var definitions = [][2]string{
	{"i schema a text weight numeric sortable c tag", defaults +
		"a AS a TEXT WEIGHT 1 weight AS weight NUMERIC SORTABLE UNF c AS c TAG SEPARATOR ,"},
	{"i SCHEMA a AS b TEXT SORTABLE INDEXEMPTY WEIGHT 2.50 NOSTEM g GEO NOINDEX", defaults +
		"a AS b TEXT WEIGHT 2.5 NOSTEM INDEXEMPTY SORTABLE g AS g GEO NOINDEX"},
	{"i SCHEMA v VECTOR hnsw 8 dim 3 type float16 distance_metric ip initial_cap 9 INDEXMISSING", defaults +
		"v AS v VECTOR HNSW 14 TYPE FLOAT16 DIM 3 DISTANCE_METRIC IP M 16 EF_CONSTRUCTION 200 EF_RUNTIME 10 EPSILON 0.01 INDEXMISSING"},
	{"i STOPWORDS 3 Z a z NOOFFSETS SCORE_FIELD $.s FILTER @t>1 LANGUAGE German PREFIX 2 a: b: ON json SCHEMA $.t AS t TAG",
		"i ON JSON PREFIX 2 a: b: FILTER @t>1 LANGUAGE german SCORE 1 SCORE_FIELD $.s NOOFFSETS NOHL STOPWORDS 2 a z SCHEMA $.t AS t TAG"},
	{"i SCHEMA v VECTOR svs-vamana 12 dim 8 type float32 distance_metric l2 reduce 4 compression leanvec8x8 training_threshold 2000",
		defaults + "v AS v VECTOR SVS-VAMANA 20 TYPE FLOAT32 DIM 8 DISTANCE_METRIC L2 GRAPH_MAX_DEGREE 32 CONSTRUCTION_WINDOW_SIZE 200 " +
			"SEARCH_WINDOW_SIZE 10 EPSILON 0.01 COMPRESSION LeanVec8x8 TRAINING_THRESHOLD 2000 REDUCE 4"},

	{"i SCHEMA v VECTOR SVS-VAMANA 8 DIM 8 TYPE FLOAT32 DISTANCE_METRIC L2 REDUCE 4", errNoLeanVec.Error()},
	{"i ON HASH", "No schema found"},
	{"i SCHEMA", "Fields arguments are missing"},
	{"i x", "Unknown argument `x`"},
	{"i ON SET", "Invalid rule type: SET"},
	{"i PREFIX 2 a", "Bad arguments for PREFIX: Expected an argument, but none provided"},
	{"i PREFIX -1", "Bad arguments for PREFIX: Value is outside acceptable bounds"},
	{"i SCORE 2", "Invalid score"},
	{"i LANGUAGE x", "Invalid language"},
	{"i SCHEMA a", "Field `a` does not have a type"},
	{"i SCHEMA a b", "Invalid field type for field `a`"},
	{"i SCHEMA a TAG b AS a TEXT", "Duplicate field in schema - a"},
	{"i SCHEMA a TAG SEPARATOR ab", "Tag separator must be a single character. Got `ab`"},
	{"i ON JSON SCHEMA $[ AS a TAG", "Invalid JSONPath '$[' in attribute 'a' in index 'i'"},
	{"i SCHEMA v VECTOR FLAT 2 M 4", "Bad arguments for algorithm FLAT: M"},
	{"i SCHEMA v VECTOR FLAT 2 DIM 4", "Missing mandatory parameter: cannot create FLAT index without specifying TYPE argument"},

	{"i TEMPORARY 5 ASYNC MINSTEMLEN 2 tokenizer unicode LANGUAGE chinese SCHEMA a GEOSHAPE b GEOSHAPE flat c TEXT PHONETIC dm:fr",
		"i ON HASH PREFIX 1  LANGUAGE chinese SCORE 1 TOKENIZER UNICODE MINSTEMLEN 2 TEMPORARY 5 SCHEMA a AS a GEOSHAPE SPHERICAL " +
			"b AS b GEOSHAPE FLAT c AS c TEXT WEIGHT 1 PHONETIC dm:fr"},
	{"i TEMPORARY -1 TOKENIZER REDIS SCHEMA a GEO", defaults + "a AS a GEO"},
	{"i SCHEMA a TEXT PHONETIC dm", errMatcher.Error()},
}

func TestParse(t *testing.T) {
	for _, c := range definitions {
		if got := show(Parse(split(c[0]))); got != c[1] {
			t.Errorf("%s:\n got %s\nwant %s", c[0], got, c[1])
		}
	}
}

func TestAlter(t *testing.T) {
	const old = defaults + "a AS a TEXT WEIGHT 1"
	d, err := Parse(split(old))
	for _, c := range [][2]string{
		{"schema add weight GEO", old + " weight AS weight GEO"},
		{"SCHEMA ADD a TAG", "Duplicate field in schema - a"},
		{"SCHEMA ADD nostem TAG", errOptionAsName.With("nostem").Error()},
		{"SCHEMA DROP a", "Unknown action passed to ALTER SCHEMA"},
	} {
		if got := show(d.Alter(split(c[0]), Defaults{})); got != c[1] || show(d, err) != old {
			t.Errorf("%s: got %s from %s", c[0], got, show(d, err))
		}
	}
}

func TestLimits(t *testing.T) {
	for _, field := range []string{"a AS f%d TAG", "a AS f%d TEXT", `$[?(@=~"a{999}")] AS f%d TAG`,
		strings.Repeat("a", MaxArgument) + "%d TAG"} {
		args := split("i ON JSON SCHEMA")
		for i := range MaxFields {
			args = append(args, split(fmt.Sprintf(field, i))...)
		}
		d, err := Parse(args)
		if field == "a AS f%d TAG" {
			d, err = d.Alter(split("SCHEMA ADD more TAG"), Defaults{})
		}
		if got := show(d, err); !strings.Contains(got, "limited to") {
			t.Errorf("%.40s: got %.100s", field, got)
		}
	}
}

// FuzzParse checks that every definition survives its stored form.
func FuzzParse(f *testing.F) {
	for _, c := range definitions {
		f.Add(c[0], "SCHEMA ADD separator TAG")
	}
	f.Fuzz(func(t *testing.T, create, alter string) {
		d, err := Parse(split(create))
		if err != nil {
			return
		}
		if altered, err := d.Alter(split(alter), Defaults{}); err == nil {
			d = altered
		}
		if got, want := show(Parse(d.Args())), show(d, nil); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	})
}
