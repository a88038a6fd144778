package timeseries_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/watch"
	"github.com/redraftdb/redraft/snapshot"
)

// withRule creates a source with a sample, and a destination.
const withRule = "TS.CREATE {s}; TS.CREATE {s}d; TS.CREATERULE {s} {s}d AGGREGATION sum 10; TS.ADD {s} 1 1"

// randomWrite returns a command that changes the samples of {s}. clock is the time near which most samples are added.
func randomWrite(rnd *rand.Rand, clock *int) string {
	*clock += rnd.IntN(6)
	value := fmt.Sprint(rnd.IntN(50))
	if rnd.IntN(10) == 0 {
		value = "nan"
	}
	late := max(0, *clock-rnd.IntN(40))
	switch rnd.IntN(12) {
	case 0:
		return fmt.Sprintf("TS.DEL {s} %d %d", late, late+rnd.IntN(30))
	case 1, 2:
		return fmt.Sprintf("TS.ADD {s} %d %s ON_DUPLICATE LAST", late, value)
	case 3:
		return fmt.Sprintf("TS.MADD {s} %d 1 {s} %d %s {s} %d 2", *clock, late, value, *clock+15)
	case 4:
		return fmt.Sprintf("TS.INCRBY {s} 2 TIMESTAMP %d", *clock)
	}
	return fmt.Sprintf("TS.ADD {s} %d %s", *clock, value)
}

// TestRulesEqualQueries: whatever happens to the source, a destination has what a query of the source computes.
func TestRulesEqualQueries(t *testing.T) {
	t.Parallel()
	kinds := strings.Fields("min max sum avg count first last range std.p std.s var.p var.s countnan countall")
	for seed := range uint64(2) {
		rnd, clock := rand.New(rand.NewPCG(seed, 0)), 0
		l := machinetest.NewLatestLog(t)
		do(l, "TS.CREATE {s} CHUNK_SIZE 48")
		for _, kind := range kinds {
			do(l, fmt.Sprintf("TS.CREATE {s}%s CHUNK_SIZE 48; TS.CREATERULE {s} {s}%[1]s AGGREGATION %[1]s 10 3", kind))
		}
		for step := range 100 {
			line := randomWrite(rnd, &clock)
			l.RunLine(line)
			if step%50 == 0 {
				l.Reload()
			}
			for _, kind := range kinds {
				got, want := do(l, "TS.RANGE {s}"+kind+" - + LATEST"), do(l, "TS.RANGE {s} - + ALIGN 3 AGGREGATION "+kind+" 10")
				if got != want {
					t.Fatalf("seed %d, %s after %s:\ngot  %s\nwant %s", seed, kind, line, got, want)
				}
			}
		}
	}
}

func TestCorrectionCanEmptyABucket(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	want(l, "TS.CREATE s; TS.CREATE d; TS.CREATERULE s d AGGREGATION countnan 10; TS.MADD s 1 nan s 10 1; TS.GET d", "*2 :0 +1")
	want(l, "TS.ADD s 1 5 ON_DUPLICATE LAST; TS.GET d", "*0")
}

func TestDeletionKeepsOlderBuckets(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	do(l, "TS.CREATE s RETENTION 100 CHUNK_SIZE 48 ENCODING UNCOMPRESSED; TS.CREATE d; TS.CREATERULE s d AGGREGATION sum 10")
	do(l, "TS.MADD s 1 1 s 2 1 s 3 1 s 1000 1 s 1001 1 s 1002 1 s 1003 1")
	want(l, "TS.DEL s 1000 1003; TS.GET d", "*2 :0 +3")
}

func newFeedLog(t *testing.T) *machinetest.FeedLog {
	l := &machinetest.FeedLog{Log: machinetest.NewLatestLog(t)}
	fsm.ChangeFeedOf(l.M).SetSink(l)
	l.Config("changes-keep-bytes", "1gb")
	return l
}

