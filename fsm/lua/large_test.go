package lua

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/reply"
)

// levelEight returns ample limits with the rules of feature level 8.
func levelEight() Limits {
	l := levelSeven()
	l.Large = true
	return l
}

// runFor compiles and runs a script by the same rules, and returns what observe does, or the error of the compiler.
func runFor(e *Engine, limits Limits, source string) string {
	s, err := CompileFor([]byte(source), limits, func(int64) {})
	if err != nil {
		return err.Error()
	}
	return observe(e, limits, func(c Call, out reply.Sink) { e.Run(s, c, out) })
}

// numbered repeats a text with the numbers from 1 to n in place of @.
func numbered(text string, n int) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(strings.ReplaceAll(text, "@", strconv.Itoa(i+1)))
	}
	return b.String()
}

// TestLarge runs scripts for which Limits.Large makes a difference, with and without it. An empty result is not tried.
func TestLarge(t *testing.T) {
	t.Parallel()
	const garbage = "for i = 1, 7 do local s = string.rep('x', 1e6) end "
	parentheses := func(n int) string { return "return " + repeat("(", n) + "1" + repeat(")", n) }
	e := NewEngine()
	for _, c := range []struct{ source, before, after string }{
		{garbage + "return tostring(#string.rep('x', 2e6) == 2e6)", "false", "true"},
		{garbage + "return tostring(#redis.call('list', 1e5) == 1e5)", "false", "true"},
		{"local t = {} t[4e5] = nil " + garbage + garbage + "return 'fits'", errTooLarge, "fits"},
		{"setmetatable({}, {__newindex = math}).x = 5 return math.x", ":5", errReadOnly},
		{"return type(math.x)", `"nil"`, `"nil"`}, // after the one above
		{"local t = {} for i = 1, 15000 do t[i] = {id = i, v = 1} end return #t", errTooLarge, ":15000"},
		{"local t = {} t[4e6] = 1 return #t .. next(t) .. next(cmsgpack.unpack(cmsgpack.pack(t)))", errTooLarge, `"040000004000000"`},
		{"local t = {} for i = 9000, 1, -1 do t[i] = 'x' end return #table.concat(t)", ":9000\n", ":9000\n"},
		{"local t = {[2000] = 1, [3001] = 1} for i = 1, 3000 do t[i] = 1 end return #t", ":3001\n", ":3001\n"},
		{"return #{[2001] = 1, unpack(redis.call('list', 2000))}", ":2001\n", ":2001\n"},
		{"local t, n = {x = 1}, 0 for i = 3000, 1, -3 do t[i] = 1 t[20 * i + 1] = 1 end " +
			"for k in pairs(t) do t[k] = nil n = n + 1 + 0 * #t end return n", ":2001\n", ":2001\n"},
		{`local s = '[' .. ('{"a":123},'):rep(3e4) .. '1]' return #cjson.encode(cjson.decode(s))`, errTooLarge, ":300003"},
		{`cjson.decode('{' .. ('"":1,'):rep(3e5))`, errTooLarge, errTooLarge},
		{"local t = {} for i = 1, 20 do t[i] = setmetatable({('x'):rep(1e6)}, getmetatable(_G)) end return #t", ":20\n", errTooLarge},
		{"local t = {} t[1] = t t[2] = t return t", "", errTooLarge},
		{"local s = ('x'):rep(1e10)", errTooLarge + " script", errTooLarge + ": it needs at least 100000"},
		{"local s = ('x'):rep(1e18)", errTooLarge, "and the limit is 8388608"},
		{"table.insert({}, -8e9, 1)", errTooLong + " script", "steps, and the limit is 100000000"},
		{"return (('xyz'):rep(349525) .. 'ab'):rep(3):find('bxyz', 3, true)", ":1048577\n", ":1048577\n"}, // in two pieces
		{"local co = coroutine.wrap(function() local a, b = coroutine.yield() return a .. type(b) end) co() return co(1)", "nil pointer", "1nil"},
		{parentheses(maxSyntaxDepth), ":1\n", ":1\n"},
		{parentheses(maxSyntaxDepth + 1), ":1\n", "too many syntax levels: more than 1000"},
		{"return #'" + ident(maxSource) + "'", "longer than 1048576 bytes", ":1048576"},
		{ident(maxLargeSource + 1), "longer than 1048576 bytes", "longer than 16777216 bytes: it has 16777217"},
		{"local t = {" + repeat("1,", 26_000) + "} return #t", ":25550", ":26000"},
		{"return #{" + repeat("1,", 26_000) + "x = {}, y = 1}", "", ":26000"},
		{"local t = {" + numbered("-@.5,", 26_001) + "unpack{7, 8}} local u = t return u[25551] .. u[26001] .. u[26003]", errLookups.Error(),
			`"-25551.5-26001.58"`},
		{"local t = {}\n" + numbered("t.k@ = 'v@'\n", 9000) + "error(t.k8999)", errLookups.Error(), "user_script:9002: v8999"},
		{"local t " + numbered("t:m@() ", 15_000), "", errLookups.Error() + ": looking them up takes"},
		{"local a " + repeat("if a then end ", 44_000), "", "too many branches"},
		{"local a = 0 for i = 1, 2 do " + repeat("a = -a+1+1+1+1+1+1+1 ", 17_000) + "end", "", "control structure too long"},
		{"local f " + repeat("f = function() end ", maxFunctions+1), "", "more than 25000 functions"},
	} {
		for want, limits := range map[*string]Limits{&c.before: levelSeven(), &c.after: levelEight()} {
			limits.Memory = 8 << 20
			if *want == "" {
				continue
			}
			if got := runFor(e, limits, c.source); !strings.Contains(got, *want) {
				t.Errorf("%.100s\nLarge %v: got %.200s, want %s", c.source, limits.Large, got, *want)
			}
		}
	}
}

