package machine_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

func TestDefaultsRiseWithLevel(t *testing.T) {
	t.Parallel()
	expect := func(when string, l *machinetest.Log, work, steps, memory int64) {
		t.Helper()
		if p := l.Core().Settings(); p.CommandWork != work || p.LuaSteps != steps || p.LuaMemory != memory {
			t.Errorf("%s: got %d, %d and %d; want %d, %d and %d", when, p.CommandWork, p.LuaSteps, p.LuaMemory, work, steps, memory)
		}
		if got := l.State().EntryWork(); got != 1e7 {
			t.Errorf("%s: the limit of an entry is %d", when, got)
		}
	}
	load := func(file []byte) *machinetest.Log {
		l, _, err := machinetest.LoadFile(t, fsm.LoadOptions{}, file)
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(call.LevelPipelines),
		fsm.SetParameters(fsm.Setting{Name: "max-command-work", Value: "100000000"}, fsm.Setting{Name: "lua-max-steps", Value: "7000"}))
	expect("below the level", l, 1e8, 7000, 1<<28)
	expect("from an old backup", load(l.Image()), 5e8, 7000, 1<<30)
	l.Apply(nil, fsm.SetLevel(call.LevelSizes))
	expect("at the level", l, 5e8, 7000, 1<<30)

	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "max-command-work", Value: "100000000"}), fsm.SetLevel(call.LevelSizes))
	expect("from a new backup", load(l.Image()), 1e8, 7000, 1<<30)
	if err := l.M.Restore(bytes.NewReader(l.Image())); err != nil {
		t.Fatal(err)
	}
	expect("from a snapshot", l, 1e8, 7000, 1<<30)
}

func TestWorkErrorNamesLimitAndSize(t *testing.T) {
	t.Parallel()
	for level, figures := range map[uint64]string{call.LevelPipelines: "", call.LevelSizes: ": at least 8042 units, and the limit is 1000"} {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(level))
		l.LimitWork(1000)
		if got, want := l.Ask("SETRANGE", "k", "63999", "x"), "-"+machinetest.ErrTooMuchWork+figures+"\n"; got != want {
			t.Errorf("level %d: got %q, want %q", level, got, want)
		}
	}
}

// Compiling counts too, so a script begins with less than its limit.
func TestStepsErrorNamesWholeLimit(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(call.LevelSizes))
	l.LimitWork(100_000)
	const want = "at least 100001 steps, and the limit is 100000 "
	if got := l.Ask("EVAL", "redis.call('SET', 'k', 'v') while true do end", "0"); !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
