package scripting_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/lua"
)

// scriptStages are the items that take a cluster from level 8 to level 9, and then to redis-version 8.6.
func scriptStages() [3][]byte {
	return [3][]byte{fsm.SetLevel(call.LevelSizes), fsm.SetLevel(call.LevelRedis8),
		fsm.SetParameters(fsm.Setting{Name: fsm.ParamRedisVersion, Value: "8.6"})}
}

func TestScriptsByVersion(t *testing.T) {
	t.Parallel()
	const digits, forbidden = `"0.10000000000000001"`, "not allowed"
	cases := map[string][3]string{
		"return redis.REDIS_VERSION .. ' ' .. redis.REDIS_VERSION_NUM":    {"7.0.15 458767", "7.0.15 458767", "8.6.3 525827"},
		"return type(server.VALKEY_VERSION_NUM)":                          {"nil", "nil", "number"},
		"return type(cjson.new().decode_array_with_array_mt)":             {"nil", "function", "function"},
		"return cjson.encode(setmetatable({}, {__is_cjson_array = 1}))":   {"{}", "[]", "[]"},
		"redis.call('set', 'k', 0.1) return redis.call('get', 'k')":       {digits, digits, `"0.1"`},
		"return redis.call('zscore', 'z', 'm')":                           {digits, digits, `"0.1"`},
		"return type(redis.call('blpop', 'l', 0))":                        {forbidden, forbidden, "boolean"},
		"return type(redis.call('xread', 'block', 0, 'streams', 's', 0))": {forbidden, forbidden, "boolean"},
		"return redis.call('script', 'show', 'x')":                        {"Unknown", forbidden, forbidden},
		"return redis.acl_check_cmd('get')":                               {":1", ":1", "Wrong number"},
		"redis.log(9, 'x')":                                               {"debug level", "debug level", "log level"},
		"server.log()":                                                    {"redis.log()", "redis.log()", "server.log()"},
		"redis.log()":                                                     {"redis.log()", "redis.log()", "redis.log()"},
	}
	l := machinetest.NewLog(t)
	l.Ask("ZADD", "z", "0.1", "m")
	for stage, item := range scriptStages() {
		l.Apply(nil, item)
		for script, want := range cases {
			if got := l.Ask("EVAL", script, "0"); !strings.Contains(got, want[stage]) {
				t.Errorf("stage %d: %s: got %s, want %s", stage, script, got, want[stage])
			}
		}
	}
}

// TestLibraryKeepsItsVersion: a library may choose its functions by the version. They must be the same after redis-version has changed,
// whether the node has the library in its cache or reads it from a snapshot.
func TestLibraryKeepsItsVersion(t *testing.T) {
	t.Parallel()
	const source = `#!lua name=l%d
		local loaded = redis.REDIS_VERSION
		redis.register_function('f%[1]d_' .. redis.REDIS_VERSION_NUM, function() return loaded .. ' ' .. redis.REDIS_VERSION end)`
	l := machinetest.NewLog(t)
	for stage, item := range scriptStages() {
		l.Apply(nil, item)
		l.Ask("FUNCTION", "LOAD", fmt.Sprintf(source, stage))
	}
	for _, now := range []string{"8.6.3", "7.0.15", "8.6.3"} {
		l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamRedisVersion, Value: now[:3]}))
		for _, restored := range []bool{false, true} {
			if restored {
				l.Restart()
			}
			for name, loaded := range map[string]string{"f0_458767": "7.0.15", "f1_458767": "7.0.15", "f2_525827": "8.6.3"} {
				if got, want := l.Ask("FCALL", name, "0"), loaded+" "+now; !strings.Contains(got, want) {
					t.Errorf("restored %v: %s: got %s, want %s", restored, name, got, want)
				}
			}
		}
	}
}

// TestUsedScriptStays fills the script cache while one script is in use. The order of eviction must outlast a snapshot.
func TestUsedScriptStays(t *testing.T) {
	t.Parallel()
	const used = "return redis.call('incr', 'n')"
	for version, want := range map[string]string{"7.0": "NOSCRIPT", "8.6": ":3"} {
		l, digest := machinetest.NewLog(t), lua.Digest([]byte(used))
		l.Apply(nil, fsm.SetLevel(call.LevelRedis8), fsm.SetParameters(fsm.Setting{Name: fsm.ParamRedisVersion, Value: version}))
		l.Ask("EVAL", used, "0")
		for i := range 509 {
			l.Ask("EVAL", fmt.Sprint("return ", i), "0")
			if i == 100 {
				l.Ask("EVALSHA", digest, "0")
				l.Restart()
			}
		}
		if got, evicted := l.Ask("EVALSHA", digest, "0"), l.M.Stats().EvictedScripts; !strings.Contains(got, want) || evicted != 10 {
			t.Errorf("%s: got %s after %d evictions, want %s after 10", version, got, evicted, want)
		}
	}
}

func TestReplicationOfScriptsByVersion(t *testing.T) {
	t.Parallel()
	const script = "EVAL redis.call('rpush','l',1,2)redis.call(unpack(ARGV)) 0 "
	machinetest.NewReplicationLog(t).ExpectStream(script + "lpop l → SELECT 0; MULTI; rpush l 1 2; lpop l; EXEC")

	l := machinetest.NewReplicationLog(t, fsm.Setting{Name: fsm.ParamRedisVersion, Value: "8.6"})
	l.ExpectStream(script + "blpop l 0 → MULTI; SELECT 0; rpush l 1 2; LPOP l; EXEC")
	l.DB = 1
	l.ExpectStream("RPUSH l a → SELECT 1; rpush l a")
}