// TestLongSequence lets a sequence grow beyond maxArrayIndex.
func TestLongSequence(t *testing.T) {
	t.Parallel()
	source := fmt.Sprintf(`local n = %d local t = redis.call('list', n + 1)
		t[#t + 1] = 'a' table.insert(t, 'b') table.insert(t, n + 2, 'c') t[n + 100] = 'd'
		return table.concat({#t - n, t[n + 2], next(t, n + 3) - n, next(t, n + 4) - n, table.remove(t), #t - n}, ' ')`, maxArrayIndex)
	if got, want := runFor(NewEngine(), levelEight(), source), `"4 c 4 100 b 3"`; !strings.HasPrefix(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestHiddenLiterals runs random programs in a chunk with so many constants that they are hidden from the compiler.
func TestHiddenLiterals(t *testing.T) {
	t.Parallel()
	e, source := NewEngine(), programVariables+"local all = {} "
	for seed := range 40 {
		body, _ := randomProgram(seed)
		if strings.HasPrefix(runFor(e, Limits{Steps: 20_000, Memory: 1 << 24}, programVariables+body), "*") {
			try := "try(function() local _ = {" + numbered("@,", fewConstants) + "} "
			body = strings.NewReplacer("gcinfo()", "1", "pcall(function() ", try).Replace(body)
			source += "all[#all + 1] = (function() " + programVariables + "local function try(f) return (pcall(f)) end " + body + " end)() "
		}
	}
	result := func(more string) string { // without the counts; a constant -0 is 0 when it is calculated at run time
		got := runFor(e, levelEight(), source+more+" return all")
		return strings.NewReplacer("-0", "0", "-inf", "inf").Replace(got[:strings.LastIndex(got, `"`)])
	}
	compareTranscripts(t, result(""), result("local _ = {"+numbered("@,", 15_000)+"}"))
}

// TestWarmAndCold calls random functions three times. The first call runs the library, and the others must not differ from it.
func TestWarmAndCold(t *testing.T) {
	t.Parallel()
	e, limits := NewEngine(), levelEight()
	for seed := range *programCount {
		body, small := randomProgram(seed)
		limits.Steps, limits.Memory = small.Steps, small.Memory
		l, problem := load(e, "#!lua name=l\n"+programVariables+"redis.register_function('f', function() "+body+" end)")
		if problem != "" {
			t.Fatalf("seed %d: %s", seed, problem)
		}
		call := func() string {
			return observe(e, limits, func(c Call, out reply.Sink) { e.CallFunction(l, "f", c, out) })
		}
		if cold, warm := call(), call(); warm != cold || call() != cold {
			t.Fatalf("seed %d: %s\ncold: %s\nwarm: %s", seed, body, cold, warm)
		}
	}
}

// TestLibraryRunsOnce checks that a call allocates no more in a large library than in a small one, although it changes the library's
// variables. A library that keeps an iterator has to run again.
func TestLibraryRunsOnce(t *testing.T) {
	e := NewEngine()
	allocations := func(source string) float64 {
		l, problem := load(e, "#!lua name=l\n"+source)
		if problem != "" {
			t.Fatal(problem)
		}
		return testing.AllocsPerRun(50, func() {
			if got := observe(e, levelEight(), func(c Call, out reply.Sink) { e.CallFunction(l, "f1", c, out) }); got[:3] != ":1\n" {
				t.Fatalf("%.100s: got %s, want :1", source, got)
			}
		})
	}
	const one = "do local n, t = 0, {0} redis.register_function('f@', function() n = n + 1 t[1] = t[1] + n return t[1] end) end "
	if small, large := allocations(numbered(one, 1)), allocations(numbered(one, 150)); large > small+5 {
		t.Errorf("a call takes %.0f allocations with 1 function, and %.0f with 150", small, large)
	}
	allocations("local t = {('123'):gmatch('.')} redis.register_function('f1', function() return tonumber(t[1]()) end)")
}

// TestArgTableCounts: the table that a function gets for its variable arguments counts as memory.
func TestArgTableCounts(t *testing.T) {
	t.Parallel()
	e, limits := NewEngine(), levelEight()
	limits.Memory = 4 << 20
	l, problem := load(e, `#!lua name=l
		local function pack(...) return arg end
		redis.register_function('f', function() local t = {} for i = 1, 200 do t[i] = pack(unpack({}, 1, 5000)) end end)`)
	if problem != "" {
		t.Fatal(problem)
	}
	if got := observe(e, limits, func(c Call, out reply.Sink) { e.CallFunction(l, "f", c, out) }); !strings.Contains(got, "lua-max-memory") {
		t.Errorf("16 MB of arguments: got %s", got)
	}
}
