package lua

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/reply"
)

// TestMemoryCounts checks memory that is counted now but was not counted at earlier feature levels. Level 1 added texts
// of errors, and replies that contain the same text many times. Level 2 added code, and tables to which tostring has
// given an address.
func TestMemoryCounts(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	limits := Limits{Steps: 100_000_000, Memory: 16 << 20, CountAll: true, CountRest: true}
	for _, source := range []string{
		`local s, t = string.rep('x', 1e6), {} local function f() error(s) end
			for i = 1, 1000 do local _, m = pcall(f) t[i] = m end return 1`,
		`local s, t = string.rep('x', 1e6), {} for i = 1, 1000 do t[i] = s end return t`,
		`local s, t = string.rep('x', 1e6), {} for i = 1, 1000 do t[i] = {ok = s} end return t`,
		`local s, t = string.rep('x', 1e6), {} for i = 1, 1000 do t[i] = redis.error_reply(s .. i) end return 1`,
		`local s, t = string.rep('x = 1 ', 1e4), {} for i = 1, 100 do t[i] = loadstring(s) end return 1`,
		`for i = 1, 1000 do tostring({string.rep('x', 1e5)}) end return 1`,
	} {
		if got := eval(t, e, &fakeHost{}, limits, source); !strings.Contains(got, errTooLarge) {
			t.Errorf("%s\ngot %.100s, want %s", source, got, errTooLarge)
		}
	}
}

// TestPartsAreCopies runs scripts that keep small parts of many long strings. The parts must be copies. Otherwise
// each whole string would stay in memory, although only its part counts.
func TestPartsAreCopies(t *testing.T) {
	for _, part := range []string{
		`struct.unpack('c1', s)`,
		`struct.unpack('s', 'x\0' .. s)`,
		`cmsgpack.unpack_one(cmsgpack.pack('x', s))`,
		`cjson.decode('["x"' .. (' '):rep(1e6) .. ']')[1]`,
		`redis.error_reply('x y' .. ('\n'):rep(1e6))`,
		`select(2, loadstring('(', '=' .. s))`,
		`loadstring('return 1', '=' .. s)`,
	} {
		var before, after runtime.MemStats
		host := &fakeHost{call: func(_ [][]byte, out CommandReply) bool {
			runtime.GC()
			runtime.ReadMemStats(&after)
			out.Status("OK")
			return true
		}}
		e := NewEngine()
		runtime.GC()
		runtime.ReadMemStats(&before)
		source := `local t = {} for i = 1, 40 do local s = ('x'):rep(1e6) .. i t[i] = {` + part + `} end return redis.call('x')`
		if got := eval(t, e, host, newest(), source); got != "+OK" {
			t.Errorf("%s: got %s, want +OK", part, got)
		}
		if kept := int64(after.HeapAlloc) - int64(before.HeapAlloc); kept > 10<<20 {
			t.Errorf("%s: a script that keeps 40 bytes uses %d MiB", part, kept>>20)
		}
	}
}

// TestRepliesCountSeparately lets a command return the same long text several times. On some nodes all copies have
// the same address, on others each has its own. The memory that counts must not depend on that.
func TestRepliesCountSeparately(t *testing.T) {
	t.Parallel()
	left := func(text func() string) int64 {
		host := &fakeHost{call: func(_ [][]byte, out CommandReply) bool { out.Text(text()); return true }}
		e, limits := NewEngine(), newest()
		limits.Memory = 1 << 20
		eval(t, e, host, limits, `local t = {} for i = 1, 5 do t[i] = redis.call('x') end
			for i = 1, 100 do local garbage = ('a'):rep(1e5) end return 1`)
		return e.memory
	}
	name := strings.Repeat("c", 100_000)
	if one, many := left(func() string { return name }), left(func() string { return strings.Clone(name) }); one != many {
		t.Errorf("got %d bytes left if all texts have the same address, %d if each has its own", one, many)
	}
}

