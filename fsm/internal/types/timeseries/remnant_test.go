package timeseries_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestRemovedSourceLosesNoSamples: however a source disappears, the destinations get its open buckets, and a new source continues them.
func TestRemovedSourceLosesNoSamples(t *testing.T) {
	t.Parallel()
	kinds := strings.Fields("sum avg twa range first count std.p")
	for name, remove := range map[string]func(l *machinetest.Log){
		"DEL":            func(l *machinetest.Log) { do(l, "DEL s") },
		"MOVE":           func(l *machinetest.Log) { do(l, "MOVE s 1") },
		"SET":            func(l *machinetest.Log) { do(l, "SET s v; UNLINK s") },
		"RENAME onto it": func(l *machinetest.Log) { do(l, "SET x v; RENAME x s; DEL s") },
		"script":         func(l *machinetest.Log) { l.Ask("EVAL", "redis.call('DEL', 's')", "0") },
		"eviction": func(l *machinetest.Log) {
			l.Config("maxmemory-policy", "allkeys-lru")
			l.Apply(nil, fsm.Evict(0, [][]byte{[]byte("s")}))
		},
		"active expiry": func(l *machinetest.Log) {
			do(l, "PEXPIRE s 1")
			l.Stamp += 2
			l.Apply(nil)
		},
		"lazy expiry": func(l *machinetest.Log) {
			l.Config("active-expire", "0")
			do(l, "PEXPIRE s 1")
			l.Stamp += 2
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := machinetest.NewLatestLog(t)
			l.Config("ts-compaction-policy", strings.Join(kinds, ":10m:0;")+":10m:0")
			compare := func(latest string) {
				t.Helper()
				for _, kind := range kinds {
					const read = "TS.RANGE %s_%s_10 - + %s"
					want(l, fmt.Sprintf(read, "s", strings.ToUpper(kind), latest), do(l, fmt.Sprintf(read, "kept", strings.ToUpper(kind), "LATEST")))
				}
			}
			add := func(samples ...string) {
				for _, sample := range samples {
					do(l, "TS.ADD s "+sample+"; TS.ADD kept "+sample)
				}
			}
			add("1 1", "11 2", "12 4")
			remove(l)
			compare("LATEST")
			if name != "lazy expiry" {
				compare("")
			}
			l.Reload()
			add("15 8")
			compare("LATEST")
			add("16 16", "21 32")
			compare("LATEST")
			l.Check()
		})
	}
}

// TestSourceIsLoadedAgain: a new source that repeats the samples of the old one does not count them twice.
func TestSourceIsLoadedAgain(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	const load = "TS.CREATE s; TS.CREATERULE s d AGGREGATION sum 10; TS.MADD s 1 1 s 11 2 s 12 4"
	do(l, "TS.CREATE d; "+load)
	want(l, "DEL s; TS.RANGE d - +", "*2 *2 :0 +1 *2 :10 +6")
	want(l, load+" s 13 8; TS.RANGE d - + LATEST", "*2 *2 :0 +1 *2 :10 +14")

	// Loading only the newer samples again needs the deletion of their results.
	do(l, "DEL s; TS.CREATE s; TS.CREATERULE s d AGGREGATION sum 10")
	l.Says(incomplete, "TS.ADD s 11 2")
	want(l, "TS.DEL d 10 +; TS.ADD s 11 2; TS.ADD s 20 1; TS.GET d", "*2 :10 +2")
}

func TestOpenBucketReachesReplicasAndFeed(t *testing.T) {
	t.Parallel()
	replicated := machinetest.NewReplicationLog(t)
	do(replicated.Log, withRule)
	replicated.Sent()
	replicated.ExpectStream(`
		DEL {s} → MULTI; del {s}; TS.ADD {s}d 0 1 ON_DUPLICATE last; EXEC`)

	l := newFeedLog(t)
	do(l.Log, withRule)
	l.Take()
	l.ExpectOutput(l.Text, `
		DEL {s} → DEL {s} & DEL {s}d, RESTORE {s}d 0`)
}

