package lua

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestStepsOfLevelZero checks that without Limits.CountAll scripts count as many steps and bytes as in the first
// version. During an upgrade, nodes of both versions apply the same entries, and must stop a script at the same
// point. An Engine that has run other scripts must count like a new one.
func TestStepsOfLevelZero(t *testing.T) {
	t.Parallel()
	used := NewEngine()
	compareSteps(t, "testdata/steps-of-level-0", func(c stepCase) string {
		tight := tightStepsOf(used, Limits{}, c)
		if testsize.Of(*rewrite, true) { // otherwise the file says what a new Engine counts
			if fresh := tightStepsOf(NewEngine(), Limits{}, c); fresh != tight {
				t.Errorf("%s: got %s on a used engine, and %s on a new one", c.name, tight, fresh)
			}
		}
		return stepsOf(NewEngine(), Limits{Steps: 1_000_000, Memory: 1 << 28}, c) + "; " + tight
	})
}

// TestStepsOfLevelOne is like TestStepsOfLevelZero for Limits.CountAll without CountRest, as in the versions with
// feature level 1.
func TestStepsOfLevelOne(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	compareSteps(t, "testdata/steps-of-level-1", func(c stepCase) string { return tightStepsOf(e, Limits{CountAll: true}, c) })
}

// TestStepsOfLevelSeven is like TestStepsOfLevelZero for the rules of the feature levels 4 to 7.
func TestStepsOfLevelSeven(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	compareSteps(t, "testdata/steps-of-level-7", func(c stepCase) string { return tightStepsOf(e, levelSeven(), c) })
}

// levelSeven returns ample limits with the rules of feature level 7.
func levelSeven() Limits {
	l := ample()
	l.CountAll = true
	l.CountRest = true
	l.Portable = true
	l.Lenient = true
	return l
}

// compareSteps compares the steps and bytes of all cases with a file. To create the file of a level, or to add new
// cases, run the test with -rewrite in the version that introduced the level.
func compareSteps(t *testing.T, path string, steps func(c stepCase) string) {
	cases, err := stepCases()
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	for _, c := range cases {
		fmt.Fprintf(&got, "%s: %s\n", c.name, steps(c))
	}
	if *rewrite {
		if err := os.WriteFile(path, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	compareTranscripts(t, string(want), got.String())
}

// A stepCase is one of priceCases as a script that repeats the operation three times.
type stepCase struct {
	name   string
	script *Script
}

// stepCases returns all cases in the order of the files. It compiles them once for the tests of all levels.
var stepCases = sync.OnceValues(func() (all []stepCase, err error) {
	cases := priceCases()
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		for i, c := range cases[name] {
			s, err := Compile([]byte(c[0]+" for i = 1, 3 do "+c[1]+" end"), true)
			if err != nil {
				return nil, fmt.Errorf("%s %d: %w", name, i, err)
			}
			all = append(all, stepCase{fmt.Sprintf("%s %d", name, i), s})
		}
	}
	return all, nil
})

// stepsOf returns how many steps and bytes a case counts.
func stepsOf(e *Engine, limits Limits, c stepCase) string {
	host := &fakeHost{call: func(args [][]byte, out CommandReply) bool {
		replyOfSize(args, out)
		return true
	}}
	e.Run(c.script, Call{Host: host, Limits: limits}, reply.Discard)
	return fmt.Sprintf("%d steps, %d bytes", limits.Steps-e.steps, limits.Memory-e.memory)
}

// tightStepsOf is like stepsOf with a small limit on memory, which makes the Engine search for garbage.
func tightStepsOf(e *Engine, rules Limits, c stepCase) string {
	rules.Steps, rules.Memory = 200_000, 4<<20
	return stepsOf(e, rules, c)
}