const createDefaults = " RETENTION 0 ENCODING compressed CHUNK_SIZE 4096 DUPLICATE_POLICY block IGNORE 0 0"

func TestFeedHasTheDestinations(t *testing.T) {
	t.Parallel()
	l := newFeedLog(t)
	l.ExpectOutput(l.Text, `
		TS.ADD s 1 1.50 LABELS a b → TS.CREATE s`+createDefaults+` LABELS a b, TS.ADD s 1 1.5
		TS.CREATE d → TS.CREATE d`+createDefaults+`
		TS.CREATERULE s d AGGREGATION sum 10 → RESTORE s 0 & DEL d, RESTORE d 0
		TS.ADD s 2 2 → TS.ADD s 2 2
		TS.ADD s 10 4 → TS.ADD s 10 4 & TS.ADD d 0 3.5 ON_DUPLICATE last
		TS.DEL s 0 9 → TS.DEL s 0 9 & TS.DEL d 0 0
		TS.DEL s 0 9 →
		RENAME d e → DEL d & DEL e, RESTORE e 0 & RESTORE s 0`)
}

func TestReplicasGetTheResultsOfRules(t *testing.T) {
	t.Parallel()
	l := machinetest.NewReplicationLog(t)
	do(l.Log, withRule)
	l.Sent()
	l.ExpectStream(`
		TS.ADD {s} 10 4 → MULTI; TS.ADD {s} 10 4; TS.ADD {s}d 0 1 ON_DUPLICATE last; EXEC
		TS.DEL {s} 0 9 → MULTI; TS.DEL {s} 0 9; TS.DEL {s}d 0 0; EXEC
		TS.MADD {s} 10 5 {s} 11 6 → TS.ADD {s} 11 6`)
}

// TestCopiesStayEqual applies the change feed to another machine, and moves the slot meanwhile. Both have other defaults.
func TestCopiesStayEqual(t *testing.T) {
	t.Parallel()
	keys := []string{"{s}", "{s}_SUM_10", "{s}_TWA_7", "{s}x", "{s}y"}
	others := []string{"TS.CREATE {s}x DUPLICATE_POLICY LAST IGNORE 20 20", "TS.CREATERULE {s} {s}x AGGREGATION avg 5", "DEL {s}x",
		"RENAME {s}x {s}y", "TS.DELETERULE {s} {s}y", "TS.ALTER {s}x LABELS a c", "TS.ADD {s}_SUM_10 5 1", "COPY {s} {s}y REPLACE",
		"DEL {s}"}
	for seed := range uint64(4) {
		rnd, clock := rand.New(rand.NewPCG(seed, 1)), 0
		l, mirror := newFeedLog(t), machinetest.NewLatestLog(t)
		mirror.Config("ts-retention-policy", "1")
		l.Config("ts-compaction-policy", "sum:10m:0;twa:7m:0")
		do(l.Log, "TS.ADD {s} 0 0 CHUNK_SIZE 48 LABELS a b")
		v := machinetest.BeginMove(l.Log, machinetest.NewDataLog(l.Log, 1), machinetest.SlotsOf("{s}"))
		for range 400 {
			line := randomWrite(rnd, &clock)
			if rnd.IntN(8) == 0 {
				line = others[rnd.IntN(len(others))]
			}
			l.RunLine(line)
			v.CatchUp(line, keys...)
			for _, record := range l.Take() {
				for _, args := range machinetest.CommandsOf(&record) {
					var words []string
					for _, arg := range args {
						words = append(words, string(arg))
					}
					if answer := mirror.Ask(words...); strings.HasPrefix(answer, "-") {
						t.Fatalf("seed %d, after %s: %.80q fails with %s", seed, line, words, answer)
					}
				}
			}
			for _, key := range keys {
				if read := []string{"TS.RANGE", key, "-", "+", "LATEST"}; mirror.Ask(read...) != l.Ask(read...) {
					t.Fatalf("seed %d: after %s the mirror has another %s", seed, line, key)
				}
			}
		}
		v.Freeze().Give().Finish()
		v.Target.Check()
		want(v.Target, "TS.QUERYINDEX aggregation=TWA", `~1 "{s}_TWA_7"`)
	}
}

