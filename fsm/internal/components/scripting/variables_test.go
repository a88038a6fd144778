package scripting_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

const variablesLibrary = `#!lua name=variables
local n, prefix, left, id = 0
redis.register_function('count', function() n = n + 1 redis.call('SET', 'id', n) return n end)
redis.register_function('cached', function() prefix = prefix or redis.call('GET', 'prefix') return prefix .. redis.call('INCR', 'calls') end)
redis.register_function('ttl', function() left = left or redis.call('PTTL', 'prefix') return 1 end)
redis.register_function('once', function() id = id or redis.call('INCR', 'ids') return id end)`

// TestLibraryVariables: from level 13 on, a function fails if it keeps state in its library, in the same way on a machine that has just
// restored a snapshot, and none of its writes remain. It may cache what it has read.
func TestLibraryVariables(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLogAt(t, call.LevelDefaults-1)
	l.Ask("FUNCTION", "LOAD", variablesLibrary)
	l.Says("OK", "SET prefix p")
	l.Says(":1", "FCALL count 0")
	l.Says(":1", "FCALL count 0")
	l.Says(":1", "DEL id")

	l.Apply(nil, fsm.SetLevel(call.LevelDefaults))
	l.Says("p1", "FCALL cached 0")
	twin := l.Twin()
	for _, l := range []*machinetest.Log{l, twin} {
		l.Says("p2", "FCALL cached 0")
		l.Says("keeps state in the library's variable 'n'", "FCALL count 0")
		l.Says("keeps state in the library's variable 'left'", "FCALL ttl 0")
		l.Says("keeps state in the library's variable 'id'", "FCALL once 0")
		l.Says(":0", "EXISTS id ids")
	}
	machinetest.RequireEqual(t, l, twin)
}
