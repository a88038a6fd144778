package timeseries_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

const incomplete = "no longer has all samples"

// TestNewRuleKeepsOldResults: one late sample must not replace a result whose other samples are gone.
func TestNewRuleKeepsOldResults(t *testing.T) {
	t.Parallel()
	const rule = "TS.CREATERULE s s_COUNT_10 AGGREGATION count 10"
	for name, newRule := range map[string]string{
		"created again":      "TS.ALTER s RETENTION 0; TS.DELETERULE s s_COUNT_10; " + rule,
		"on a new source":    "DEL s; TS.CREATE s; " + rule,
		"on a partial copy":  "DEL s; TS.CREATE s; TS.MADD s 35 1 s 45 1; " + rule,
		"from the parameter": "DEL s",
	} {
		t.Run(name, func(t *testing.T) {
			l := machinetest.NewLatestLog(t)
			l.Config("ts-compaction-policy", "count:10m:0")
			for time := range 50 {
				do(l, fmt.Sprintf("TS.ADD s %d 1 RETENTION 1 CHUNK_SIZE 48 ENCODING UNCOMPRESSED", time))
			}
			do(l, newRule+"; TS.ADD s 50 1")
			for _, line := range []string{"TS.ADD s 5 1", "TS.ADD s 36 1", "TS.DEL s 0 35"} {
				l.Says(incomplete, line)
			}
			want(l, "TS.ADD s 60 1; TS.ADD s 51 1; TS.RANGE s_COUNT_10 50 +", "*1 *2 :50 +2")
			want(l, "TS.RANGE s_COUNT_10 - 39", "*4 *2 :0 +10 *2 :10 +10 *2 :20 +10 *2 :30 +10")
		})
	}
}

func TestNewRuleCorrectsResultsWhoseSamplesItHas(t *testing.T) {
	t.Parallel()
	for kind := range strings.FieldsSeq(allAggregators) {
		l := machinetest.NewLatestLog(t)
		rule := "TS.CREATERULE s d AGGREGATION " + kind + " 10"
		do(l, "TS.CREATE s; TS.CREATE d; "+rule+"; TS.MADD s 12 0.1 s 14 0.7 s 25 3 s 31 4; TS.DELETERULE s d; "+rule)
		do(l, "TS.ADD s 11 2; TS.ADD s 1 2")

		// A source can also be loaded again from its beginning.
		do(l, "DEL s; TS.CREATE s; "+rule+"; TS.ADD s 1 1; TS.ADD s 2 1; TS.ADD s 12 1")
	}
}

func TestFilteredSamplesHaveNoWeight(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	do(l, "TS.CREATE all; TS.MADD all 5 999 all 8 20 all 9 22 all 12 24 all 25 999 all 45 30 all 47 999 all 70 999")
	do(l, "TS.CREATE some; TS.MADD some 8 20 some 9 22 some 12 24 some 45 30")
	for _, read := range []string{"TS.RANGE", "TS.REVRANGE"} {
		for _, filter := range []string{"FILTER_BY_VALUE 0 100", "FILTER_BY_TS 8 9 12 45"} {
			for _, query := range []string{"- + %s AGGREGATION twa 10", "9 80 %s AGGREGATION twa 10 EMPTY"} {
				want(l, read+" all "+fmt.Sprintf(query, filter), do(l, read+" some "+fmt.Sprintf(query, "")))
			}
		}
	}
}
