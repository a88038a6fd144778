package lua

import "testing"

// TestLeft checks how many steps CommandReply.Left returns before and after a command has counted some.
func TestLeft(t *testing.T) {
	t.Parallel()
	limits := Limits{Steps: 10_000, Memory: 1 << 20}
	var before, after int64
	host := &fakeHost{call: func(_ [][]byte, out CommandReply) bool {
		before = out.Left()
		out.Work(1_000)
		after = out.Left()
		out.Work(1 << 40)
		if left := out.Left(); left != 0 {
			t.Errorf("Left: got %d after all steps were used, want 0", left)
		}
		out.Status("OK")
		return true
	}}
	if got := eval(t, NewEngine(), host, limits, `return redis.call('x')`); got == "+OK" {
		t.Error("the script continued after a command that used up its steps")
	}
	if before <= 0 || before >= limits.Steps || after != before-1_000 {
		t.Errorf("Left: got %d before the command counted 1000 steps, and %d after it", before, after)
	}
}

// TestFindStepsDependOnPosition checks that string.find counts fewer steps for a match at the beginning than for
// one at the end.
func TestFindStepsDependOnPosition(t *testing.T) {
	t.Parallel()
	spent := func(text string) int64 {
		e := NewEngine()
		limits := Limits{Steps: 10_000_000, Memory: 1 << 28, CountAll: true, CountRest: true}
		if got := eval(t, e, &fakeHost{}, limits, `local s = `+text+` return s:find('xy', 1, true)`); got[0] == '-' {
			t.Fatal(got)
		}
		return e.StepsUsed()
	}
	if first, last := spent(`'xy'..string.rep('a', 1e6)`), spent(`string.rep('a', 1e6)..'xy'`); last-first < 50_000 {
		t.Errorf("got %d steps for a match at the beginning, %d for one at the end", first, last)
	}
}

// TestFewStepsLeft runs scripts with very few steps or bytes. They must end with an error, never with a panic,
// which would stop all nodes.
func TestFewStepsLeft(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	for n := range int64(300) {
		for _, l := range []Limits{{Steps: n, Memory: 1 << 20, CountAll: true, CountRest: true}, {Steps: 1 << 20, Memory: 100 * n, CountAll: true}} {
			for _, source := range []string{`return 1`, `return {KEYS, 'a'}`, `return redis.call('x')`, `error({})`, `return pcall(error, 'x')`} {
				if got := eval(t, e, &fakeHost{}, l, source); got == "" {
					t.Fatalf("%s with %+v: got no reply", source, l)
				}
			}
		}
	}
}
