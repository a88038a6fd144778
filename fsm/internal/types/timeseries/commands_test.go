package timeseries_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// do runs commands that are separated by semicolons and must succeed, and returns the last reply on one line.
func do(l *machinetest.Log, commands string) (answer string) {
	l.T.Helper()
	for line := range strings.SplitSeq(commands, ";") {
		answer = l.Ask(strings.Fields(line)...)
		if strings.HasPrefix(answer, "-") {
			l.T.Fatalf("%s: %s", line, answer)
		}
	}
	return strings.Join(strings.Fields(answer), " ")
}

func want(l *machinetest.Log, commands, answer string) {
	l.T.Helper()
	if got := do(l, commands); got != answer {
		l.T.Errorf("%s: got %s, want %s", commands, got, answer)
	}
}

// fill adds n samples at intervals of a second.
func fill(l *machinetest.Log, key string, n int, value func(i int) int) {
	words := []string{"TS.MADD"}
	for i := range n {
		words = append(words, key, strconv.Itoa(1_700_000_000_000+1000*i), strconv.Itoa(value(i)))
		if len(words) > 3000 || i == n-1 {
			l.Do(reply.Discard, words...)
			words = words[:1]
		}
	}
}

func liveBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// TestTwoBytesPerSample is not parallel, because it measures the heap.
func TestTwoBytesPerSample(t *testing.T) {
	const samples = 100_000
	rnd := rand.New(rand.NewPCG(1, 2))
	walk := func(level, step int) func(int) int {
		return func(int) int {
			level += rnd.IntN(2*step+1) - step
			return level
		}
	}
	for name, value := range map[string]func(int) int{"counter": func(i int) int { return i }, "steps": func(i int) int { return i / 10 },
		"walk from 0": walk(0, 1), "walk from 1000": walk(1000, 1), "wider walk": walk(1_000_000, 3)} {
		l := machinetest.NewLatestLog(t)
		do(l, "TS.CREATE s")
		fill(l, "s", samples, value)
		counted, _ := strconv.Atoi(do(l, "MEMORY USAGE s")[1:])
		real := liveBytes()
		do(l, "DEL s")
		real -= liveBytes()
		t.Logf("%s: %.2f bytes per sample by MEMORY USAGE, %.2f on the heap", name, float64(counted)/samples, float64(real)/samples)
		if counted > 2*samples || real > 2*samples {
			t.Errorf("%s: %d samples take %d bytes by MEMORY USAGE, and %d on the heap", name, samples, counted, real)
		}
		runtime.KeepAlive(l)
	}
}

func TestStarIsTheTimeOfTheEntry(t *testing.T) {
	t.Parallel()
	l := machinetest.NewReplicationLog(t)
	do(l.Log, "TS.CREATE s")
	l.Sent()
	for command, sent := range map[string]string{"TS.ADD s * 1": "TS.ADD s %d 1", "TS.MADD s * 2": "TS.ADD s %d 2",
		"TS.INCRBY s 3": "TS.INCRBY s 3 TIMESTAMP %d", "TS.DECRBY s 3 TIMESTAMP *": "TS.DECRBY s 3 TIMESTAMP %d"} {
		l.Stamp += 5
		l.Says(fmt.Sprint(":", l.Stamp), command)
		if got := l.Sent(); got != fmt.Sprintf(sent, l.Stamp) {
			t.Errorf("%s at %d sends %s", command, l.Stamp, got)
		}
	}
}

