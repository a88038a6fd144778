package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestScriptsKeepTheirRules loads sources that only the rules before call.LevelSizes accept, and then some that only the later ones
// accept. A restored machine must have all of them, and count the same work as one that has run them before.
func TestScriptsKeepTheirRules(t *testing.T) {
	t.Parallel()
	deep := "return " + strings.Repeat("(", 2000) + "1" + strings.Repeat(")", 2000)
	long := "return 1" + strings.Repeat(" ", 1<<20)
	l := newLog(t)
	load := func(name, body string, accepted bool) {
		t.Helper()
		library := fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() %s end)", name, body)
		for _, got := range []string{l.ask("SCRIPT", "LOAD", body), l.ask("FUNCTION", "LOAD", library)} {
			if strings.HasPrefix(got, "-") == accepted {
				t.Errorf("level %d, %s: got %s", l.m.state.Level, name, got)
			}
		}
	}
	l.apply(nil, SetLevel(call.LevelPipelines))
	load("deep", deep, true)
	load("long", long, false)
	l.apply(nil, SetLevel(call.LevelSizes))
	load("other", deep+";", false)
	load("long", long, true)
	run := func() (work [4]int64) {
		for i, c := range [][2]string{{"FCALL", "deep"}, {"FCALL", "long"},
			{"EVALSHA", string(ScriptDigest([]byte(deep)))}, {"EVALSHA", string(ScriptDigest([]byte(long)))}} {
			var out reply.Recorder
			l.apply([]reply.Sink{&out}, ForScript("default", item(c[0], c[1], "0")))
			work[i] = l.m.worked
			if out.String() != ":1\n" {
				t.Errorf("%s: got %s", c, out.String())
			}
		}
		return work
	}
	cold, warm := run(), run()
	l.restart()
	if restored := run(); warm != cold || restored != cold {
		t.Errorf("the work is %d at first, then %d, and %d after a restart", cold, warm, restored)
	}
}

// TestWorkOfLibraries checks that from call.LevelSizes on, loading a library counts the same however many there are, and that the steps
// of a library do not end a pipeline of its functions.
func TestWorkOfLibraries(t *testing.T) {
	t.Parallel()
	for _, sizes := range []bool{false, true} {
		l := newLog(t)
		l.apply(nil, SetLevel(call.LevelPipelines))
		if sizes {
			l.apply(nil, SetLevel(call.LevelSizes))
		}
		var work [3]int64
		for i := range work {
			const library = "#!lua name=l%d\nfor i = 1, %d do end redis.register_function('f%[1]d', function() return 1 end)"
			l.apply(nil, item("FUNCTION", "LOAD", fmt.Sprintf(library, i, pipelineWork)))
			work[i] = l.m.worked
		}
		var first, second reply.Recorder
		fcall := ForScript("default", item("FCALL", "f0", "0"))
		l.apply([]reply.Sink{&first, &second}, logitem.AppendFollowed(nil, fcall, 1), fcall)
		if (work[0] == work[2]) != sizes || (second.String() == ":1\n") != sizes {
			t.Errorf("level %d: loading counts %d, and the second call gets %q", l.m.state.Level, work, second.String())
		}
	}
}

// TestScriptCacheNamesItsLimit fills the cache with a script that only has a size.
func TestScriptCacheNamesItsLimit(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.apply(nil, SetLevel(call.LevelSizes))
	l.m.state.scripts.AddLoaded(&lua.Script{Source: string(make([]byte, 64<<20)), Large: true}, true)
	got := l.ask("SCRIPT", "LOAD", "return 1")
	l.ask("SCRIPT", "FLUSH")
	if want := "-" + errScriptsFull + ". The scripts would take 67108872 bytes, and the limit is 67108864\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestLargeScripts runs scripts that take Redis a second or two, within the default limits. Only the nightly run has the full sizes.
func TestLargeScripts(t *testing.T) {
	n := testsize.Of(1000, 1_000_000)
	l := newLog(t)
	l.apply(nil, SetLevel(call.LevelSizes))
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
		l.apply([]reply.Sink{&out}, ForScript("default", item("EVAL", fmt.Sprintf("local n = %d %s", n, source), "0")))
		if out.String() != ":1\n" {
			t.Errorf("%s: got %.200s", source, out.String())
		}
	}
}
