package scripting_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/reply"
)

// pipelineWork is the work after which no further item of a pipeline begins.
const pipelineWork = 1 << 18

// TestScriptsKeepTheirRules loads sources that only the rules before call.LevelSizes accept, and then some that only the later ones
// accept. A restored machine must have all of them, and count the same work as one that has run them before.
func TestScriptsKeepTheirRules(t *testing.T) {
	t.Parallel()
	deep := "return " + strings.Repeat("(", 2000) + "1" + strings.Repeat(")", 2000)
	long := "return 1" + strings.Repeat(" ", 1<<20)
	l := machinetest.NewLog(t)
	load := func(name, body string, accepted bool) {
		t.Helper()
		library := fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() %s end)", name, body)
		for _, got := range []string{l.Ask("SCRIPT", "LOAD", body), l.Ask("FUNCTION", "LOAD", library)} {
			if strings.HasPrefix(got, "-") == accepted {
				t.Errorf("level %d, %s: got %s", l.State().Level, name, got)
			}
		}
	}
	l.Apply(nil, fsm.SetLevel(call.LevelPipelines))
	load("deep", deep, true)
	load("long", long, false)
	l.Apply(nil, fsm.SetLevel(call.LevelSizes))
	load("other", deep+";", false)
	load("long", long, true)
	run := func() (work [4]int64) {
		for i, c := range [][2]string{{"FCALL", "deep"}, {"FCALL", "long"},
			{"EVALSHA", string(fsm.ScriptDigest([]byte(deep)))}, {"EVALSHA", string(fsm.ScriptDigest([]byte(long)))}} {
			var out reply.Recorder
			l.Apply([]reply.Sink{&out}, fsm.ForScript("default", machine.Item(c[0], c[1], "0")))
			work[i] = l.Work()
			if out.String() != ":1\n" {
				t.Errorf("%s: got %s", c, out.String())
			}
		}
		return work
	}
	cold, warm := run(), run()
	l.Restart()
	if restored := run(); warm != cold || restored != cold {
		t.Errorf("the work is %d at first, then %d, and %d after a restart", cold, warm, restored)
	}
}

// TestWorkOfLibraries checks that from call.LevelSizes on, loading a library counts the same however many there are, and that the steps
// of a library do not end a pipeline of its functions.
func TestWorkOfLibraries(t *testing.T) {
	t.Parallel()
	for _, sizes := range []bool{false, true} {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(call.LevelPipelines))
		if sizes {
			l.Apply(nil, fsm.SetLevel(call.LevelSizes))
		}
		var work [3]int64
		for i := range work {
			const library = "#!lua name=l%d\nfor i = 1, %d do end redis.register_function('f%[1]d', function() return 1 end)"
			l.Apply(nil, machine.Item("FUNCTION", "LOAD", fmt.Sprintf(library, i, pipelineWork)))
			work[i] = l.Work()
		}
		var first, second reply.Recorder
		fcall := fsm.ForScript("default", machine.Item("FCALL", "f0", "0"))
		l.Apply([]reply.Sink{&first, &second}, logitem.AppendFollowed(nil, fcall, 1), fcall)
		if (work[0] == work[2]) != sizes || (second.String() == ":1\n") != sizes {
			t.Errorf("level %d: loading counts %d, and the second call gets %q", l.State().Level, work, second.String())
		}
	}
}

// TestScriptCacheNamesItsLimit fills the cache with a script that only has a size.
func TestScriptCacheNamesItsLimit(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(call.LevelSizes))
	scripting.Cache(l.State()).AddLoaded(&lua.Script{Source: string(make([]byte, 64<<20)), Large: true}, true)
	got := l.Ask("SCRIPT", "LOAD", "return 1")
	l.Ask("SCRIPT", "FLUSH")
	if want := "-" + errScriptsFull + ". The scripts would take 67108872 bytes, and the limit is 67108864\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestLargeScripts runs scripts that take Redis a second or two, within the default limits. Only the nightly run has the full sizes.
func TestLargeScripts(t *testing.T) {
	n := testsize.Of(1000, 1_000_000)
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(call.LevelSizes))
	for _, source := range []string{
		`local s = '[' .. ('{"a":123},'):rep(3 * n) .. '1]' return cjson.encode(cjson.decode(s)) == s`,
		`local s = '[' .. ('1,'):rep(5 * n) .. '1]' return cjson.encode(cmsgpack.unpack(cmsgpack.pack(cjson.decode(s)))) == s`,
		`local t = {} for i = 1, 2 * n do t[i] = {id = i, v = 1} end return #t == 2 * n`,
		`redis.call('SET', 'k', ('x'):rep(100 * n)) return #(redis.call('GETDEL', 'k') .. 'x') == 100 * n + 1`,
		`local t = {} for i = 1, n / 4 do t[i] = i end return loadstring('return {' .. table.concat(t, ',') .. '}')()[n / 4] == n / 4`,
		`local t = {} for i = 1, 0.27 * n do t[i] = i end local f, err = loadstring('return {' .. table.concat(t, ',') .. '}')
			return #t < 262143 or err:find('more than 262143 constants') ~= nil`,
	} {
		var out reply.Recorder
		l.Apply([]reply.Sink{&out}, fsm.ForScript("default", machine.Item("EVAL", fmt.Sprintf("local n = %d %s", n, source), "0")))
		if out.String() != ":1\n" {
			t.Errorf("%s: got %.200s", source, out.String())
		}
	}
}

// A script from before LevelSizes has a lower limit for the size of the cache. Loading it must not evict the scripts before it.
func TestRestoreEvictsNoScript(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLogAt(t, fsm.LevelSizes-1)
	large := "return 2 --" + strings.Repeat("x", 4<<20)
	l.Expect("OK", fsm.KeepScript([]byte("return 1")), fsm.SetLevel(fsm.NewestLevel),
		fsm.SetParameters(fsm.Setting{Name: fsm.ParamRedisVersion, Value: "8.6"}))
	l.Expect(":2", fsm.ForScript("default", machine.Item("EVAL", large, "0")))
	l.Expect(":1", fsm.ForScript("default", machine.Item("EVAL", "return 1", "0")))
	l.Restart()
	l.Expect(":2", fsm.ForScript("default", machine.Item("EVALSHA", lua.Digest([]byte(large)), "0")))
}