func TestOpenBucketFollowsTheLevel(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLogAt(t, fsm.LevelProduction)
	want(l, withRule+"; DEL {s}; TS.GET {s}d", "*0")
}

// TestLateSampleKeepsTheTotals: a new source cannot replace the results of samples that it lacks, and a rejection changes nothing.
func TestLateSampleKeepsTheTotals(t *testing.T) {
	t.Parallel()
	const read = "TS.RANGE s_SUM_10 - + LATEST"
	for name, again := range map[string]string{
		"by the policy": "DEL s",
		"by hand":       "DEL s; TS.CREATE s; TS.CREATERULE s s_SUM_10 AGGREGATION sum 10",
	} {
		t.Run(name, func(t *testing.T) {
			l := machinetest.NewLatestLog(t)
			l.Config("ts-compaction-policy", "sum:10m:0")
			do(l, "TS.ADD s 1 500; TS.MADD s 11 700 s 13 700; "+again)
			l.Reload()
			for _, time := range []string{"2", "10", "12", "13"} {
				l.Says(incomplete, "TS.ADD s "+time+" 1")
				l.Says(incomplete, "TS.INCRBY s 1 TIMESTAMP "+time)
				l.RunLine("TS.MADD s " + time + " 1")
			}
			want(l, read, "*2 *2 :0 +500 *2 :10 +1400")
			l.RunLine("TS.MADD s 2 1 s 14 0")
			want(l, "TS.ADD s 20 1; TS.ADD s 15 2; "+read, "*3 *2 :0 +500 *2 :10 +1402 *2 :20 +1")
			l.Says(incomplete, "TS.ADD s 12 1")
			l.Check()
		})
	}
}

// TestPolicyNeverLoadsAgain: a sample that is delivered twice does not count as the start of a new load.
func TestPolicyNeverLoadsAgain(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Config("ts-compaction-policy", "sum:10m:0")
	do(l, "TS.ADD s 1 500; TS.ADD s 2 700; DEL s")
	l.Says(incomplete, "TS.ADD s 1 500")
	want(l, "TS.DEL s_SUM_10 - +; TS.ADD s 1 5; TS.GET s_SUM_10 LATEST", "*2 :0 +5")
}

// TestPartialSourceKeepsTheTotals: the source already has some late samples when it gets its rule.
func TestPartialSourceKeepsTheTotals(t *testing.T) {
	t.Parallel()
	const rule = "TS.CREATERULE s d AGGREGATION sum 10"
	for _, samples := range []string{"s 2 1", "s 2 1 s 12 1", "s 12 1", "s 2 1 s 20 1"} {
		l := machinetest.NewLatestLog(t)
		do(l, "TS.CREATE s; TS.CREATE d; "+rule+"; TS.MADD s 1 500 s 11 700 s 13 700; DEL s; TS.CREATE s; TS.MADD "+samples+"; "+rule)
		l.Says(incomplete, "TS.ADD s 10 1")
		want(l, "TS.ADD s 21 1; TS.DEL s 20 21; TS.ADD s 30 1; TS.RANGE d - +", "*2 *2 :0 +500 *2 :10 +1400")
	}
}

// TestNewRuleAcceptsABackfill: a client may fill the destination from a query, including the open bucket, before it creates the rule.
func TestNewRuleAcceptsABackfill(t *testing.T) {
	t.Parallel()
	for _, older := range []string{"", "s 1 1"} {
		l := machinetest.NewLatestLog(t)
		do(l, "TS.CREATE s; TS.MADD "+older+" s 11 2 s 12 4; TS.ADD d 10 2; TS.CREATERULE s d AGGREGATION sum 10")
		want(l, "TS.ADD s 13 8; TS.ADD s 20 1; TS.GET d", "*2 :10 +14")
	}
}

