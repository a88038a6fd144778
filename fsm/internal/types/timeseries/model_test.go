package timeseries_test

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
)

const allAggregators = "min max sum avg count first last range std.p std.s var.p var.s twa countnan countall"

// A model has all samples that a series has accepted and that were not deleted, however old they are.
type model map[int]float64

const modelBucket = 50

// buckets returns the result of an aggregator for each bucket that has one, by the textbook definitions.
func (m model) buckets(kind string) map[int]float64 {
	values := map[int][]float64{}
	var times []int
	for _, time := range slices.Sorted(maps.Keys(m)) {
		if kind == "countall" || math.IsNaN(m[time]) == (kind == "countnan") {
			start := time - time%modelBucket
			values[start] = append(values[start], m[time])
			times = append(times, time)
		}
	}
	results := map[int]float64{}
	for start, v := range values {
		if kind == "twa" {
			results[start] = m.timeWeighted(times, start)
		} else {
			results[start] = aggregateOf(kind, v)
		}
	}
	return results
}

func aggregateOf(kind string, values []float64) float64 {
	n := float64(len(values))
	var sum, offsets, squares float64
	for _, v := range values {
		sum += v
		offsets += v - values[0]
	}
	for _, v := range values {
		squares += math.Pow(v-values[0]-offsets/n, 2)
	}
	lowest, highest := slices.Min(values), slices.Max(values)
	return map[string]float64{"min": lowest, "max": highest, "sum": sum, "avg": sum / n, "count": n, "countnan": n, "countall": n,
		"first": values[0], "last": values[len(values)-1], "range": highest - lowest, "var.p": squares / n, "var.s": squares / max(1, n-1),
		"std.p": math.Sqrt(squares / n), "std.s": math.Sqrt(squares / max(1, n-1))}[kind]
}

// timeWeighted returns the mean height, within a bucket, of the line through the samples at the given times.
func (m model) timeWeighted(times []int, start int) float64 {
	from, to := max(start, times[0]), min(start+modelBucket, times[len(times)-1])
	if from == to {
		return m[from]
	}
	var area float64
	for i := range len(times) - 1 {
		p, q := times[i], times[i+1]
		if a, b := max(p, from), min(q, to); a < b {
			middle := float64(a+b)/2 - float64(p)
			area += float64(b-a) * (m[p] + (m[q]-m[p])*middle/float64(q-p))
		}
	}
	return area / float64(to-from)
}

// add adds a sample that the series has accepted.
func (m model) add(time int, value float64, policy string) {
	old, exists := m[time]
	switch {
	case !exists || math.IsNaN(old):
		m[time] = value
	case math.IsNaN(value):
	case policy == "SUM":
		m[time] = old + value
	default:
		m[time] = value
	}
}

// expect fails the test unless a command returns the samples in want.
func expect(l *machinetest.Log, line string, want map[int]float64, context string) {
	l.T.Helper()
	fields := strings.Fields(do(l, line))[1:]
	got := map[int]float64{}
	for sample := range slices.Chunk(fields, 3) {
		time, _ := strconv.Atoi(sample[1][1:])
		got[time], _ = strconv.ParseFloat(sample[2][1:], 64)
	}
	if !maps.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) <= 1e-9+1e-13*math.Abs(b) }) {
		l.T.Fatalf("%s: %s:\ngot  %v\nwant %v", context, line, got, want)
	}
}

// A driver sends the same random changes to the series {s} and to a model.
type driver struct {
	*machinetest.Log
	rnd     *rand.Rand
	model   model
	clock   int
	base    float64 // what the values are close to
	rewound bool    // the retention has once begun later than it does now
}

func newDriver(l *machinetest.Log, seed uint64, retention int) *driver {
	do(l, fmt.Sprintf("TS.CREATE {s} CHUNK_SIZE 48 ENCODING UNCOMPRESSED RETENTION %d LABELS a b", retention))
	for kind := range strings.FieldsSeq(allAggregators) {
		do(l, fmt.Sprintf("TS.CREATE {s}%s; TS.CREATERULE {s} {s}%[1]s AGGREGATION %[1]s %d", kind, modelBucket))
	}
	return &driver{Log: l, rnd: rand.New(rand.NewPCG(seed, 2)), model: model{}}
}

func (d *driver) add(time int) (line string) {
	value, policy := d.base+float64(d.rnd.IntN(40)), "LAST"
	if d.rnd.IntN(6) == 0 {
		value = math.NaN()
	} else if old, exists := d.model[time]; exists && !math.IsNaN(old) && d.rnd.IntN(2) == 0 {
		value, policy = float64(d.rnd.IntN(9)-4), "SUM"
	}
	line = fmt.Sprintf("TS.ADD {s} %d %v ON_DUPLICATE %s", time, value, policy)
	if d.accepts(line) {
		d.model.add(time, value, policy)
	}
	return line
}

