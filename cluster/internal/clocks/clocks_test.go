package clocks

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

const hour = time.Hour

// exact returns readings without any uncertainty.
func exact(offsets ...time.Duration) (readings []Range) {
	for _, d := range offsets {
		readings = append(readings, Range{d, d})
	}
	return readings
}

func TestMajority(t *testing.T) {
	for _, c := range []struct {
		readings []Range
		members  int
		want     Range
	}{
		{exact(hour), 1, Range{hour, hour}},
		{exact(0, hour), 2, Range{0, hour}},
		{exact(hour), 2, Unknown()},
		{exact(-hour, 5, hour), 3, Range{5, 5}},
		{exact(0, hour), 3, Range{0, hour}},
		{exact(1, hour, 2, 3), 4, Range{2, 3}},
		{exact(0, 0), 4, Unknown()},
		{exact(hour, hour, 0), 5, Range{0, hour}},
		{[]Range{{-9, 1}, {-1, 9}, {hour, hour}}, 3, Range{-1, 9}},
	} {
		if got := Majority(c.readings, c.members); got != c.want {
			t.Errorf("%v of %d members: got %v, want %v", c.readings, c.members, got, c.want)
		}
	}
}

// TestMinorityCannotMoveTheTime: in each round another minority of the clocks is wrong, and any members are silent. The true time is 0.
// It must stay in the Range, and once the Range is narrow, it must stay narrow.
func TestMinorityCannotMoveTheTime(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		members, agreed := 1+random.IntN(9), Unknown()
		for round := range 30 {
			var readings []Range
			wrong := random.IntN((members + 1) / 2)
			for i := range members {
				r := Range{-time.Duration(random.IntN(1000)), time.Duration(random.IntN(1000))}
				if off := time.Duration(random.IntN(9)-4) * hour; i < wrong {
					r = Range{r.Earliest + off, r.Latest + off}
				}
				if random.IntN(3) > 0 {
					readings = append(readings, r)
				}
			}
			before := agreed
			agreed = agreed.Within(Majority(readings, members))
			if agreed.Nearest(0) != 0 || agreed.Earliest < before.Earliest || agreed.Latest > before.Latest {
				t.Fatalf("seed %d, round %d: %v of %d members have changed %v to %v", seed, round, readings, members, before, agreed)
			}
		}
	}
}

func TestMajorityMovesTheTime(t *testing.T) {
	if got := (Range{0, 1}).Within(Majority(exact(0, hour, hour), 3)); got != (Range{hour, hour}) {
		t.Errorf("got %v, want an hour", got)
	}
}

func TestReading(t *testing.T) {
	const ms = time.Millisecond
	if got, want := Reading(1000, 10*ms, 30*ms), (Range{970 * ms, 991 * ms}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	first, last := Reading(math.MinInt64, hour, hour), Reading(math.MaxInt64, 0, 0)
	if last.Ahead(first) < limit/2 || first.Ahead(last) > -limit/2 || last.Ahead(Unknown()) != 0 {
		t.Errorf("the extreme readings %v and %v overflow", first, last)
	}
}

func TestAheadOfOthers(t *testing.T) {
	for _, c := range []struct{ clocks, want []time.Duration }{
		{[]time.Duration{hour}, []time.Duration{0}},
		{[]time.Duration{0, hour}, []time.Duration{-hour, hour}},
		{[]time.Duration{0, 0, -hour}, []time.Duration{0, 0, -hour}},
		{[]time.Duration{0, 0, 0, hour, hour}, []time.Duration{0, 0, 0, hour, hour}},
	} {
		for i, want := range c.want {
			if got := AheadOfOthers(exact(c.clocks...), i); got != want {
				t.Errorf("clock %d of %v: got %v, want %v", i, c.clocks, got, want)
			}
		}
	}
}

// TestAgree: the true time is 0.
func TestAgree(t *testing.T) {
	now, wide := Range{0, 0}, Range{-hour, 0}
	for _, c := range []struct {
		name               string
		previous, majority Range
		remembered         []Range
		want               Range
	}{
		{"nobody remembers", Unknown(), wide, nil, wide},
		{"another member remembers", Unknown(), wide, exact(0), now},
		{"also without a majority", Unknown(), Unknown(), exact(0), now},
		{"the node remembers itself", now, wide, exact(-time.Minute), now},
		{"the majority knows", Unknown(), now, exact(hour), now},
		{"the majority rules a memory out", Unknown(), wide, exact(hour, 0), now},
	} {
		if got := Agree(c.previous, c.majority, c.remembered); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

// TestStart: the true time is 0.
func TestStart(t *testing.T) {
	for _, c := range []struct {
		name         string
		agreed       Range
		readings     []Range
		logged, want time.Duration
	}{
		{"a narrow range decides", Range{0, 0}, exact(hour), -hour, 0},
		{"also if the log is ahead", Range{0, 0}, exact(0, 0, 2*hour), hour, 0},
		{"one clock of two is ahead", Range{0, hour}, exact(0, hour), -time.Minute, 0},
		{"one is behind the log", Range{-hour, 0}, exact(0, -hour), -time.Minute, 0},
		{"one may be right or behind", Range{-hour, 0}, exact(0, -hour), -2 * hour, -hour},
		{"the log knows better", Range{-time.Second, hour}, exact(-time.Second, hour), 0, 0},
		{"no majority has answered", Unknown(), exact(0, hour), -hour, 0},
		{"all are behind the log", Unknown(), exact(-hour), -time.Second, -time.Second},
	} {
		if got := Start(c.agreed, c.readings, c.logged); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestContinue(t *testing.T) {
	const start = 100 * time.Hour
	for name, c := range map[string]struct{ own, latest, want time.Duration }{
		"all nodes have restarted": {start - time.Hour, 0, start},
		"the logs are right":       {start, start, start},
		"the logs lag a little":    {start - Tolerance/2, start - Tolerance/2, start - Tolerance/2},
		"all logs are behind":      {start - 2*time.Hour, start - time.Hour, start - time.Hour},
		"one report is old":        {start - time.Hour, start, start},
		"all logs are ahead":       {start + time.Minute, start + time.Hour, start + time.Hour},
		"another log is ahead":     {start, start + time.Hour, start},
	} {
		if got := Continue(start, Logs{Own: c.own, Latest: c.latest}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