func TestParameters(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	for name, value := range map[string]string{"ts-retention-policy": "500", "ts-chunk-size-bytes": "64", "ts-duplicate-policy": "LAST",
		"ts-ignore-max-time-diff": "2", "ts-ignore-max-val-diff": "0.25", "ts-encoding": "uncompressed",
		"ts-compaction-policy": "MAX:10m:60s;avg:1000m:0:5m;sum:1s:0"} {
		l.Config(name, value)
	}
	if got, _ := l.M.Setting("ts-compaction-policy"); got != "max:10m:1M;avg:1s:0d:5m;sum:1s:0d" {
		t.Errorf("the policy is stored as %s", got)
	}
	do(l, "SET s_SUM_1000 taken; TS.CREATE plain LABELS a b; TS.ADD s 1 1 LABELS a b; TS.ADD s 2 1.25; TS.ADD s 3 7; TS.ADD s 10 1")
	want(l, "TS.QUERYINDEX a=b", `~4 "plain" "s" "s_AVG_1000_5" "s_MAX_10"`)
	want(l, "TS.RANGE s_AVG_1000_5 - +", "*1 *2 :0 +4")
	for key, parts := range map[string][]string{
		"plain":    {"+retentionTime :500", "+chunkSize :64", "+compressed", "+last", "+rules *0", "+ignoreMaxTimeDiff :2", "0.25"},
		"s_MAX_10": {"+retentionTime :60000", "+uncompressed", `"aggregation" "MAX"`, `"time_bucket" "10"`, `+sourceKey "s"`},
	} {
		for _, part := range parts {
			if info := do(l, "TS.INFO "+key); !strings.Contains(info, part) {
				t.Errorf("%s lacks %s: %s", key, part, info)
			}
		}
	}
	for _, policy := range []string{"max:1s", "median:1s:0", "max:0:1s", "max:1:1s", "max:1w:0", "max:999999999999999d:0"} {
		l.Expect("Invalid compaction policy", fsm.SetParameters(fsm.Setting{Name: "ts-compaction-policy", Value: policy}))
	}
}

func TestQueriesNeedReadAccess(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	do(l, "TS.ADD open 1 1 LABELS a b c d; TS.ADD secret 1 1 LABELS a b")
	l.SetUser("reader", "on", "+@all", "%R~open", "%W~secret")
	for line, answer := range map[string]string{"TS.MGET FILTER c=d": "open", "TS.MGET FILTER a=b": "NOPERM", "TS.QUERYINDEX a=b": "~1\n  \"open\"",
		"TS.MRANGE - + FILTER a=b GROUPBY a REDUCE sum": "NOPERM", "TS.MREVRANGE - + FILTER a=b c!=": "open"} {
		l.Expect(answer, (&logitem.Header{User: "reader"}).Append(nil, machinetest.Args(strings.Fields(line))))
	}
}

// TestQueriesUseTheIndex: the work of a query depends on its most selective matcher, and not on the other keys.
func TestQueriesUseTheIndex(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	var work []int64
	for i := range 2000 {
		do(l, fmt.Sprintf("TS.CREATE s%d LABELS all yes number %d", i, i))
		if i == 199 || i == 1999 {
			l.Expect(`"s7"`, l.ItemOf("TS.QUERYINDEX", "all=yes", "number=7"))
			work = append(work, l.Work())
		}
	}
	if work[1] != work[0] {
		t.Errorf("the work has grown from %d to %d", work[0], work[1])
	}
	do(l, "PEXPIRE s7 10; MOVE s8 1; SWAPDB 1 2")
	l.Stamp += 10
	want(l, "TS.QUERYINDEX number=(7,8,9)", `~1 "s9"`)
	l.DB = 2
	want(l, "TS.QUERYINDEX all=yes", `~1 "s8"`)
	l.Check()
}

func TestRenameCountsTheLabels(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	var labels strings.Builder
	for i := range 4000 {
		fmt.Fprint(&labels, " a ", i)
	}
	do(l, "TS.CREATE s; TS.CREATE d LABELS"+labels.String()+"; TS.CREATERULE s d AGGREGATION sum 1")
	l.LimitWork(100_000)
	l.Says(machinetest.ErrTooMuchWork, "RENAME d e")
	l.Says(machinetest.ErrTooMuchWork, "RENAME s t")
}

func TestLimits(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Says("at most 4096 labels", "TS.CREATE s LABELS"+strings.Repeat(" a b", 4097))
	do(l, "TS.CREATE s LABELS"+strings.Repeat(" a b", 4096))
	do(l, "TS.ALTER s LABELS")
	for i := range 1024 {
		do(l, fmt.Sprintf("TS.CREATE d%d; TS.CREATERULE s d%[1]d AGGREGATION sum 1", i))
	}
	do(l, "TS.CREATE last")
	l.Says("at most 1024 rules", "TS.CREATERULE s last AGGREGATION sum 1")
	l.Reload()

	do(l, "TS.MADD last 0 1 last 9223372036854775807 1")
	want(l, "TS.RANGE last - + COUNT 2 AGGREGATION sum 1 EMPTY", "*2 *2 :0 +1 *2 :1 +0")
	l.LimitWork(100_000)
	l.Expect(machinetest.ErrTooMuchWork, l.ItemOf("TS.RANGE", "last", "-", "+", "AGGREGATION", "sum", "1", "EMPTY"))
}