func TestMoveSendsOnlyTheChanges(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	do(l, withRule)
	fill(l, "{s}", 5000, func(i int) int { return i * i })
	v := machinetest.BeginMove(l, machinetest.NewDataLog(l, 1), machinetest.SlotsOf("{s}")).Send()
	for _, line := range []string{"TS.ADD {s} 1800000000000 1", "TS.INCRBY {s} 1 TIMESTAMP 1900000000000", "TS.ADD {s} 2 1",
		"TS.DEL {s} 1 1", "TS.ALTER {s} LABELS a b"} {
		do(l, line)
		if sent := v.CatchUp(line, "{s}", "{s}d"); sent > 1000 {
			t.Errorf("%s sends %d bytes", line, sent)
		}
	}
}

func TestWritesToDestinationsAreAnnounced(t *testing.T) {
	t.Parallel()
	for line, events := range map[string][]string{
		"TS.ADD {s} 30 1":              {"ts.add:dest {s}d", "ts.add {s}"},
		"TS.INCRBY {s} 1 TIMESTAMP 30": {"ts.add:dest {s}d", "ts.incrby {s}"},
		"TS.MADD {s} 30 1 none 1 1":    {"ts.add:dest {s}d", "ts.add {s}", "ts.add none"},
		"TS.ADD {s} 2 1":               {"ts.add {s}"},
		"TS.DEL {s} 0 5":               {"ts.del {s}"},
		"RENAME {s} {s}r":              {"new {s}r", "rename_from {s}", "rename_to {s}r"},
	} {
		l := machinetest.NewLatestLog(t)
		do(l, withRule+"; TS.ADD {s} 20 1")
		var w watch.Watcher
		l.M.Watch(&w, 0, machinetest.Args([]string{"{s}d"}))
		tracker := &machinetest.RecordingTracker{Keys: map[string]bool{}}
		l.M.Track(tracker)
		do(l, "TS.ADD {s} 21 1")
		if l.M.Marked(&w) {
			t.Error("a sample of the open bucket counts as a change of the destination")
		}
		if !tracker.Keys["{s}d"] {
			t.Error("clients keep a stale result of LATEST")
		}
		clear(tracker.Keys)
		got := l.RecordMessages(0)
		do(l, line)
		if !l.M.Marked(&w) || !tracker.Keys["{s}d"] || !slices.Equal(*got, events) {
			t.Errorf("%s: WATCH has noticed: %v; invalidated: %v; events: %q", line, l.M.Marked(&w), tracker.Keys, *got)
		}
	}
}

func TestRuleEndsWithEitherKey(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(l *machinetest.Log, key string){
		"DEL":            func(l *machinetest.Log, key string) { do(l, "DEL "+key) },
		"MOVE":           func(l *machinetest.Log, key string) { do(l, "MOVE "+key+" 1") },
		"SET":            func(l *machinetest.Log, key string) { do(l, "SET "+key+" v; DEL "+key) },
		"RENAME onto it": func(l *machinetest.Log, key string) { do(l, "TS.CREATE {s}new; RENAME {s}new "+key) },
		"expiry": func(l *machinetest.Log, key string) {
			do(l, "PEXPIRE "+key+" 1")
			l.Stamp++
		},
		"eviction": func(l *machinetest.Log, key string) {
			l.Config("maxmemory-policy", "allkeys-lru")
			l.Apply(nil, fsm.Evict(0, [][]byte{[]byte(key)}))
		},
		"RESTORE": func(l *machinetest.Log, key string) {
			payload, _ := machinetest.Unquote(l.Ask("DUMP", key))
			l.Ask("RESTORE", key, "0", payload, "REPLACE")
		},
	} {
		for _, key := range []string{"{s}", "{s}d"} {
			t.Run(name+" "+key, func(t *testing.T) {
				l := machinetest.NewLatestLog(t)
				do(l, withRule)
				tracker := &machinetest.RecordingTracker{Keys: map[string]bool{}}
				l.M.Track(tracker)
				end(l, key)
				l.Apply(nil)
				if !tracker.Keys["{s}d"] {
					t.Error("clients keep a stale result of LATEST")
				}
				l.RunLine("TS.CREATE " + key)
				last := map[string]string{"{s}": "*2 :0 +1", "{s}d": "*0"}[key] // a source leaves its open bucket behind
				want(l, "TS.GET {s}d LATEST", last)
				want(l, "TS.MADD {s} 20 1 {s} 30 1; TS.GET {s}d", last)
				do(l, "TS.CREATERULE {s}d {s} AGGREGATION sum 10")
				l.Check()
			})
		}
	}
}

