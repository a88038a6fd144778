package timeseries_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

const optionWords = "labels retention chunk_size encoding compressed uncompressed duplicate_policy on_duplicate ignore timestamp latest " +
	"filter_by_ts filter_by_value count align aggregation buckettimestamp empty withlabels selected_labels filter groupby reduce limit"

// TestLabelsAreNotOptions uses each option as the name and as the value of a label, in each command that takes labels.
func TestLabelsAreNotOptions(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	for word := range strings.FieldsSeq(optionWords) {
		for _, create := range []string{"TS.CREATE s", "TS.ADD s 1000 1", "TS.INCRBY s 1 TIMESTAMP 1000", "TS.CREATE s; TS.ALTER s"} {
			do(l, fmt.Sprintf("DEL s; %s LABELS job %s %s 48", create, strings.ToUpper(word), word))
			do(l, fmt.Sprintf("TS.ADD s 2000 2 LABELS %s last", word))
			l.Says("-ERR TSDB: Error at upsert", fmt.Sprintf("TS.ADD s 2000 2 LABELS %s last", word))
			info := do(l, "TS.INFO s")
			labels := fmt.Sprintf(`+retentionTime :0 +chunkCount :1 +chunkSize :4096 +chunkType +compressed +duplicatePolicy +block `+
				`+labels *2 *2 "job" %q *2 %q "48"`, strings.ToUpper(word), word)
			if !strings.Contains(info, labels) {
				t.Fatalf("%s with the label %s: %s", create, word, info)
			}
		}
		selected := fmt.Sprintf(`*1 *3 "s" *2 *2 %q "48" *2 "job" %q `, word, strings.ToUpper(word))
		filter := " FILTER " + word + "=48"
		want(l, "TS.MGET SELECTED_LABELS "+word+" job"+filter, selected+"*2 :2000 +2")
		want(l, "TS.MRANGE - + SELECTED_LABELS "+word+" job ALIGN 7 AGGREGATION sum 10"+filter, selected+"*1 *2 :1997 +2")
		want(l, "TS.MREVRANGE - +"+filter+" GROUPBY "+word+" REDUCE count", fmt.Sprintf(`*1 *3 "%s=48" *0 *1 *2 :2000 +1`, word))
	}
	want(l, "TS.ADD t 1 1 LABELS Host a host b; TS.MGET SELECTED_LABELS host FILTER host=b", `*1 *3 "t" *1 *2 "host" "b" *2 :1 +1`)
}

// TestOptionsAfterLabels sends options where redis-py, go-redis and NRedisStack put them.
func TestOptionsAfterLabels(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	do(l, "TS.ADD s 1 1 LABELS a b UNCOMPRESSED DUPLICATE_POLICY last IGNORE 5 0.5 ON_DUPLICATE max")
	want(l, "TS.ADD s 1 2 LABELS a b ON_DUPLICATE sum; TS.GET s", "*2 :1 +3")
	const settings = `+uncompressed +duplicatePolicy +last +labels *1 *2 "a" "b" +sourceKey _ +rules *0 +ignoreMaxTimeDiff :5`
	if info := do(l, "TS.INFO s"); !strings.Contains(info, settings) {
		t.Errorf("got %s", info)
	}
	want(l, "TS.CREATE t DUPLICATE_POLICY min LABELS DUPLICATE_POLICY max; TS.QUERYINDEX DUPLICATE_POLICY=max", `~1 "t"`)
	want(l, "TS.CREATE u RETENTION 0 LABELS RETENTION 5; TS.QUERYINDEX RETENTION=5", `~1 "u"`)
}