// TestMixedConcatenation concatenates texts and tables. The Engine does this itself if Limits.CountRest is set,
// and the result must be the same as that of the interpreter.
func TestMixedConcatenation(t *testing.T) {
	t.Parallel()
	const prepare = `local mt = {} local function new(x) return setmetatable({x = x}, mt) end
		local function text(v) return type(v) == 'table' and '(' .. v.x .. ')' or tostring(v) end
		mt.__concat = function(a, b) return text(a) .. '+' .. text(b) end
		local t, u = new('t'), setmetatable({}, {__concat = function(a, b) return new('u') end})
		local n = setmetatable({}, {__concat = function() return 5 end}) `
	for source, want := range map[string]string{
		`return t .. 'a' .. 'b'`:                                                 `"(t)+ab"`,
		`return 'a' .. 'b' .. t`:                                                 `"ab+(t)"`,
		`return 'a' .. 1 .. t .. 2 .. 'b' .. t .. 3`:                             `"a1(t)+2b(t)+3"`,
		`return t .. t .. t`:                                                     `"(t)+(t)+(t)"`,
		`local r = 'a' .. 'b' .. u return text(r)`:                               `"a+(u)"`,
		`return 1 .. n .. 2`:                                                     `"15"`,
		`return type(n .. 1 .. 2)`:                                               `"number"`,
		`local a, b = 'a', 'b' local c = a .. t .. b return a .. b .. c`:         `"aba(t)+b"`,
		`return select(2, pcall(function() return 'a' .. {} .. 'b' end))`:        `"user_script:5: attempt to concatenate a table value"`,
		`return select(2, pcall(function() return 'a' .. t .. nil end))`:         `"a(t)+nil"`,
		`local x return select(2, pcall(function() return 'a' .. x .. 'b' end))`: `"user_script:5: attempt to concatenate upvalue 'x' (a nil value)"`,
	} {
		for _, limits := range []Limits{ample(), newest()} {
			if got := eval(t, NewEngine(), &fakeHost{}, limits, prepare+source); got != want {
				t.Errorf("%s with %+v\n got %s\nwant %s", source, limits, got, want)
			}
		}
	}
}

// TestCompilerIsBounded checks that Compile rejects sources whose many names and constants would take minutes to compile.
func TestCompilerIsBounded(t *testing.T) {
	t.Parallel()
	var constants, nested strings.Builder
	for i := range 30_000 {
		fmt.Fprintf(&constants, "x=%d ", i)
	}
	for range 100 {
		nested.WriteString("local function f() local " + names(150) + " ")
	}
	nested.WriteString(strings.Repeat("x=x ", 10_000) + strings.Repeat(" end", 100))
	for name, source := range map[string]string{"constants": constants.String(), "names": nested.String()} {
		start := time.Now()
		if _, err := Compile([]byte(source), true); err == nil || !strings.Contains(err.Error(), errLookups.Error()) {
			t.Errorf("%s: got error %v after %v, want errLookups", name, err, time.Since(start))
		}
	}
	for _, bounded := range []bool{false, true} {
		if _, err := Compile([]byte(constants.String()[:20_000]), bounded); err != nil {
			t.Errorf("source with 3,000 constants: got error %v", err)
		}
	}
}

// TestInsertAndRemove checks the order of elements after insertions and removals at all positions.
func TestInsertAndRemove(t *testing.T) {
	t.Parallel()
	for _, countAll := range []bool{false, true} {
		limits := ample()
		limits.CountAll = countAll
		for source, want := range map[string]string{
			`local t = {} for i = 1, 5 do table.insert(t, 1, i) end return table.concat(t, ',')`:                       `"5,4,3,2,1"`,
			`local t = {1, 2, 3} table.insert(t, 2, 9) table.insert(t, 5, 8) return table.concat(t, ',')`:              `"1,9,2,3,8"`,
			`local t = {1, 2, 3} table.insert(t, 0, 9) return {t[0], t[1], t[2], t[3], t[4]}`:                          "*1\n  :9",
			`local t = {1, 2, 3, 4} local x = table.remove(t, 1) return x .. ':' .. table.concat(t, ',') .. #t`:        `"1:2,3,43"`,
			`local t = {1, 2, 3} while #t > 0 do table.remove(t) end t[1] = 7 return {#t, t[1]}`:                       "*2\n  :1\n  :7",
			`local t = {} for i = 1, 100 do t[i] = i end for i = 100, 2, -1 do t[i] = nil end t[#t + 1] = 5 return #t`: ":2",
			`local t, n = {1, 2, 3, 4}, 0 for k in pairs(t) do t[k] = nil n = n + 1 + #t * 0 end return n`:             ":4",
			`local t = {1, nil, 3} t[3] = nil local n = #t t.x = 1 local k = next(t, 1) return {n, k}`:                 "*2\n  :1\n  \"x\"",
		} {
			if got := eval(t, NewEngine(), &fakeHost{}, limits, source); got != want {
				t.Errorf("%s\n got %s\nwant %s", source, got, want)
			}
		}
	}
}

// TestFarInsert inserts at an index so large that the number of steps overflows.
func TestFarInsert(t *testing.T) {
	t.Parallel()
	s, err := Compile([]byte("table.insert({}, -2^63, 1)"), true)
	if err != nil {
		t.Fatal(err)
	}
	var out reply.Recorder
	NewEngine().Run(s, Call{Host: noHost{}, Limits: Limits{Steps: 1_000_000, Memory: 1 << 20, CountAll: true}}, &out)
	if !strings.Contains(out.String(), errTooLong) {
		t.Errorf("got %s, want an error about the limit on steps", &out)
	}
}