func TestRulesKeepTheirSlot(t *testing.T) {
	t.Parallel()
	spread := fsm.ChangeMap(clustermap.Change{Steps: []clustermap.Step{{SetMode: new(clustermap.Spread)}}})
	l := machinetest.NewLatestLog(t)
	do(l, withRule+"; TS.CREATE far; TS.CREATE gone; TS.CREATERULE {s} far AGGREGATION sum 10; TS.CREATERULE {s} gone AGGREGATION sum 10")
	do(l, "DEL gone")
	payloadWithLinks := func(key string) string { // as a file or the change feed has it
		ref, _ := l.State().Databases[0].Find([]byte(key))
		return string(l.State().Databases[0].AppendPayload(nil, ref, snapshot.Version))
	}
	source, destination := payloadWithLinks("{s}"), payloadWithLinks("far")
	l.Expect(`delete the rules: "{s}" -> "far"`+"\n", spread)
	if l.M.CheckLinks() == nil || l.M.ClusterMap().IsSpread() {
		t.Fatal("the cluster can be sharded")
	}
	do(l, "RENAME far {s}near")
	l.Expect(":", spread)

	do(l, "TS.CREATE far")
	l.Says("CROSSSLOT", "TS.CREATERULE {s} far AGGREGATION sum 10")
	l.Says("CROSSSLOT", "RENAME {s}d elsewhere")
	l.Says("CROSSSLOT", "RENAME {s} elsewhere")
	l.Expect("CROSSSLOT", l.ItemOf("RESTORE", "elsewhere", "0", source))
	l.Expect("OK", l.ItemOf("RESTORE", "elsewhere", "0", destination)) // its source may be long gone
	want(l, "RENAME {s} {s}new; TS.ADD {s}new 10 1; TS.GET {s}d", "*2 :0 +1")
	l.Config("ts-compaction-policy", "sum:10m:0")
	want(l, "TS.ADD {t} 1 1; TS.ADD u 1 1; TS.QUERYINDEX aggregation=SUM", `~1 "{t}_SUM_10"`)
}

// heldKey stands for a pending transaction that holds one key.
type heldKey string

func (k heldKey) HoldsKey(_ uint16, key []byte, _ bool) bool { return string(key) == string(k) }
func (k heldKey) Protects(uint16, []byte) bool               { return false }
func (k heldKey) HoldsSlot(slot uint16) bool                 { return slot == command.Slot([]byte(k)) }
func (k heldKey) Pins(uint16, []byte) bool                   { return false }

