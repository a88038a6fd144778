package search_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
)

// newCountedLog returns a log at the given level, with an index of twelve documents.
func newCountedLog(t *testing.T, level uint64) *machinetest.Log {
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(level))
	l.Says("OK", "FT.CREATE i SCHEMA n NUMERIC text TEXT")
	for i := range 12 {
		l.Says(":2", fmt.Sprintf("HSET %d n %[1]d text word", i))
	}
	return l
}

// flatReply returns the reply to a command in one line.
func flatReply(l *machinetest.Log, command string) string {
	var out reply.Recorder
	l.Do(&out, strings.Fields(command)...)
	return strings.Join(strings.Fields(out.String()), " ")
}

func TestParametersTakeEffect(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, value, command, want string }{
		{"default-dialect", "2", "FT.SEARCH i @n==3 NOCONTENT", `*2 :1 "3"`},
		{"default-dialect", "2", "FT.EXPLAIN i @n==3", "NUMERIC"},
		{"default-dialect", "2", "FT.SPELLCHECK i $x", "No such parameter"},
		{"default-scorer", "docscore", "FT.AGGREGATE i word ADDSCORES LIMIT 0 1", `"__score" "1"`},
		{"bm25std-tanh-factor", "7", "FT.SEARCH i word SCORER BM25STD.TANH WITHSCORES EXPLAINSCORE", "stretch factor 1/7"},
		{"max-search-results", "2", "FT.SEARCH i * NOCONTENT", `*3 :12 "0" "1"`},
		{"max-search-results", "2", "FT.SEARCH i * NOCONTENT LIMIT 1 2", `*2 :12 "1"`},
		{"max-search-results", "2", "FT.SEARCH i * LIMIT 0 3", "LIMIT exceeds maximum of 2"},
		{"max-search-results", "2", "FT.SEARCH i * LIMIT 3 1", "OFFSET exceeds maximum of 2"},
		{"max-aggregate-results", "2", "FT.AGGREGATE i *", "*3 :12"},
		{"max-aggregate-results", "2", "FT.AGGREGATE i * LIMIT 0 3", "LIMIT exceeds maximum of 2"},
		{"max-aggregate-groups", "11", "FT.AGGREGATE i * GROUPBY 1 @n", "limit of 11 groups"},
	} {
		l := newCountedLog(t, fsm.NewestLevel)
		before := flatReply(l, c.command)
		l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "search-" + c.name, Value: c.value}))
		if after := flatReply(l, c.command); strings.Contains(before, c.want) || !strings.Contains(after, c.want) {
			t.Errorf("%s: got %s, and with search-%s %s; want %s only with it", c.command, before, c.name, after, c.want)
		}
	}
}

func TestDefaultTimeout(t *testing.T) {
	t.Parallel()
	l := newTimeoutLog(t)
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "search-timeout", Value: "1"}))
	l.Says(timedOut, "FT.SEARCH i many")
	l.Says(":5000", "FT.SEARCH i many TIMEOUT 0")
}

// TestQueriesFollowTheLevel: a query in an entry has its earlier result until all nodes know the new one.
func TestQueriesFollowTheLevel(t *testing.T) {
	t.Parallel()
	earlier, latest := newCountedLog(t, fsm.LevelOnce), newCountedLog(t, fsm.LevelProduction)
	for command, want := range map[string][2]string{
		"FT.AGGREGATE i * SORTBY 0":                    {"*11 :12", "*13 :12"},
		"FT.AGGREGATE i * SORTBY 0 MAX 2":              {"*3 :12", "*3 :12"},
		"FT.AGGREGATE i word ADDSCORES LIMIT 0 1":      {"0.0392207131533", "0.0392207131533"},
		"FT.AGGREGATE i * NOCONTENT":                   {"not supported", "*1 :12"},
		"FT.SEARCH i word WITHSCORES EXPLAINSCORE":     {"EXPLAINSCORE is not supported", "Final BM25"},
		"FT.SEARCH i word EXPANDER DEFAULT":            {"EXPANDER is not supported", ":12"},
		"FT.SEARCH i word FORMAT EXPAND":               {"FORMAT EXPAND is not supported", "only supported with RESP3"},
		"FT.SEARCH i word DIALECT":                     {"Bad arguments for DIALECT", "Need an argument for DIALECT"},
		"FT.HYBRID i 2 SEARCH word VSIM @n $p":         {"expected SEARCH", "Expected a VECTOR field"},
		"FT.PROFILE i HYBRID QUERY SEARCH word VSIM n": {"HYBRID is not supported", "Expected an argument"},
	} {
		for i, l := range []*machinetest.Log{earlier, latest} {
			if got := flatReply(l, command); !strings.Contains(got, want[i]) {
				t.Errorf("%s at level %d: got %.200s, want %s", command, l.State().Level, got, want[i])
			}
		}
	}
}
