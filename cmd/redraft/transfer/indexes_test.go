package transfer

import (
	"fmt"
	"strings"
	"testing"
)

// withIndex returns a Redis with the index i, which has one field.
func withIndex(t *testing.T, field string, synonyms any) *server {
	attribute := []any{"identifier", "f", "attribute", "f", "type"}
	for word := range strings.FieldsSeq(field) {
		attribute = append(attribute, word)
	}
	return scripted(t, func(command string) any {
		return map[string]any{"FT._LIST": []any{"i"}, "FT.INFO i": []any{"attributes", []any{attribute}}, "FT.SYNDUMP i": synonyms}[command]
	})
}

func TestNothingOfAnIndexIsLostSilently(t *testing.T) {
	t.Parallel()
	const vector = "VECTOR data_type FLOAT32 dim 2 distance_metric L2 algorithm "
	synonyms := []any{"boy", []any{"group"}}
	for _, c := range []struct {
		field        string
		synonyms     any
		skip, copied bool
		want         string
	}{
		{field: "NOVEL", want: `cannot build the search index "i" ("Invalid field type`},
		{field: "NOVEL", skip: true, want: `skipped the search index "i" ("Invalid field type`},
		{field: "NOVEL", copied: true, want: `warning: redraft cannot build the search index "i" ("Invalid field type`},
		{field: "TEXT", synonyms: synonyms, copied: true, want: `created the search index "i"`}, // the copy lacks the synonyms
		{field: "TEXT", want: "show TEMPORARY, PHONETIC;"},
		{field: "TEXT", synonyms: errorReply("NOPERM no"), want: "show TEMPORARY, PHONETIC, synonyms;"},
		{field: vector + "FLAT", want: "show TEMPORARY;"},
		{field: vector + "HNSW", want: "show TEMPORARY, EF_RUNTIME, EPSILON;"},
		{field: vector + "HNSW ef_runtime 10", want: "show TEMPORARY, EPSILON;"},
		{field: vector + "SVS-VAMANA", want: "show TEMPORARY, SEARCH_WINDOW_SIZE, EPSILON;"},
	} {
		var out strings.Builder
		s := &sides{masters: []*server{withIndex(t, c.field, c.synonyms)}, target: scripted(t, func(string) any { return nil }),
			progress: &progress{out: &out}}
		s.SkipUnsupported = c.skip
		if c.copied {
			s.target = withIndex(t, c.field, nil)
		}
		err := (&importer{sides: s, keptIndexes: indexSet{}}).copyIndexes(t.Context(), true)
		if got := fmt.Sprint(&out, err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