// BenchmarkAdd compares TS.ADD with SET, in entries of 100 commands on 100 keys.
func BenchmarkAdd(b *testing.B) {
	for name, c := range map[string]struct{ prepare, format string }{
		"SET":    {"SET s%d 0", "SET s%d %d%d"},
		"TS.ADD": {"TS.CREATE s%d LABELS a b", "TS.ADD s%d %d %d"},
		"rule":   {"TS.CREATE s%d; TS.CREATE d%[1]d; TS.CREATERULE s%[1]d d%[1]d AGGREGATION avg 60", "TS.ADD s%d %d %d"},
	} {
		b.Run(name, func(b *testing.B) {
			l := machinetest.NewLatestLog(b)
			items := make([][]byte, 100)
			for key := range items {
				do(l, fmt.Sprintf(c.prepare, key))
			}
			b.ReportAllocs()
			for time := 1; b.Loop(); time++ {
				b.StopTimer()
				for key := range items {
					items[key] = logitem.Append(items[key][:0], 0, machinetest.Args(strings.Fields(fmt.Sprintf(c.format, key, time, time%50))))
				}
				b.StartTimer()
				l.Apply(nil, items...)
			}
		})
	}
}

func TestInfoNamesOnlyVisibleKeys(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	do(l, "TS.CREATE secret:in; TS.CREATE app:sum; TS.CREATERULE secret:in app:sum AGGREGATION sum 10")
	do(l, "TS.CREATE app:in; TS.CREATE secret:max; TS.CREATE log:min")
	do(l, "TS.CREATERULE app:in secret:max AGGREGATION max 10; TS.CREATERULE app:in log:min AGGREGATION min 10")
	l.SetUser("app", "on", "+@all", "~app:*", "%W~log:*")
	for key, shown := range map[string]string{"app:sum": "sourceKey", "app:in": "log:min"} {
		var out reply.Recorder
		l.Apply([]reply.Sink{&out}, (&logitem.Header{User: "app"}).Append(nil, machinetest.Args([]string{"TS.INFO", key})))
		if got := out.String(); strings.Contains(got, "secret") || !strings.Contains(got, shown) {
			t.Errorf("TS.INFO %s: got %s", key, got)
		}
	}
}

func TestFiltersTakeQuotesAndSpaces(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	for key, value := range map[string]string{"a": "x", "b": "y z", "c": `"q"`, "d": " p", "e": `5"`} {
		l.Ask("TS.CREATE", key, "LABELS", "g", value, "all", "yes")
	}
	const ambiguous, invalid = "exactly as it is written", "failed parsing labels"
	for filter, answer := range map[string]string{
		`g="x"`: `~1 "a"`, `g='y z'`: `~1 "b"`, `g=y z`: `~1 "b"`, `g=5"`: `~1 "e"`, `g= p`: `~1 "d"`, `g='"q"'`: `~1 "c"`,
		`g=(x, y z)`: `~2 "a" "b"`, `g=( "x" ,' p')`: `~2 "a" "d"`, `g='(y z,x)'`: `~2 "a" "b"`, `g!=(x, 'y z', 5")`: `~2 "c" "d"`,
		`g="q"`: ambiguous, `g!="q"`: ambiguous, `g=(x, p)`: ambiguous,
		`g=""`: invalid, `g=(x, )`: invalid, `g = x`: "spaces around its operator",
	} {
		got := strings.Join(strings.Fields(l.Ask("TS.QUERYINDEX", "all=yes", filter)), " ")
		if !strings.Contains(got, answer) {
			t.Errorf("%s: got %s, want %s", filter, got, answer)
		}
	}
}

func TestCorrectionsFollowTheLevel(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLogAt(t, fsm.LevelProduction)
	do(l, "TS.CREATE s RETENTION 10 LABELS g x; TS.MADD s 1 1 s 50 1")
	want(l, `TS.QUERYINDEX g="x"`, "~0")
	want(l, "TS.DEL s 50 50; TS.GET s", "*2 :1 +1")
	want(l, withRule+"; TS.ALTER {s}d IGNORE 1000 100; TS.MADD {s} 10 2 {s} 20 3; TS.GET {s}d", "*2 :0 +1")
}
