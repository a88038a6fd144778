package request

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/reply"
)

// numbered formats the numbers below n, and joins them.
func numbered(n int, format, separator string) string {
	all := make([]string, n)
	for i := range all {
		all[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(all, separator)
}

// TestLongQueriesScale: a query of four times the size, over four times the data, takes about four times the work. But an entry below
// call.LevelProduction counts the same quadratic work as in earlier versions.
func TestLongQueriesScale(t *testing.T) {
	shortTexts := func(n int) group {
		g := newGroup(onHashes)
		for i := range n {
			g.putHash(fmt.Sprint("k", i), "t", fmt.Sprintf("w%dx", i))
		}
		return g
	}
	longText := func(n int) group {
		g := newGroup(onHashes)
		g.putHash("k", "t", numbered(n, "w%dx", " "))
		return g
	}
	longArray := func(n int) group {
		g := newGroup(onJSON)
		text := `{"a":[` + numbered(n, "%d", ",") + "]}"
		g.db.PutModule([]byte("k"), document.New(must(document.Parse([]byte(text), new(module.Tally)))), 0)
		g.Index.Update(g.db, []byte("k"))
		return g
	}
	for _, c := range []struct {
		data       func(n int) group
		command    Command
		word, rest string
	}{
		{shortTexts, Search, "w%dx", "LIMIT 0 10000 HIGHLIGHT"},
		{shortTexts, Aggregate, "w%dx", "APPLY matched_terms() AS m"},
		{longText, Search, "w%dx", "SUMMARIZE"},
		{longText, Search, "w%dx*", "HIGHLIGHT"},
		{longArray, Search, "-w%d", "RETURN 1 $.a[?@<$..none] DIALECT 2"},
	} {
		for level, wantLinear := range map[uint64]bool{call.LevelOnce: false, call.LevelProduction: true} {
			work := func(n int) int64 {
				g, e := c.data(n), example{c.command, numbered(n, c.word, "|") + " " + c.rest}
				ctx := g.context(e, reply.Discard)
				ctx.Writing = true
				ctx.State.Level = level
				e.Answer(ctx, g.Target)
				return call.UnboundedWork - ctx.Budget
			}
			small, large := work(200), work(800)
			if linear := large < 6*small; linear != wantLinear {
				t.Errorf("%s at level %d: the work grows from %d to %d", c.rest, level, small, large)
			}
		}
	}
}
