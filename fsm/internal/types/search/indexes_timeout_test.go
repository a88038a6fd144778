package search_test

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
)

const timedOut = "-Timeout limit was reached\n"

func newTimeoutLog(t *testing.T) *machinetest.Log {
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i SCHEMA n NUMERIC text TEXT v VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2")
	l.FillHashes(5000)
	return l
}

// TestSearchTimeout: a query gives its whole result or the error, also as a part.
func TestSearchTimeout(t *testing.T) {
	t.Parallel()
	l := newTimeoutLog(t)
	for _, query := range []string{
		"FT.SEARCH i many", "FT.AGGREGATE i many SORTBY 1 @n", "FT.HYBRID i SEARCH many VSIM @v $p PARAMS 2 p aa", "FT.PROFILE i SEARCH QUERY many",
	} {
		for _, enough := range []string{"0", "1000", "9223372036854775807"} {
			l.Says("*", query+" TIMEOUT "+enough)
		}
		// With DISMAX, a group needs no statistics, and so searches in its first round.
		spec, args := l.Parse(strings.Fields(strings.Replace(query, "many", "many SCORER DISMAX", 1) + " TIMEOUT 1"))
		for _, partial := range []bool{false, true} {
			var out reply.Recorder
			l.M.Read(0, 1, []fsm.Call{{Spec: spec, Args: args, Out: &out, Partial: partial}})
			if out.String() != timedOut {
				t.Errorf("%s, partial %v: got %.80s", query, partial, &out)
			}
		}
	}
}

// TestLongSearchTimeout: the limit also holds on a view, where the budget is renewed, and for the merge of parts.
func TestLongSearchTimeout(t *testing.T) {
	t.Parallel()
	l := newTimeoutLog(t)
	query := "FT.AGGREGATE i many GROUPBY 1 @n" + strings.Repeat(" APPLY @n+1+1+1+1+1+1+1+1 AS n", 20) + " SORTBY 1 @n TIMEOUT "
	for ms, want := range map[string]string{"70": timedOut, "5000": l.Ask(strings.Fields(query + "0")...)} {
		var out reply.Recorder
		words, asked := strings.Fields(query+ms), 0
		spec, args := l.Parse(words)
		l.M.Read(0, 1, []fsm.Call{{Spec: spec, Args: args, Out: &out, Gone: func(bool) bool { asked++; return false }}})
		if asked < 2 || out.String() != want {
			t.Errorf("TIMEOUT %s, after %d renewals: got %.80s", ms, asked, &out)
		}
		if got := merged(words, l); got != want {
			t.Errorf("TIMEOUT %s: merged %.80s", ms, got)
		}
	}
}

// TestSearchTimeoutInScript: the limit ends with its command, and all nodes reach it.
func TestSearchTimeoutInScript(t *testing.T) {
	t.Parallel()
	l := newTimeoutLog(t)
	machinetest.CheckTwoMachines(l, new(reply.Recorder), []string{"EVAL", `
		local failed = redis.pcall('FT.SEARCH', 'i', 'many', 'TIMEOUT', 1)
		redis.call('FT.SEARCH', 'i', 'word1', 'TIMEOUT', 1)
		redis.call('SET', 'k', failed.err .. redis.call('FT.SEARCH', 'i', 'many')[1])`, "0"})
	l.Says("Timeout limit was reached5000", "GET k")
}
