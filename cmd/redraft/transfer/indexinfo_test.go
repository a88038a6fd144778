package transfer

import (
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

func indexOf(args []string) index { return index{ForeignIndex: fsm.NewForeignIndex("i", args, nil)} }

// TestCreateArguments uses fields as Redis describes them. An empty result stands for an index that must be refused.
func TestCreateArguments(t *testing.T) {
	const vector = "VECTOR|algorithm|HNSW|data_type|FLOAT16|dim|3|distance_metric|L2|M|8|ef_construction|9"
	for described, want := range map[string]string{
		"TEXT|WEIGHT|2|SORTABLE|UNF|NOSTEM": "TEXT WEIGHT 2 NOSTEM SORTABLE UNF",
		"TAG|SEPARATOR||CASESENSITIVE":      "TAG CASESENSITIVE",
		"TAG|SEPARATOR|;":                   "TAG SEPARATOR ;",
		vector + "|INDEXMISSING":            "VECTOR HNSW 10 TYPE FLOAT16 DIM 3 DISTANCE_METRIC L2 M 8 EF_CONSTRUCTION 9 INDEXMISSING",
		"VECTOR":                            "",
		"GEOSHAPE|coord_system|FLAT":        "GEOSHAPE FLAT",
		"NUMERIC|NOVEL":                     "",

		"VECTOR|algorithm|SVS-VAMANA|data_type|FLOAT32|dim|3|distance_metric|L2|compression|GlobalSQ8|training_threshold|10240": "VECTOR " +
			"SVS-VAMANA 8 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2 COMPRESSION LVQ8",
	} {
		field := []any{"identifier", "$.f", "attribute", "f", "type"}
		for word := range strings.SplitSeq(described, "|") {
			field = append(field, word)
		}
		got := indexOf(createArguments([]any{"index_options", []any{"NOFREQS"}, "attributes", []any{field}, "stopwords_list", []any{},
			"index_definition", []any{"key_type", "JSON", "prefixes", []any{"a:"}, "default_score", "0.5"}}))
		wanted := indexOf(strings.Fields("ON JSON PREFIX 1 a: SCORE 0.5 NOFREQS STOPWORDS 0 SCHEMA $.f AS f " + want))
		if !slices.Equal(got.Args, wanted.Args) || (got.Problem != nil) != (want == "") {
			t.Errorf("%s: got %v, %q", described, got, got.Args)
		}
	}
}

func TestHiddenTuningIsNoDifference(t *testing.T) {
	const head = "SCHEMA v VECTOR HNSW 8 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2 "
	source := indexOf(strings.Fields(head + "M 16"))
	tuned := indexOf(strings.Fields(head + "EF_RUNTIME 99"))
	if source.sameDefinition(tuned) {
		t.Error("EF_RUNTIME is not compared")
	}
	source.hidden = []string{"EF_RUNTIME"}
	if !source.sameDefinition(tuned) || source.sameDefinition(indexOf(strings.Fields(head+"M 4"))) {
		t.Error("not only EF_RUNTIME is left out")
	}
}
