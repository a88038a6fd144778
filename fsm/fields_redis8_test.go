package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestHashAndZSetOptionsNeedLevel: the options are errors below their level. From it on they work without redis-version.
func TestHashAndZSetOptionsNeedLevel(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ line, before, after string }{
		{"HSCAN h 0 NOVALUES", "ERR syntax error", "*1\n"},
		{"ZSCAN z 0 NOSCORES", "ERR syntax error", "*1\n"},
		{"ZSCAN z 0 NOVALUES", "ERR syntax error", "ERR syntax error"},
		{"HEXPIRE h 9 FIELDS 1 f NX", "must match the number", ":1"},
		{"HEXPIRE h 9 FIELDS 1 f g", "must match the number", "must match the number"},
		{"HGETEX h FIELDS 1 f EX 9", "must match the number", `"v"`},
		{"HSETEX h FIELDS 1 f w EX 9", "for 'hsetex' command", ":1"},
		{"HSETEX h NX FIELDS 1 f w", "unknown argument: NX", ":0"},
		{"HSETEX h NX EX x FIELDS 1 f w", "unknown argument: NX", "not an integer"},
		{"GEOSEARCH z BYPOLYGON 3 0 0 9 0 0 9", "ERR syntax error", `"m"`},
		{"ZRANK z m other", "wrong number", "wrong number"},
		{"EVAL return(redis.call('zrank','z','m','withscore')) 0", "Wrong number of args", "*2\n"},
	} {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(fsm.LevelRedis8-1), machine.Item("HSET", "h", "f", "v"), machine.Item("GEOADD", "z", "1", "1", "m"))
		l.Says(c.before, c.line)
		l.Apply(nil, fsm.SetLevel(fsm.LevelRedis8))
		l.Says(c.after, c.line)
	}
}

func TestLazyFieldExpiry(t *testing.T) {
	t.Parallel()
	for _, entries := range []string{"0", "512"} {
		l := machinetest.NewReplicationLog(t, fsm.Setting{Name: "redis-version", Value: "8.6"},
			fsm.Setting{Name: fsm.ParamActiveExpire, Value: "0"}, fsm.Setting{Name: "hash-max-listpack-entries", Value: entries})
		l.ExpectStream("HSETEX h FIELDS 6 a 1 b 1 c 1 d 1 e 1 f 1 PX 5; +5 → SELECT 0; HSET h a 1 b 1 c 1 d 1 e 1 f 1")
		if n := l.M.Stats().Databases[0].ExpiringHashes; n != 1 {
			t.Errorf("%d hashes have deadlines, want 1", n)
		}
		events := l.RecordMessages(0)
		l.ExpectStream(`
			HGETALL h; HGET h none →
			HMGET h a b a → HDEL h a b
			HINCRBY h c 7 → MULTI; HDEL h c; HSET h c 7; EXEC
			HSETEX h FXX FIELDS 1 d 2 → HDEL h d
			HDEL h c e → HDEL h c e
			HRANDFIELD h → HDEL h f`)
		const want = "hexpired h,hexpired h,hincrby h,hexpired h,hdel h,hexpired h,del h"
		if got := strings.Join(*events, ","); got != want {
			t.Errorf("got the events %s, want %s", got, want)
		}
		l.Config(fsm.ParamActiveExpire, "1")
		l.ExpectStream("HSETEX h PX 5 FIELDS 1 a 1; +5 → HSET h a 1; HDEL h a")
		if s := l.M.Stats(); s.ExpiredFields != 6 || s.ExpiredFieldsActive != 1 || len(s.Databases) != 0 {
			t.Errorf("got %+v, want 6 expired fields, one of them actively, and no keys", s)
		}
		l.Check()
	}
}

func TestFNXOverExpiredFieldKeepsKey(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "redis-version", Value: "8.6"}, fsm.Setting{Name: fsm.ParamActiveExpire, Value: "0"}))
	l.Says(":1", "HSETEX h PX 5 FIELDS 1 f v")
	l.Says(":1", "PEXPIRE h 1000")
	l.RunLine("wait")
	events := l.RecordMessages(0)
	l.Says(":1", "HSETEX h FNX FIELDS 1 f w")
	l.Says(":900", "PTTL h")
	if got := strings.Join(*events, ","); got != "hexpired h,hset h" {
		t.Errorf("got the events %s", got)
	}
}

func TestAccessExpired(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamAccessExpired, Value: "1"}, fsm.Setting{Name: fsm.ParamActiveExpire, Value: "0"}))
	l.Says(":1", "HSETEX h PX 5 FIELDS 1 f 1")
	l.Says(":1", "PEXPIRE h 5")
	l.RunLine("wait")
	l.Restart()
	l.Says(":2", "HINCRBY h f 1")
	l.Config(fsm.ParamAccessExpired, "0")
	l.Says(":0", "EXISTS h")
}

// TestLazyFieldExpiryMoves: the target of a move follows commands that delete expired fields, or change only an encoding.
func TestLazyFieldExpiryMoves(t *testing.T) {
	t.Parallel()
	v := machinetest.BeginLargeMove(t)
	l := v.Source
	l.Config("redis-version", "8.6")
	l.Config(fsm.ParamActiveExpire, "0")
	l.Config("zset-max-listpack-entries", "1")
	l.Says(":2", "HSET {x}h a 1 b 2")
	l.Says(":1", "ZADD {x}z 0.1 a")
	v.CatchUp("the pieces")
	if n := v.Target.State().Databases[0].ExpiringHashes(); n != 0 {
		t.Errorf("the target counts %d hidden hashes", n)
	}
	l.Stamp += 10_000
	for _, line := range []string{
		"HINCRBY {x}hash:1 0 1", "HGETEX {x}hash:1 FIELDS 2 3 4", "HDEL {x}hash:1 6", "HGET {x}hash:1 9", "HRANDFIELD {x}hash:1",
		"HEXPIRE {x}h 9 FIELDS 1 none", "HEXPIRE {x}h 999999 FIELDS 1 b", "ZADD {x}z XX 1 b 2 c",
	} {
		l.RunLine(line)
		if v.CatchUp(line, "{x}hash:1", "{x}h", "{x}z") == 0 {
			t.Errorf("%s has changed nothing", line)
		}
	}
	l.Restart()
	l.Says("\"b\"\n  \"a\"", "HKEYS {x}h")
	l.Says("skiplist", "OBJECT ENCODING {x}z")
}

func TestPolygonEdgesAreCounted(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Says(":1000", "GEOADD g "+machinetest.Repeated("1 1.# #", 1000))
	search := func(more int) int64 {
		return units(l, strings.Fields(fmt.Sprint("GEOSEARCHSTORE d g BYPOLYGON ", 3+more, " 0 0 9 0 0 9", strings.Repeat(" 0 9", more)))...)
	}
	if few, many := search(0), search(1000); many-few < 200_000 {
		t.Errorf("a million more comparisons cost %d units", many-few)
	}
}
