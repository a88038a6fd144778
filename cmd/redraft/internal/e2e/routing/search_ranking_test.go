package routing

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestScoresSurviveSharding: the best hits and their scores are the same before, while and after the slots move.
func TestScoresSurviveSharding(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		c := t.StartUnspread(4)
		nodes := c.Running()
		nodes[0].MustAll("FT.CREATE i SCHEMA text TEXT v VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2")
		for i := range 200 {
			text := fmt.Sprintf("w%d w%d%s", i%7, i%23, strings.Repeat(" pad", i%11))
			nodes[0].Must("HSET", fmt.Sprint("doc:", i), "text", text, "v", fmt.Sprint(10+i%90))
		}
		queries := []string{
			"FT.SEARCH i w1|w20 NOCONTENT WITHSCORES LIMIT 0 5",
			"FT.SEARCH i w1* NOCONTENT WITHSCORES EXPLAINSCORE SCORER BM25STD.NORM LIMIT 0 5",
			"FT.AGGREGATE i w2|pad ADDSCORES SCORER TFIDF GROUPBY 0 REDUCE SUM 1 @__score",
			"FT.HYBRID i SEARCH w3|w19 VSIM @v $p COMBINE LINEAR 0 PARAMS 2 p 55",
		}
		answer := func(p *harness.Node, query string) string {
			text, _, _ := strings.Cut(fmt.Sprint(p.Must(strings.Fields(query)...)), "execution_time")
			return text
		}
		var unsharded []string
		for _, query := range queries {
			unsharded = append(unsharded, answer(nodes[0], query))
		}
		c.Admin("RAFT", "SPREAD")
		for i, settled := 0, 0; settled < len(nodes); i++ {
			if i >= 10 && c.Unsettled() == nil {
				settled++
			}
			for j, query := range queries {
				if got := answer(nodes[i%len(nodes)], query); got != unsharded[j] {
					t.Fatalf("%s: got %s, want %s", query, got, unsharded[j])
				}
			}
			harness.Pace()
		}
	})
}

// TestSearchConfiguration: FT.CONFIG and CONFIG show the same parameters, which take effect in all groups.
func TestSearchConfiguration(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		c := t.StartSpread(3, "--search-default-dialect", "2", "--search-workers", "8")
		p, other := c.Nodes[0], c.Nodes[1]
		p.MustAll("FT.CREATE i SCHEMA n NUMERIC", "HSET a n 1", "HSET b n 2", "HSET c n 3")
		expectAnswer(t, other, "FT.SEARCH i @n>=3 NOCONTENT", "[1 c]")
		expectAnswer(t, other, "FT.CONFIG GET workers", "[[WORKERS 8]]")
		expectAnswer(t, other, "FT.CONFIG GET MAXSEARCHRESULTS", "[[MAXSEARCHRESULTS unlimited]]")
		expectAnswer(t, other, "FT.CONFIG GET other", "[]")

		p.MustAll("FT.CONFIG SET MAXSEARCHRESULTS 1", "FT.CONFIG SET NOGC true", "FT.CONFIG SET INDEX_CURSOR_LIMIT 0")
		expectAnswer(t, other, "CONFIG GET search-no-gc", "[search-no-gc yes]")
		expectAnswer(t, other, "FT.CONFIG GET NOGC", "[[NOGC true]]")
		expectAnswer(t, other, "FT.SEARCH i * NOCONTENT", "[3 a]")
		other.ExpectError("INDEX_CURSOR_LIMIT of 0", "FT.AGGREGATE", "i", "*", "WITHCURSOR", "COUNT", "1")
		p.MustAll("FT.CONFIG SET MAXSEARCHRESULTS -1")
		expectAnswer(t, other, "FT.SEARCH i * NOCONTENT", "[3 a b c]")

		p.MustAll("ACL SETUSER searcher on nopass +@search ~*")
		say := p.Talk()
		say("FT.CONFIG SET other 1", "Invalid option")
		say("FT.CONFIG SET DEFAULT_DIALECT 5", "cannot be higher than 4")
		say("FT.CONFIG SET DEFAULT_SCORER other", "Invalid default scorer value")
		say("FT.CONFIG HELP WORKERS", "has no effect")
		say("AUTH searcher x", "OK")
		say("FT.CONFIG GET DEFAULT_DIALECT", "2")
		say("FT.CONFIG SET DEFAULT_DIALECT 1", "NOPERM")
	})
}
