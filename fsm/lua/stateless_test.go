package lua

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/reply"
)

func stateless() Limits {
	l := levelEight()
	l.Stateless = true
	return l
}

// storeHost answers GET with a string, LRANGE with a list, FAIL with an error and anything else with OK.
type storeHost struct {
	fakeHost
	called []string
}

func (h *storeHost) Call(args [][]byte, out CommandReply) bool {
	h.called = append(h.called, string(args[0]))
	switch string(args[0]) {
	case "GET":
		out.Text("value")
	case "LRANGE":
		out.Array(2)
		out.Text("a")
		out.Text("b")
	case "FAIL":
		out.Error("ERR failed")
	default:
		out.Status("OK")
	}
	return true
}

func (h *storeHost) IsCacheable(args [][]byte) bool {
	return slices.Contains([]string{"GET", "LRANGE"}, string(args[0]))
}

// A variableCase is a library with the function f, and optionally g. f is called with the argument 7.
type variableCase struct{ locals, f, g string }

// call calls f, and returns the reply, the commands, the log and the steps.
func (c variableCase) call(e *Engine, l *Library, limits Limits) (answer string, effects string, steps int64) {
	var out reply.Recorder
	host := &storeHost{}
	e.CallFunction(l, "f", Call{Args: [][]byte{[]byte("7")}, Host: host, Limits: limits, Seed: 1}, &out)
	return out.String(), fmt.Sprint(host.called, host.logged), e.StepsUsed()
}

func (c variableCase) load(t testing.TB) *Library {
	t.Helper()
	e := NewEngine()
	e.SetLoadLimits(stateless())
	l, problem := load(e, fmt.Sprintf("#!lua name=lib\n%s\nredis.register_function('f', function(keys, args) %s end)\n"+
		"redis.register_function('g', function(keys, args) %s end)", c.locals, c.f, c.g))
	if problem != "" {
		t.Fatal(problem)
	}
	return l
}

// callEverywhere calls f on a new Engine, which stands for a node that has just restored a snapshot, and twice on the given one. All calls
// must have the same result and steps.
func (c variableCase) callEverywhere(t *testing.T, used *Engine, l *Library) (answer, effects string) {
	t.Helper()
	answer, effects, steps := c.call(NewEngine(), l, stateless())
	for range 2 {
		if a, e, s := c.call(used, l, stateless()); a != answer || e != effects || s != steps {
			t.Errorf("a used Engine gives %q, %s and %d steps; a new one %q, %s and %d", a, e, s, answer, effects, steps)
		}
	}
	return answer, effects
}

