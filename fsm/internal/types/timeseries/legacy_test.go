package timeseries_test

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestLevel12IsUnchanged compares the replies, the work and the data of random commands with those of the release that has level 12.
func TestLevel12IsUnchanged(t *testing.T) {
	t.Parallel()
	const want = "85333bff8bc4452c553eaf94102fd0dd61abb58ad0ce7355bcf18078b3bca208"
	kinds := strings.Fields("min max sum avg count first last range std.p std.s var.p var.s twa countnan countall")
	options := strings.Fields("LABELS a b retention RETENTION 30 IGNORE 1 ENCODING UNCOMPRESSED ON_DUPLICATE sum TIMESTAMP 7 x")
	clauses := strings.Split("LATEST,COUNT 3,count,WITHLABELS,SELECTED_LABELS a,SELECTED_LABELS,ALIGN 3,AGGREGATION KIND 7,EMPTY,x,"+
		"AGGREGATION KIND 7 EMPTY,FILTER a=b,FILTER a=b,FILTER,GROUPBY a REDUCE var.s,FILTER_BY_TS"+strings.Repeat(" 1", 130)+" 2 3 4", ",")
	rnd, clock, sum := rand.New(rand.NewPCG(12, 0)), 0, sha256.New()
	some := func(list []string) (text string) {
		for range rnd.IntN(5) {
			text += " " + list[rnd.IntN(len(list))]
		}
		return strings.ReplaceAll(text, "KIND", kinds[rnd.IntN(len(kinds))])
	}
	l := machinetest.NewLogAt(t, call.LevelProduction)
	do(l, "TS.CREATE {s} CHUNK_SIZE 48 RETENTION 60 LABELS a b; TS.ADD big 1 123456789012 LABELS A c a b")
	for _, kind := range kinds {
		do(l, fmt.Sprintf("TS.CREATE {s}%s LABELS a b; TS.CREATERULE {s} {s}%[1]s AGGREGATION %[1]s 25 3", kind))
	}
	for range 400 {
		write := []string{"TS.CREATE t", "TS.ALTER t", "TS.ADD t 7 1", "TS.INCRBY t 1 TIMESTAMP 7", "DEL t"}[rnd.IntN(5)]
		read := []string{"TS.RANGE {s} - +", "TS.REVRANGE {s} - +", "TS.MRANGE - +", "TS.MREVRANGE - +", "TS.MGET"}[rnd.IntN(5)]
		for _, line := range []string{randomWrite(rnd, &clock), write + some(options), read + some(clauses) + " FILTER a=b"[:11*rnd.IntN(2)]} {
			if len(strings.Fields(line)) < 5 && strings.HasPrefix(line, "TS.M") {
				line += " FILTER a=b" // otherwise it has too few arguments
			}
			answer := machinetest.Replies(l, [][]byte{l.ItemOf(strings.Fields(line)...)})
			sum.Write(fmt.Appendln(nil, answer, l.Work(), l.DataBytes()))
		}
		sum.Write(l.Stored("{s}"))
	}
	if got := fmt.Sprintf("%x", sum.Sum(nil)); got != want {
		t.Errorf("got the digest %s", got)
	}
}
