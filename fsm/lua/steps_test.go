package lua

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/reply"
)

// TestStepsOfLevelZero checks that without Limits.CountAll scripts count as many steps and bytes as in the first
// version. During an upgrade, nodes of both versions apply the same entries, and must stop a script at the same
// point. An Engine that has run other scripts must count like a new one.
func TestStepsOfLevelZero(t *testing.T) {
	t.Parallel()
	used := NewEngine()
	compareSteps(t, "testdata/steps-of-level-0", func(name string, c [2]string) string {
		line := stepsOf(t, NewEngine, 0, Limits{}, c)
		if again := stepsOf(t, func() *Engine { return used }, 1, Limits{}, c); !strings.HasSuffix(line, again) {
			t.Errorf("%s: got %s on a used engine, and %s on a new one", name, again, line)
		}
		return line
	})
}

// TestStepsOfLevelOne is TestStepsOfLevelZero for Limits.CountAll without CountRest, as in the versions with
// feature level 1.
func TestStepsOfLevelOne(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	compareSteps(t, "testdata/steps-of-level-1", func(_ string, c [2]string) string {
		return stepsOf(t, func() *Engine { return e }, 1, Limits{CountAll: true}, c)
	})
}

// TestStepsOfLevelSeven is TestStepsOfLevelZero for the rules of the feature levels 4 to 7.
func TestStepsOfLevelSeven(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	compareSteps(t, "testdata/steps-of-level-7", func(_ string, c [2]string) string {
		return stepsOf(t, func() *Engine { return e }, 1, levelSeven(), c)
	})
}

// levelSeven returns ample limits with the rules of feature level 7.
func levelSeven() Limits {
	l := ample()
	l.CountAll, l.CountRest, l.Portable, l.Lenient = true, true, true, true
	return l
}

// compareSteps compares the steps and bytes of all cases with a file. To create the file of a level, or to add new
// cases, run the test with -rewrite in the version that introduced the level.
func compareSteps(t *testing.T, path string, steps func(name string, c [2]string) string) {
	var got strings.Builder
	cases := priceCases()
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		for i, c := range cases[name] {
			fmt.Fprintf(&got, "%s %d: %s\n", name, i, steps(name, c))
		}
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

// stepsOf returns how many steps and bytes a case counts, first with a large limit on memory, and then with a
// small one, which makes the Engine search for garbage. With from = 1, it returns only the latter.
func stepsOf(t *testing.T, engine func() *Engine, from int, rules Limits, c [2]string) string {
	s, err := Compile([]byte(c[0]+" for i = 1, 3 do "+c[1]+" end"), true)
	if err != nil {
		t.Fatal(err)
	}
	host := &fakeHost{call: func(args [][]byte, out CommandReply) bool {
		replyOfSize(args, out)
		return true
	}}
	var line []string
	for _, limits := range []Limits{{Steps: 1_000_000, Memory: 1 << 28}, {Steps: 200_000, Memory: 4 << 20}}[from:] {
		e := engine()
		rules.Steps, rules.Memory = limits.Steps, limits.Memory
		e.Run(s, Call{Host: host, Limits: rules}, reply.Discard)
		line = append(line, fmt.Sprintf("%d steps, %d bytes", limits.Steps-e.steps, limits.Memory-e.memory))
	}
	return strings.Join(line, "; ")
}