// accepts runs a command. It may fail only if it reaches beyond the retention.
func (d *driver) accepts(line string) bool {
	answer := d.Ask(strings.Fields(line)...)
	isExcused := strings.Contains(answer, "older than retention") || strings.Contains(answer, "beyond the series retention") ||
		(d.rewound && strings.Contains(answer, incomplete))
	if answer[0] == '-' && !isExcused {
		d.T.Fatalf("%s: %s", line, answer)
	}
	return answer[0] != '-'
}

func (d *driver) step() (line string) {
	switch n := d.rnd.IntN(40); {
	case n < 2:
		from := max(0, d.clock-d.rnd.IntN(60))
		to := from + d.rnd.IntN(70)
		line = fmt.Sprintf("TS.DEL {s} %d %d", from, to)
		if d.accepts(line) {
			d.rewound = true
			maps.DeleteFunc(d.model, func(time int, _ float64) bool { return from <= time && time <= to })
		}
		return line
	case n < 10:
		return d.add(max(0, d.clock-d.rnd.IntN(30)))
	case n < 12:
		d.clock += d.rnd.IntN(120)
	case n < 32:
		d.clock += d.rnd.IntN(5)
	}
	return d.add(d.clock)
}

func (d *driver) checkRules(context string) {
	d.T.Helper()
	for kind := range strings.FieldsSeq(allAggregators) {
		expect(d.Log, "TS.RANGE {s}"+kind+" - + LATEST", d.model.buckets(kind), context)
	}
}

// TestRulesAgainstModel: a destination has the aggregates of all samples, however short the retention is. A machine that keeps restarting
// from its snapshots has the same state.
func TestRulesAgainstModel(t *testing.T) {
	t.Parallel()
	for seed := range testsize.Of[uint64](6, 300) {
		retention := []int{8, 25, 70, 0}[seed%4]
		d := newDriver(machinetest.NewLatestLog(t), seed, retention)
		d.base = []float64{0, 123456789012, -20}[seed%3]
		restarting := d.Twin()
		for step := range 100 {
			line := d.step()
			d.checkRules(fmt.Sprintf("seed %d, after %s", seed, line))
			restarting.RunLine(line)
			if step == 80 && seed%2 == 1 {
				d.rewound = true
				do(d.Log, "TS.ALTER {s} RETENTION 0")
				do(restarting, "TS.ALTER {s} RETENTION 0")
			}
			if step%25 == 0 {
				restarting.Reload()
			}
		}
		if string(d.Stored("{s}")) != string(restarting.Stored("{s}")) || d.DataBytes() != restarting.DataBytes() {
			t.Fatalf("seed %d: the restarts have changed the source", seed)
		}
	}
}

// TestQueriesAgainstModel: queries compute the true aggregates in both directions.
func TestQueriesAgainstModel(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		d := newDriver(machinetest.NewLatestLog(t), seed, 0)
		d.base = []float64{0, 123456789012}[seed%2]
		for range 100 {
			d.step()
		}
		for kind := range strings.FieldsSeq(allAggregators) {
			query := fmt.Sprintf(" {s} - + AGGREGATION %s %d", kind, modelBucket)
			expect(d.Log, "TS.RANGE"+query, d.model.buckets(kind), fmt.Sprint("seed ", seed))
			expect(d.Log, "TS.REVRANGE"+query, d.model.buckets(kind), fmt.Sprint("seed ", seed))
		}
		for _, kind := range []string{"first", "last", "sum"} {
			query := " {s} - + AGGREGATION " + kind + " 3 EMPTY"
			reversed := slices.Collect(slices.Chunk(strings.Fields(do(d.Log, "TS.REVRANGE"+query))[1:], 3))
			slices.Reverse(reversed)
			if got, want := slices.Concat(reversed...), strings.Fields(do(d.Log, "TS.RANGE"+query))[1:]; !slices.Equal(got, want) {
				t.Fatalf("seed %d, %s: got %v in reverse, want %v", seed, query, got, want)
			}
		}
	}
}

// TestUpgradeKeepsOpenBuckets: a rule of level 12, or of Redis, has only its result for the samples that have expired.
func TestUpgradeKeepsOpenBuckets(t *testing.T) {
	t.Parallel()
	for seed := range uint64(8) {
		d := newDriver(machinetest.NewLogAt(t, call.LevelDefaults-1), seed, 10)
		put := func(time int, value float64, policy string) {
			do(d.Log, fmt.Sprintf("TS.ADD {s} %d %v ON_DUPLICATE %s", time, value, policy))
			d.model.add(time, value, policy)
		}
		for time := 41; time < 90; time += 2 {
			put(time, float64(d.rnd.IntN(100)), "LAST")
		}
		d.Apply(nil, fsm.SetLevel(call.LevelDefaults))
		put(89, 0, "SUM")
		d.checkRules(fmt.Sprintf("seed %d, after a duplicate", seed))
		put(84, 7, "LAST")
		put(101, 3, "LAST")
		put(96, 200, "LAST")
		d.checkRules(fmt.Sprintf("seed %d, after late samples", seed))
	}
}
