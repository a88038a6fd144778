package lua

import "testing"

// TestNothingIsLeft runs scripts that end badly. The next script must count as it does on a new Engine.
func TestNothingIsLeft(t *testing.T) {
	t.Parallel()
	const captured = "local a, b, c, d = 1, 2, 3, 4 local function f() return a, b, c, d end "
	const next = "for i = 1, 100 do local f = function() return ('x'):rep(1e5) end f() end return {tostring(os.clock()), gcinfo()}"
	for _, limits := range []Limits{levelSeven(), levelEight()} {
		small := limits
		small.Memory = 1 << 20
		e := NewEngine()
		want := runFor(e, small, next)
		for _, source := range []string{
			"tostring(setmetatable({}, {__tostring = tostring}))", // gopher-lua panics instead of raising an error
			"local function g() return 1 + g() end g()",
			"coroutine.wrap(function() f() error(ARGV) end)()",
			"setmetatable(KEYS, ARGV) local s = ('x'):rep(1e10)",
		} {
			runFor(e, limits, captured+source)
			if got := runFor(e, small, next); got != want {
				t.Errorf("after %s\n got %s\nwant %s", source, got, want)
			}
		}
	}
}
