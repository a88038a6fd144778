package fsm_test

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// BenchmarkSavepoint runs scripts at the last feature level without savepoints, and at the newest one. Their keys have 100,000 elements.
// The two machines take turns, so that noise affects both alike. The metric "ratio" is the median CPU time with savepoints divided by that without.
func BenchmarkSavepoint(b *testing.B) {
	for _, c := range [][2]string{
		{"counter", `local n = redis.call('INCR', 'counter') if n == 1 then redis.call('PEXPIRE', 'counter', 1000000) end return n`},
		{"lock", `if redis.call('SET', 'lock', 'me', 'NX', 'PX', 9000) then return redis.call('DEL', 'lock') end`},
		{"hash", `return redis.call('HINCRBY', 'hash', math.random(100000), 1)`},
		{"list", `redis.call('LPUSH', 'list', 'job') return redis.call('RPOP', 'list')`},
		{"window", `local n = math.random(100000) redis.call('ZREM', 'zset', n) redis.call('ZADD', 'zset', n, n) return redis.call('ZCARD', 'zset')`},
		{"stream", `return redis.call('XADD', 'stream', 'MAXLEN', '~', 100000, '*', 'event', 'added')`},
		{"group", `redis.call('XADD', 'stream', 'MAXLEN', '~', 100000, '*', 'event', 'added')
			local read = redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 1, 'STREAMS', 'stream', '>')
			return redis.call('XACK', 'stream', 'g', read[1][2][1][1])`},
		{"bloom", `return redis.call('BF.ADD', 'bloom', math.random(100000))`},
		{"json", `return redis.call('JSON.NUMINCRBY', 'json', '$.n', 1)`},
	} {
		b.Run(c[0], func(b *testing.B) {
			logs := []*machinetest.Log{scriptedLog(b, fsm.LevelProduction, c[1]), scriptedLog(b, fsm.NewestLevel, c[1])}
			items := make([][]byte, 100)
			for i := range items {
				items[i] = fsm.ForScript("default", machine.Item("EVALSHA", string(fsm.ScriptDigest([]byte(c[1]))), "0"))
			}
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			var took [2][]int64
			for b.Loop() {
				for i, l := range logs {
					l.Index++
					from := machinetest.ThreadTime()
					l.M.Apply(l.Index, 1, l.Stamp, l.Index, items, nil)
					took[i] = append(took[i], machinetest.ThreadTime()-from)
				}
			}
			median := func(times []int64) float64 { return float64(slices.Sorted(slices.Values(times))[len(times)/2]) }
			b.ReportMetric(median(took[1])/float64(len(items)), "ns/script")
			b.ReportMetric(median(took[1])/median(took[0]), "ratio")
		})
	}
}

// scriptedLog returns a log that has loaded a script, and has the large keys that the script names.
func scriptedLog(t testing.TB, level uint64, script string) *machinetest.Log {
	l := machinetest.NewLogAt(t, level)
	l.Ask("SCRIPT", "LOAD", script)
	for _, fill := range [][2]string{
		{"hash", "'HSET', 'hash', i, 0"}, {"list", "'RPUSH', 'list', 'job'"}, {"zset", "'ZADD', 'zset', i, i"},
		{"stream", "'XADD', 'stream', '*', 'event', 'added'"}, {"bloom", "'BF.INSERT', 'bloom', 'CAPACITY', 1000000, 'ITEMS', i"},
	} {
		if strings.Contains(script, "'"+fill[0]+"'") {
			l.Ask("EVAL", fmt.Sprintf("for i = 1, 100000 do redis.call(%s) end", fill[1]), "0")
		}
	}
	l.Ask("XGROUP", "CREATE", "stream", "g", "$", "MKSTREAM")
	l.Ask("JSON.SET", "json", "$", `{"name":"counter","n":0}`)
	return l
}