func TestCommandsWaitForLinkedKeys(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	do(l, withRule+"; TS.CREATE {s}plain")
	for _, c := range []struct {
		held, line        string
		scripted, refused bool
	}{
		{"{s}d", "TS.ADD {s} 10 1", false, true}, {"{s}d", "TS.MADD a 1 1 {s} 10 1", false, true}, {"{s}d", "TS.DEL {s} - +", false, true},
		{"{s}d", "RENAME {s} {s}r", false, true}, {"{s}", "TS.GET {s}d LATEST", false, true}, {"{s}d", "TS.ADD {s} 10 1", true, true},
		{"{s}d", "TS.ADD a 1 1", false, false}, {"{s}d", "DEL {s}plain", false, false}, {"{s}d", "TS.ADD {s}plain 1 1", true, false},
	} {
		l.State().SetHolds(heldKey(c.held))
		spec, args := l.Parse(strings.Fields(c.line))
		f := machine.Footprint{State: l.State(), Writing: true, Scripted: c.scripted}
		f.AddCommand(spec, 0, args)
		if f.Refused != c.refused {
			t.Errorf("%+v: refused: %v", c, f.Refused)
		}
	}
}

// TestQueriesDuringMove: at each step of a move at which all slots have an owner, the merged results are those of a single group.
func TestQueriesDuringMove(t *testing.T) {
	t.Parallel()
	a, b := machinetest.TwoGroups(t)
	var keys []string
	for i := range 10 {
		keys = append(keys, fmt.Sprint("s", i))
		do(a, fmt.Sprintf("TS.ADD s%d %[1]d 0.1 LABELS all yes half %d; TS.ADD s%[1]d 20 0.%[1]d", i, i%2))
	}
	single := a.Twin()
	check := func() {
		t.Helper()
		for _, line := range []string{"TS.QUERYINDEX all=yes", "TS.MGET WITHLABELS FILTER half=1", "TS.MRANGE - + SELECTED_LABELS half FILTER all=yes",
			"TS.MREVRANGE - + COUNT 3 WITHLABELS FILTER all=yes GROUPBY half REDUCE avg"} {
			spec, args := a.Parse(strings.Fields(line))
			var parts [][]byte
			for _, l := range []*machinetest.Log{b, a} {
				var out reply.Recorder
				l.M.Read(0, 1, []fsm.Call{{Spec: spec, Args: args, Out: &out, Partial: true}})
				part, _ := machinetest.Unquote(out.String())
				parts = append(parts, []byte(part))
			}
			var got reply.Recorder
			a.M.Merge(spec, args, parts, &got)
			if want := single.Ask(strings.Fields(line)...); got.String() != want {
				t.Fatalf("%s: got %s, want %s", line, &got, want)
			}
		}
	}
	v := machinetest.BeginMove(a, b, machinetest.SlotsOf(keys[3:7]...)).Send()
	check()
	v.Freeze().Give().Finish()
	check()
}

// TestCounterDoesNotRescan: neither an increment of the newest sample nor a slightly late sample reads the bucket.
func TestCounterDoesNotRescan(t *testing.T) {
	t.Parallel()
	const start = 1_700_000_000_000
	workWith := func(samples int, kinds string, format string, offset int) int64 {
		l := machinetest.NewLatestLog(t)
		do(l, "TS.CREATE s CHUNK_SIZE 48 ENCODING UNCOMPRESSED")
		for kind := range strings.FieldsSeq(kinds) {
			do(l, fmt.Sprintf("TS.CREATE %s; TS.CREATERULE s %[1]s AGGREGATION %[1]s 100000000", kind))
		}
		fill(l, "s", samples, func(i int) int { return i })
		if offset > 0 {
			do(l, fmt.Sprintf("TS.INCRBY s 1 TIMESTAMP %d", start+1000*(samples-1)+offset))
		}
		l.Expect(":", l.ItemOf(strings.Fields(fmt.Sprintf(format, start+1000*(samples-1)+offset))...))
		return l.Work()
	}
	for _, c := range []struct {
		kinds, format string
		offset        int
	}{
		{allAggregators, "TS.INCRBY s 1 TIMESTAMP %d", 0},
		{allAggregators, "TS.INCRBY s 1 TIMESTAMP %d", 100000000}, // the first sample of the next bucket
		{"min max sum avg count range std.p", "TS.ADD s %d 1", -1},
	} {
		if few, many := workWith(30, c.kinds, c.format, c.offset), workWith(3000, c.kinds, c.format, c.offset); many != few {
			t.Errorf("%+v: the work is %d with 30 samples, and %d with 3000", c, few, many)
		}
	}
}