func TestCorrectedResultIsKept(t *testing.T) {
	t.Parallel()
	for kind, result := range map[string]string{"sum": "614", "count": "602", "max": "600", "min": "7", "first": "600", "last": "7",
		"avg": "", "twa": "", "range": "", "std.p": ""} {
		l := machinetest.NewLatestLog(t)
		source := "TS.CREATE s; TS.CREATERULE s d AGGREGATION " + kind + " 10"
		do(l, "TS.CREATE d; "+source+"; TS.ADD s 1 500; DEL s; TS.ADD d 0 600 ON_DUPLICATE LAST; "+source)
		if result == "" { // the result is not enough to continue the bucket
			l.Says(incomplete, "TS.ADD s 3 7")
			result = "600"
		} else {
			do(l, "TS.ADD s 3 7; TS.ADD s 4 7")
		}
		want(l, "TS.GET d LATEST", "*2 :0 +"+result)
		want(l, "TS.ADD s 10 1; TS.GET d", "*2 :0 +"+result)
	}
}

// TestLateSampleKeepsACorrection: a client has corrected a bucket, because the source no longer has all its samples.
func TestLateSampleKeepsACorrection(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Config("ts-compaction-policy", "sum:10m:0")
	do(l, "TS.ADD s 2 500; DEL s; TS.ADD s 3 7; TS.ADD s 10 1; TS.ADD s_SUM_10 0 600 ON_DUPLICATE LAST")
	l.Says(incomplete, "TS.ADD s 4 7")
	l.Says(incomplete, "TS.DEL s 3 3")
	l.Says(incomplete, "TS.DEL s 10 10") // it would reopen the bucket
	want(l, "TS.GET s_SUM_10", "*2 :0 +600")
}

func TestPolicyKeepsLabelsApart(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Config("ts-compaction-policy", "sum:10m:0")
	do(l, "TS.ADD s 1 1 LABELS site berlin; DEL s")
	l.Says("other labels", "TS.ADD s 11 7 LABELS site paris")
	l.Says("other labels", "TS.INCRBY s 7 TIMESTAMP 11 LABELS site berlin floor 2")
	want(l, "EXISTS s", ":0")
	do(l, "TS.ADD s 11 2 LABELS site berlin; DEL s; TS.ADD s 12 2; DEL s")
	do(l, "RENAME s_SUM_10 berlin; TS.ADD s 21 7 LABELS site paris")
	want(l, "TS.RANGE berlin - + LATEST", "*2 *2 :0 +1 *2 :10 +4")
	want(l, "TS.QUERYINDEX site=paris aggregation=SUM", `~1 "s_SUM_10"`)
}

// TestOnlyAFullLoadReplacesResults: the destination remembers its first sample, even if the last source no longer had it.
func TestOnlyAFullLoadReplacesResults(t *testing.T) {
	t.Parallel()
	const source = "TS.CREATE s RETENTION 1 CHUNK_SIZE 48 ENCODING UNCOMPRESSED; TS.CREATERULE s d AGGREGATION sum 100"
	for _, first := range []string{"TS.ADD s 1 1; DEL s; " + source, "TS.MADD s 1 1 s 2 1 s 3 1 s 4 1 s 5 1 s 6 1"} {
		l := machinetest.NewLatestLog(t)
		do(l, "TS.CREATE d; "+source+"; "+first+"; TS.ADD s 9 1")
		l.Reload()
		do(l, "DEL s; "+source)
		l.Reload()
		l.Says(incomplete, "TS.ADD s 2 1")
		want(l, "TS.MADD s 1 20 s 9 30; TS.GET d LATEST", "*2 :0 +50")
	}
}

func TestDeletionDoesNotReopenAKeptResult(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	const rule = "TS.CREATERULE s d AGGREGATION sum 10"
	do(l, "TS.CREATE s; TS.CREATE d; "+rule+"; TS.MADD s 1 700 s 3 700; DEL s; TS.CREATE s; TS.MADD s 2 1 s 10 1; "+rule)
	want(l, "TS.DEL s 10 10; TS.RANGE d - + LATEST", "*1 *2 :0 +1400")
}
