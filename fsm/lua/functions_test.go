package lua

import (
	"runtime"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/reply"
)

// load parses and loads a library, or returns the error.
func load(e *Engine, source string) (*Library, string) {
	h, err := ParseHeader([]byte(source))
	if err != nil {
		return nil, err.Error()
	}
	l, err := e.Load(h, nil)
	if err != nil {
		return nil, err.Error()
	}
	return l, ""
}

// TestFunctionsForget calls functions that change variables of their library. Each call must start with the values
// that the library had after it was loaded, on any engine.
func TestFunctionsForget(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	l, problem := load(e, `#!lua name=lib
		local n, seen = 0, {}
		redis.register_function('count', function(keys) n = n + 1; seen[#seen + 1] = keys[1]; return {n, #seen} end)
		redis.register_function('depth', function() return {cjson.encode_max_depth(7), (pcall(cjson.encode, {}))} end)`)
	if problem != "" {
		t.Fatal(problem)
	}
	for _, e := range []*Engine{e, e, NewEngine(), e} {
		for name, want := range map[string]string{"count": "*2\n  :1\n  :1\n", "depth": "*2\n  :7\n  :1\n"} {
			var out reply.Recorder
			e.CallFunction(l, name, Call{Keys: [][]byte{[]byte("k")}, Host: &fakeHost{}, Limits: ample()}, &out)
			if got := out.String(); got != want {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
		}
		if got := eval(t, e, &fakeHost{}, ample(), `return cjson.encode_max_depth()`); got != ":1000" {
			t.Errorf("a script after the call: got encode_max_depth %s, want :1000", got)
		}
	}
}

// TestFunctionsLimits loads libraries that exceed a limit or do something forbidden, and checks the errors.
func TestFunctionsLimits(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	for source, want := range map[string]string{
		"#!lua name=x\nwhile true do end":                               "Error registering functions: ERR FUNCTION LOAD timeout",
		"#!lua name=x\nlocal s = 'x' while true do s = s .. s end":      "Error registering functions: ERR " + errTooLarge,
		"#!lua name=x\nlocal s = ('x'):rep(1e9)":                        "Error registering functions: ERR " + errTooLarge,
		"#!lua name=x\nlocal function f() return f() + 1 end f()":       "Error registering functions: ERR user_function:2: stack overflow",
		"#!lua name=x\nlocal r = redis.register_function r('a', r) x=1": "Error registering functions: ERR user_function:2: Attempt to modify a readonly table",
	} {
		if _, got := load(e, source); got != want {
			t.Errorf("%s\n got %s\nwant %s", source, got, want)
		}
	}
	l, problem := load(e, "#!lua name=x\nredis.register_function('a', redis.register_function)")
	if problem != "" {
		t.Fatal(problem)
	}
	var out reply.Recorder
	e.CallFunction(l, "a", Call{Host: &fakeHost{}, Limits: ample()}, &out)
	if got := out.String(); got != "-ERR "+errRegisterOutside+"\n" {
		t.Errorf("got %s, want %s", got, errRegisterOutside)
	}
}

// TestHeaderVerticalTab parses a first line that contains a vertical tab and a form feed as white space.
// command.SplitLine would split it differently, but existing snapshots may contain such a library.
func TestHeaderVerticalTab(t *testing.T) {
	t.Parallel()
	if h, err := ParseHeader([]byte("#!lua\vname=lib\f\nreturn 1")); err != nil || h.Name != "lib" {
		t.Errorf("got name %q, error %v, want lib", h.Name, err)
	}
}

// FuzzHeader parses arbitrary text as a library. A library with the parsed name and body must give the same when
// parsed.
func FuzzHeader(f *testing.F) {
	f.Add("#!lua name=lib\nreturn 1")
	f.Add("#!lua 'name=it\\'s' \"\\x6eame=\\n\"\n")
	f.Add("#!\"lua\" name=\"x\n")
	f.Fuzz(func(t *testing.T, source string) {
		h, err := ParseHeader([]byte(source))
		if err != nil {
			return
		}
		again, err := ParseHeader([]byte("#!lua name=" + h.Name + h.body))
		if err != nil || again.Name != h.Name || again.body != h.body {
			t.Fatalf("%q: got name %q, and after parsing it again %q or another body; error %v", source, h.Name, again.Name, err)
		}
	})
}

func BenchmarkFunction(b *testing.B) {
	e := NewEngine()
	l, problem := load(e, "#!lua name=lib\nlocal function g(x) return x end redis.register_function('f', function(keys) return g(keys[1]) end)")
	if problem != "" {
		b.Fatal(problem)
	}
	key := [][]byte{[]byte("x")}
	b.ReportAllocs()
	for b.Loop() {
		e.CallFunction(l, "f", Call{Keys: key, Host: &fakeHost{}, Limits: ample()}, reply.Discard)
	}
}

// TestManyFunctions loads a library with 60,000 functions. That must be fast, because each Engine runs a library
// before it calls one of its functions. Comparing all pairs of names would take half a minute.
func TestManyFunctions(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	from := cpuTime(t)
	l, problem := load(NewEngine(), "#!lua name=many\nlocal function f() end for i = 1, 60000 do redis.register_function('f' .. i, f) end")
	if problem != "" || len(l.Functions) != 60_000 {
		t.Fatal(problem)
	}
	if took := cpuTime(t) - from; took > 2*time.Second {
		t.Errorf("loading 60,000 functions takes %v, want at most 2s", took)
	}
}