func TestRemovedSamplesCannotChange(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	do(l, "TS.CREATE s RETENTION 2 CHUNK_SIZE 48 ENCODING UNCOMPRESSED; TS.CREATE d; TS.CREATERULE s d AGGREGATION sum 10")
	do(l, "TS.MADD s 1 1 s 2 1 s 3 1 s 11 1 s 12 1 s 13 1 s 21 1 s 22 1 s 23 1 s 24 1; TS.ALTER s RETENTION 0")
	l.Says(incomplete, "TS.ADD s 4 1")
	l.Says(incomplete, "TS.DEL s 0 12")
	want(l, "TS.ADD s 14 1; TS.RANGE d - +", "*2 *2 :0 +3 *2 :10 +4")
	want(l, "TS.DELETERULE s d; TS.ADD s 4 1", ":4")
}

func TestFirstBucketHasTheOlderSamples(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	do(l, "TS.CREATE s; TS.CREATE d; TS.MADD s 1 1 s 11 2; TS.CREATERULE s d AGGREGATION sum 10")
	want(l, "TS.MADD s 12 4 s 20 8; TS.RANGE d - +", "*1 *2 :10 +6")
}

func TestPolicyResumesItsDestinations(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Config("ts-compaction-policy", "sum:10m:0")
	do(l, "TS.ADD s 1 1; TS.ADD s 10 2; DEL s; TS.ADD s 20 4; TS.ADD s 30 8")
	want(l, "TS.RANGE s_SUM_10 - +", "*3 *2 :0 +1 *2 :10 +2 *2 :20 +4")
}

func TestDestinationIgnoresNoBuckets(t *testing.T) {
	t.Parallel()
	l := machinetest.NewReplicationLog(t)
	do(l.Log, withRule+"; TS.ALTER {s}d DUPLICATE_POLICY LAST IGNORE 1000 100; TS.ADD {s} 10 2")
	l.Sent()
	l.ExpectStream(`
		TS.ADD {s} 20 3 → MULTI; TS.ADD {s} 20 3; TS.ADD {s}d 10 2 ON_DUPLICATE first; TS.ADD {s}d 10 2 ON_DUPLICATE last; EXEC`)
	want(l.Log, "DEL {s}; TS.RANGE {s}d - +", "*3 *2 :0 +1 *2 :10 +2 *2 :20 +3")
}

// TestHiddenSamplesStayHidden: the retention counts from the newest sample, which TS.DEL may take away, even from a destination.
func TestHiddenSamplesStayHidden(t *testing.T) {
	t.Parallel()
	l := machinetest.NewReplicationLog(t)
	do(l.Log, "TS.CREATE s RETENTION 10; TS.MADD s 1 1 s 2 1 s 45 1 s 50 1")
	l.Sent()
	l.ExpectStream(`
		TS.DEL s 50 50 → MULTI; TS.DEL s 50 50; TS.DEL s 0 39; EXEC`)
	want(l.Log, "TS.DEL s - +", ":1")
	want(l.Log, "TS.RANGE s - +", "*0")

	do(l.Log, "TS.CREATE d; TS.CREATERULE s d AGGREGATION sum 10; TS.MADD s 1 1 s 2 1 s 50 1")
	want(l.Log, "TS.DEL s 50 50; TS.GET s", "*0")
	want(l.Log, "TS.ADD s 3 1; TS.RANGE d - + LATEST", "*1 *2 :0 +3")

	do(l.Log, withRule+"; TS.ALTER {s}d RETENTION 10; TS.MADD {s} 50 1 {s} 60 1")
	want(l.Log, "TS.DEL {s} 60 60; TS.RANGE {s}d - +", "*0")
}