// TestStateFails: a function whose variables would matter to a later call fails, with an error that names the variable.
func TestStateFails(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	for name, c := range map[string]variableCase{
		"counter":            {locals: "local v = 0", f: "v = v + 1 return v"},
		"counter from nil":   {locals: "local v", f: "v = (v or 0) + 1 return v"},
		"hidden counter":     {locals: "local v", f: "v = (v or 0) + 1 return v % 100 == 0"},
		"counter in a field": {locals: "local v = {inner = {n = 0}}", f: "v.inner.n = v.inner.n + 1"},
		"counters by key":    {locals: "local v = {}", f: "v[args[1]] = (v[args[1]] or 0) + 1"},
		"counter in a closure": {locals: "local function new() local v = 0 return function() v = v + 1 end end local count = new()",
			f: "pcall(count)"},
		"counter in a coroutine": {locals: "local v = 0", f: "coroutine.wrap(function() v = v + 1 end)()"},
		"lazy counter":           {locals: "local v", f: "if not v then local n = 0 v = function() n = n + 1 end end v()"},
		"maximum":                {locals: "local v = 0", f: "if tonumber(args[1]) > v then v = tonumber(args[1]) end return v"},
		"distinct values":        {locals: "local m, v = {}, 0", f: "if not m[args[1]] then m[args[1]] = 1 v = v + 1 end return v"},
		"growing text":           {locals: "local v = ''", f: "v = v .. args[1]"},
		"log":                    {locals: "local v = {}", f: "table.insert(v, args[1])"},
		"queue":                  {locals: "local v = {1, 2, 3}", f: "return table.remove(v)"},
		"toggle":                 {locals: "local v = false", f: "v = not v"},
		"previous argument":      {locals: "local v", f: "local old = v v = args return old and old[1]"},
		"duplicates":             {locals: "local v = {}", f: "if v[args[1]] then return 0 end v[args[1]] = true return 1"},
		"error the second time":  {locals: "local v", f: "assert(not v) v = true"},
		"write the first time":   {locals: "local v", f: "if not v then v = true redis.call('SET', 'k', 1) end"},
		"skipped write":          {locals: "local v", f: "v = v or redis.call('INCR', 'k') redis.call('GET', 'k')"},
		"write the second time":  {locals: "local v", f: "if v then pcall(redis.call, 'SET', 'k', 1) end v = true"},
		"other write":            {locals: "local v", f: "redis.call('SET', 'k', v or 1) v = 2"},
		"setter":                 {locals: "local v", f: "v = args[1]", g: "return v"},
		"setter of a key":        {locals: "local v = {}", f: "v[args[1]] = 1", g: "local r = {} for k in pairs(v) do r[#r+1] = k end return r"},
		"setter of a field":      {locals: "local v = {limit = 1}", f: "v.limit = args[1]", g: "return {limit = v.limit}"},
		"with a setting":         {locals: "local v = {}", f: "v.x = cjson.encode(1/3) cjson.encode_number_precision(3) return v.x"},
		"with an iterator":       {locals: "local v, words = 0, ('a'):gmatch('.')", f: "v = v + 1 return type(words)"},
	} {
		t.Run(name, func(t *testing.T) {
			l := c.load(t)
			got, _ := c.callEverywhere(t, e, l)
			if !strings.HasPrefix(got, "-ERR Function stopped") || !strings.Contains(got, "variable 'v'") {
				t.Errorf("got %s", got)
			}
			if got, _, _ := c.call(e, l, levelEight()); strings.HasPrefix(got, "-") {
				t.Errorf("without Stateless: got %s", got)
			}
		})
	}
	c := variableCase{locals: "local words = ('a b'):gmatch('%a')", f: "return words()"}
	if got, _ := c.callEverywhere(t, e, c.load(t)); got != "-ERR "+errKeepsIterator+"\n" {
		t.Errorf("an iterator: got %s", got)
	}
}

// TestSetupOfJSONFails: a script or function fails if it changes settings of cjson for others.
func TestSetupOfJSONFails(t *testing.T) {
	t.Parallel()
	const setup, want = "cjson.encode_number_precision(3) return 1", "-ERR " + errOnlySettings + "\n"
	e := NewEngine()
	for _, c := range []variableCase{
		{f: setup, g: "return cjson.encode(1/3)"},
		{locals: "local done", f: "done = true " + setup},
	} {
		if got, _ := c.callEverywhere(t, e, c.load(t)); got != want {
			t.Errorf("%s: got %s", c.f, got)
		}
	}
	script, err := CompileFor([]byte(setup), stateless(), func(int64) {})
	if err != nil {
		t.Fatal(err)
	}
	for limits, want := range map[Limits]string{stateless(): want, levelEight(): ":1\n"} {
		var out reply.Recorder
		e.Run(script, Call{Host: &storeHost{}, Limits: limits}, &out)
		if out.String() != want {
			t.Errorf("a script: got %s, want %s", out.String(), want)
		}
	}
}

