package scripting_test

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/reply"
)

const errScriptsFull = "ERR the script cache is full: SCRIPT FLUSH empties it"

// TestUsedEngine applies the same entries on two nodes. On one of them, a read has run a script in the Lua engine
// before. Apply must still execute the same number of items, with the same replies and the same data.
func TestUsedEngine(t *testing.T) {
	limit := testsize.Of(2_000_000, 100_000_000)
	source := fmt.Sprintf("for i = 1, %d do end return math.random()", 3*limit/10) // three times the work of an entry
	for name, items := range map[string][][]byte{
		"a library that is there already": {machine.Item("FUNCTION", "LOAD", library("lib", "x")), machine.Item("INCR", "k")},
		"a library without a name":        {machine.Item("FUNCTION", "LOAD", "return 1"), machine.Item("INCR", "k")},
		"a library that does not compile": {machine.Item("FUNCTION", "LOAD", "#!lua name=bad\n)"), machine.Item("INCR", "k")},
		"the order of names in a table": {fsm.ForScript("default",
			machine.Item("EVAL", "for k in pairs(redis) do redis.call('rpush', 'x', k) end", "0"))},
		"the order of names in table math": {fsm.ForScript("default",
			machine.Item("EVAL", "for k in pairs(math) do redis.call('rpush', 'x', k) end", "0"))},
	} {
		t.Run(name, func(t *testing.T) {
			var applied [2]int
			var answers [2]reply.Recorder
			var digests [2]string
			for i := range 2 {
				l := machinetest.NewLog(t)
				l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
				l.LimitWork(limit)
				l.Apply(nil, machine.Item("FUNCTION", "LOAD", library("lib", "x")))
				if i == 0 {
					args := [][]byte{[]byte("eval_ro"), []byte(source), []byte("0")}
					spec, _ := l.Commands().Lookup(args)
					l.M.Read(0, 1, []fsm.Call{{Spec: spec, Args: args, Out: reply.Discard, User: "default"}})
				}
				l.Index++
				applied[i] = l.M.Apply(l.Index, 1, l.Stamp, 7, items, []any{&answers[i], &answers[i]})
				digests[i] = l.M.DebugDigest()
			}
			if applied[0] != applied[1] || answers[0].String() != answers[1].String() || digests[0] != digests[1] {
				t.Errorf("Apply applied %d and %d items; got replies %q and %q, digests %s", applied[0], applied[1], &answers[0], &answers[1], digests)
			}
		})
	}
}

// TestCopiesInScripts runs a script on two nodes. One has applied COPY, the other has read the copies from a
// snapshot. The memory that the script uses must count the same on both, although copies may share memory.
func TestCopiesInScripts(t *testing.T) {
	t.Parallel()
	a, b := machinetest.NewLog(t), machinetest.NewLog(t)
	a.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	a.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "lua-max-memory", Value: strconv.Itoa(1 << 20)}))
	a.Apply(nil, machine.Item("XGROUP", "CREATE", "s0", "g", "$", "MKSTREAM"),
		machine.Item("XGROUP", "CREATECONSUMER", "s0", "g", strings.Repeat("c", 200_000)))
	for _, to := range []string{"s1", "s2", "s3", "s4"} {
		a.Apply(nil, machine.Item("COPY", "s0", to))
	}
	write, release, err := a.M.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	var file bytes.Buffer
	if err := errors.Join(write(&file), b.M.Restore(&file)); err != nil {
		t.Fatal(err)
	}
	b.Index, b.Stamp = a.Index, a.Stamp
	const source = `local t = {}
for i = 0, 4 do t[i] = redis.call('xinfo', 'consumers', 's' .. i, 'g') end
for i = 1, 100 do local garbage = string.rep('a', 1e5) end
return redis.call('set', 'k', 'v')`
	var answers [2]reply.Recorder
	for i, l := range []*machinetest.Log{a, b} {
		l.Apply([]reply.Sink{&answers[i]}, fsm.ForScript("default", machine.Item("EVAL", source, "0")))
	}
	if answers[0].String() != answers[1].String() || a.M.DebugDigest() != b.M.DebugDigest() {
		t.Errorf("got replies %.200s and %.200s, or different data", &answers[0], &answers[1])
	}
}

// TestCompilingCounts runs scripts that take long to compile, because the time grows with the square of the number
// of constants. Compiling must count as work. It also limits the number of scripts that are kept, because a node
// compiles them all when it starts.
func TestCompilingCounts(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	constants := func(n int) string {
		var b strings.Builder
		for c := range n {
			fmt.Fprintf(&b, " a='%x'", c)
		}
		return b.String()
	}
	slow := constants(6000)
	quick := constants(2000) + strings.Repeat(" a='0'", 8000) // counts as much, but the compiler finds the first constant at once
	costly := []string{"local a = 0" + slow}
	for i := 1; i < 12; i++ {
		costly = append(costly, fmt.Sprintf("local a = %d%s", i, testsize.Of(quick, slow)))
	}
	for _, source := range costly {
		l.Apply(nil, fsm.ForScript("default", machine.Item("EVAL", source, "0")))
		if l.Work() < 4_000_000 {
			t.Fatalf("compiling counted %d units of work, want at least 4,000,000", l.Work())
		}
	}
	if _, n := scripting.Cache(l.State()).Counts(); n < 5 || n > 11 {
		t.Errorf("got %d scripts kept from EVAL, want 5 to 11", n)
	}
	full := false
	for _, source := range costly {
		size, refused := strings.CutPrefix(l.Ask("SCRIPT", "LOAD", source), "-"+errScriptsFull+". The scripts would take ")
		full = full || refused && strings.HasSuffix(size, " steps to compile, and the limit is 100000000\n")
	}
	if n, _ := scripting.Cache(l.State()).Counts(); n < 5 || !full {
		t.Errorf("got %d loaded scripts, want at least 5, and then an error: %v", n, full)
	}
}

// TestManyFunctions loads a library with 60,000 functions. That must be fast, because it happens at every load and
// call.
func TestManyFunctions(t *testing.T) {
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	from := time.Now()
	got := l.Ask("FUNCTION", "LOAD", `#!lua name=many
for i = 1, 60000 do redis.register_function('f' .. i, function() return i end) end`)
	if took := time.Since(from); redistest.TooSlow(took, 5*time.Second) || got != "\"many\"\n" {
		t.Errorf("got %s after %v, want \"many\" within 5s", got, took)
	}
}

// TestComputedFunctionNames loads a library that names a function after the last digits of a power. These digits
// differ from feature level 2 on. If the library was loaded before, a node that restores a snapshot must still
// find the old name.
func TestComputedFunctionNames(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(call.LevelBoundedWork))
	l.Ask("FUNCTION", "LOAD", `#!lua name=a
local name = ('f%.17g'):format(2^0.8):gsub('%.', '_')
redis.register_function(name, function() return 1 end)`)
	l.Apply(nil, fsm.SetLevel(call.LevelAllWork))
	l.Ask("FUNCTION", "LOAD", `#!lua name=b
local name = ('g%.17g'):format(2^0.8):gsub('%.', '_')
redis.register_function(name, function() return 1 end)`)
	want := l.Ask("FUNCTION", "LIST")
	other := machinetest.NewLog(t)
	if err := other.M.Restore(bytes.NewReader(l.Image())); err != nil {
		t.Fatal(err)
	}
	if got := other.Ask("FUNCTION", "LIST"); got != want || !strings.Contains(got, "f1_74") {
		t.Errorf("FUNCTION LIST after applying the log:\n%safter restoring the snapshot:\n%s", want, got)
	}
}