func TestEmptyOptions(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	for _, words := range [][]string{
		{"TS.CREATE", "s", "", "DUPLICATE_POLICY", "sum", ""},
		{"TS.ALTER", "s", "", "LABELS", "a", "b", ""},
		{"TS.ADD", "s", "1", "2", ""},
		{"TS.INCRBY", "s", "1", "", "TIMESTAMP", "1"},
		{"TS.RANGE", "s", "-", "+", "", "COUNT", "1"},
		{"TS.MGET", "", "FILTER", "a=b"},
	} {
		if answer := l.Ask(words...); strings.HasPrefix(answer, "-") {
			t.Errorf("%q: %s", words, answer)
		}
	}
	want(l, "TS.MGET WITHLABELS FILTER a=b", `*1 *3 "s" *1 *2 "a" "b" *2 :1 +3`)
}

func TestNoArgumentIsIgnored(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	do(l, "TS.ADD s 1 1 LABELS a b")
	for line, problem := range map[string]string{
		"TS.CREATE t RETENSION 5":                  `unknown argument "RETENSION"`,
		"TS.CREATE t RETENTION 5 RETENTION 6":      "RETENTION is given more than once",
		"TS.CREATE t LABELS a b c":                 "Couldn't parse LABELS",
		"TS.CREATE t LABELS a b RETENTION 5":       "RETENTION must come before LABELS",
		"TS.ADD t 1 1 LABELS CHUNK_SIZE 48 a b":    "CHUNK_SIZE must come before LABELS",
		"TS.ALTER s LABELS ENCODING COMPRESSED":    "ENCODING must come before LABELS",
		"TS.ADD s 2 2 3 3":                         "unknown argument",
		"TS.INCRBY s 1 5":                          "unknown argument",
		"TS.ALTER s ENCODING UNCOMPRESSED":         "cannot be changed",
		"TS.INFO s FULL":                           "unknown argument",
		"TS.RANGE s - + FILTER_BY_TS 1 2.5 3":      `unknown argument "2.5"`,
		"TS.RANGE s - + FILTER_BY_TS 1 -2":         "unknown argument",
		"TS.REVRANGE s - + COUNT 1 COUNT 2":        "more than once",
		"TS.MRANGE - + AGGREGATE sum 5 FILTER a=b": "unknown argument",
		"TS.MGET COUNT 1 FILTER a=b":               "unknown argument",
	} {
		l.Says(problem, line)
	}
	want(l, "EXISTS t", ":0")
}

func TestManyTimestamps(t *testing.T) {
	t.Parallel()
	const samples, start = 10_000, 1_700_000_000_000
	rnd := rand.New(rand.NewPCG(1, 2))
	l := machinetest.NewLatestLog(t)
	do(l, "TS.CREATE s LABELS a b")
	fill(l, "s", samples, func(i int) int { return i })
	var list strings.Builder
	var found []string
	for i := range samples + 100 {
		if i%4000 >= 900 || rnd.IntN(3) > 0 { // the gaps are too long to read through
			continue
		}
		fmt.Fprint(&list, " ", start+1000*i, " ", start+1000*i+1)
		if 5 <= i && i < samples {
			found = append(found, fmt.Sprintf(" *2 :%d +%d", start+1000*i, i))
		}
	}
	query := fmt.Sprint(start+5000, " + FILTER_BY_TS", &list)
	answer := fmt.Sprint("*", len(found), strings.Join(found, ""))
	want(l, "TS.RANGE s "+query, answer)
	want(l, "TS.MRANGE "+query+" FILTER a=b", `*1 *3 "s" *0 `+answer)
	slices.Reverse(found)
	want(l, "TS.REVRANGE s "+query, fmt.Sprint("*", len(found), strings.Join(found, "")))
}

// TestReplicasGetOptionsBeforeLabels: Redis takes the first occurrence of an option, so it does not reach the labels.
func TestReplicasGetOptionsBeforeLabels(t *testing.T) {
	t.Parallel()
	l := machinetest.NewReplicationLog(t)
	do(l.Log, "TS.CREATE s")
	l.Sent()
	l.ExpectStream("TS.ALTER s LABELS retention 30 → TS.ALTER s" + createDefaults + " LABELS retention 30")
}
