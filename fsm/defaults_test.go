package fsm

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
)

func TestDefaultsRiseWithLevel(t *testing.T) {
	t.Parallel()
	expect := func(when string, l *testLog, work, steps, memory int64) {
		t.Helper()
		if p := l.m.parameters.Load(); p.commandWork != work || p.luaSteps != steps || p.luaMemory != memory {
			t.Errorf("%s: got %d, %d and %d; want %d, %d and %d", when, p.commandWork, p.luaSteps, p.luaMemory, work, steps, memory)
		}
		if got := l.m.state.entryWork(); got != 1e7 {
			t.Errorf("%s: the limit of an entry is %d", when, got)
		}
	}
	load := func(file []byte) *testLog {
		l, _, err := loadFile(t, LoadOptions{}, file)
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	l := newLog(t)
	l.apply(nil, SetLevel(call.LevelPipelines), SetParameters(Setting{paramWork, "100000000"}, Setting{paramLuaSteps, "7000"}))
	expect("below the level", l, 1e8, 7000, 1<<28)
	expect("from an old backup", load(l.image()), 5e8, 7000, 1<<30)
	l.apply(nil, SetLevel(call.LevelSizes))
	expect("at the level", l, 5e8, 7000, 1<<30)

	l.apply(nil, SetParameters(Setting{paramWork, "100000000"}), SetLevel(call.LevelSizes))
	expect("from a new backup", load(l.image()), 1e8, 7000, 1<<30)
	if err := l.m.Restore(bytes.NewReader(l.image())); err != nil {
		t.Fatal(err)
	}
	expect("from a snapshot", l, 1e8, 7000, 1<<30)
}

func TestWorkErrorNamesLimitAndSize(t *testing.T) {
	t.Parallel()
	for level, figures := range map[uint64]string{call.LevelPipelines: "", call.LevelSizes: ": at least 8042 units, and the limit is 1000"} {
		l := newLog(t)
		l.apply(nil, SetLevel(level))
		l.limitWork(1000)
		if got, want := l.ask("SETRANGE", "k", "63999", "x"), "-"+errTooMuchWork+figures+"\n"; got != want {
			t.Errorf("level %d: got %q, want %q", level, got, want)
		}
	}
}

// Compiling counts too, so a script begins with less than its limit.
func TestStepsErrorNamesWholeLimit(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.apply(nil, SetLevel(call.LevelSizes))
	l.limitWork(100_000)
	const want = "at least 100001 steps, and the limit is 100000 "
	if got := l.ask("EVAL", "redis.call('SET', 'k', 'v') while true do end", "0"); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

var workFigures = regexp.MustCompile(`: at least \d+ units, and the limit is \d+`)

// withoutFigures removes the figures that follow errTooMuchWork.
func withoutFigures(text string) string { return workFigures.ReplaceAllString(text, "") }

// isTooMuchWork reports whether an error, or a recorded reply, is errTooMuchWork.
func isTooMuchWork(text string) bool {
	text = withoutFigures(text)
	return text == errTooMuchWork || text == "-"+errTooMuchWork+"\n"
}