// TestScratchAndCachesWork: these functions have the same reply, commands and log with the checks as without.
func TestScratchAndCachesWork(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	for name, c := range map[string]variableCase{
		"constants": {locals: "local v = {a = 1}", f: "local t = {} t.b = v.a return t.b"},
		"arguments": {locals: "local K, A local function first() return A[1] end", f: "K, A = keys, args return first()",
			g: "K, A = keys, args return first()"},
		"context": {locals: "local ctx = {version = 1}", f: "ctx.args = args return ctx.args[1]", g: "return ctx.version"},
		"module": {locals: "local A local M = {version = 1, first = function() return A[1] end}", f: "A = args return M.first()",
			g: "return M.version"},
		"counter that is reset": {locals: "local n = 0", f: "n = 0 for i = 1, 3 do n = n + 1 end return n"},
		"balanced counter":      {locals: "local depth = 0", f: "depth = depth + 1 local d = depth depth = depth - 1 return d"},
		"buffer": {locals: "local b, n = {}, 0", f: "for i = 1, n do b[i] = nil end n = 0 " +
			"for i = 1, 3 do n = n + 1 b[n] = i end return b"},
		"stack":        {locals: "local s = {}", f: "table.insert(s, 1) return table.remove(s)"},
		"lazy library": {locals: "local call, json", f: "call = call or redis.call json = json or cjson return json.encode(call('SET', 'k', 1))"},
		"lazy table": {locals: "local t, ready = {}, false", f: "if not ready then ready = true for i = 1, 99 do t[i] = {i, t} end end " +
			"return t[7][1]"},
		"lazy number": {locals: "local n = -1", f: "if n == -1 then n = math.sqrt(49) end return n"},
		"lazy class": {locals: "local C", f: "if not C then C = {} C.__index = C function C:get() return self.x end end " +
			"return setmetatable({x = 1}, C):get()"},
		"memo": {locals: "local m = {}", f: "m[args[1]] = m[args[1]] or redis.sha1hex(args[1]) return m[args[1]]",
			g: "local t = m or {} t.x = 1"},
		"cached read":   {locals: "local v", f: "v = v or redis.call('GET', 'a') redis.call('SET', 'b', v) return redis.call('GET', 'b')"},
		"changed reply": {locals: "local t = {}", f: "t.list = redis.call('LRANGE', 'l') return table.remove(t.list)"},
		"caught error":  {locals: "local t = {}", f: "t.ok, t.why = pcall(redis.call, 'FAIL') return t.why"},
		"own error":     {locals: "local n = 0", f: "n = n + 1 error('mine')"},
		"settings": {locals: "local t = {}", f: "t.x = {math.random(1e6), tostring({}), 0/0} " +
			"redis.log(redis.LOG_NOTICE, 'once') return t.x"},
		"lazy settings": {locals: "local ready", f: "if not ready then ready = true cjson.encode_number_precision(3) end " +
			"return cjson.encode(1/3)"},
		"unused settings": {locals: "local M = {json = function(v) return cjson.encode(v) end}",
			f: "cjson.encode_number_precision(3) if args[2] then return M.json(1) end return 0"},
		"settings of a prelude": {f: "cjson.encode_sparse_array(true) return redis.call('GET', 'k')"},
		"restored settings":     {f: "cjson.encode_max_depth(5) cjson.encode_keep_buffer(false) return cjson.encode_max_depth(1000)"},
		"unused iterator":       {locals: "local words = ('a'):gmatch('.')", f: "return type(words)"},
	} {
		t.Run(name, func(t *testing.T) {
			l := c.load(t)
			want, wantEffects, _ := c.call(e, l, levelEight())
			if strings.HasPrefix(want, "-") != (name == "own error") {
				t.Fatalf("without Stateless: got %s", want)
			}
			if got, effects := c.callEverywhere(t, e, l); got != want || effects != wantEffects {
				t.Errorf("got %s%s\nwant %s%s", got, effects, want, wantEffects)
			}
		})
	}
}

// TestChecksAreBounded: the checks count their steps, and keep the recording within a part of the memory limit.
func TestChecksAreBounded(t *testing.T) {
	t.Parallel()
	small := stateless()
	small.Steps = 1_000_000
	small.Memory = 1 << 20
	for c, want := range map[variableCase]string{
		{locals: "local v", f: "while v do end v = true"}:                                                errTooLong,
		{locals: "local v = {}", f: "local s = ('x'):rep(1e5) for i = 1, 1000 do v[i] = s end"}:          errTooLong,
		{locals: "local v", f: "v = v or 1 for i = 1, 5000 do redis.call('GET', 'k') end return 'done'"}: errUnchecked,
		{locals: "local v", f: "v = 1 for i = 1, 5000 do redis.call('GET', 'k') end return 'done'"}:      "done",
	} {
		if got, _, _ := c.call(NewEngine(), c.load(t), small); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", c.f, got, want)
		}
	}
}

func BenchmarkVariables(b *testing.B) {
	for name, c := range map[string]variableCase{
		"none":    {f: "return redis.call('GET', args[1])"},
		"scratch": {locals: "local A", f: "A = args return redis.call('GET', A[1])"},
		"cache":   {locals: "local call", f: "call = call or redis.call return call('GET', args[1])"},
	} {
		for _, limits := range []Limits{levelEight(), stateless()} {
			b.Run(fmt.Sprintf("%s/checked=%t", name, limits.Stateless), func(b *testing.B) {
				e, l := NewEngine(), c.load(b)
				call := Call{Args: [][]byte{[]byte("k")}, Host: &fakeHost{}, Limits: limits, ReuseArgs: true}
				b.ReportAllocs()
				for b.Loop() {
					e.CallFunction(l, "f", call, reply.Discard)
				}
			})
		}
	}
}
