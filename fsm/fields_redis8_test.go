package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/value"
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
		l := partsLog{newLog(t)}
		l.apply(nil, SetLevel(LevelRedis8-1), item("HSET", "h", "f", "v"), item("GEOADD", "z", "1", "1", "m"))
		l.says(c.before, c.line)
		l.apply(nil, SetLevel(LevelRedis8))
		l.says(c.after, c.line)
	}
}

func TestLazyFieldExpiry(t *testing.T) {
	t.Parallel()
	for _, entries := range []string{"0", "512"} {
		l := newStreamLog(t, Setting{"redis-version", "8.6"}, Setting{ParamActiveExpire, "0"}, Setting{paramHashEntries, entries})
		l.expect("HSETEX h FIELDS 6 a 1 b 1 c 1 d 1 e 1 f 1 PX 5; +5 → SELECT 0; HSET h a 1 b 1 c 1 d 1 e 1 f 1")
		if n := l.m.Stats().Databases[0].ExpiringHashes; n != 1 {
			t.Errorf("%d hashes have deadlines, want 1", n)
		}
		events := l.record(0)
		l.expect(`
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
		l.config(ParamActiveExpire, "1")
		l.expect("HSETEX h PX 5 FIELDS 1 a 1; +5 → HSET h a 1; HDEL h a")
		if s := l.m.Stats(); s.ExpiredFields != 6 || s.ExpiredFieldsActive != 1 || len(s.Databases) != 0 {
			t.Errorf("got %+v, want 6 expired fields, one of them actively, and no keys", s)
		}
		l.check()
	}
}

func TestFNXOverExpiredFieldKeepsKey(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.apply(nil, SetParameters(Setting{"redis-version", "8.6"}, Setting{ParamActiveExpire, "0"}))
	l.says(":1", "HSETEX h PX 5 FIELDS 1 f v")
	l.says(":1", "PEXPIRE h 1000")
	l.line("wait")
	events := l.record(0)
	l.says(":1", "HSETEX h FNX FIELDS 1 f w")
	l.says(":900", "PTTL h")
	if got := strings.Join(*events, ","); got != "hexpired h,hset h" {
		t.Errorf("got the events %s", got)
	}
}

func TestAccessExpired(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.apply(nil, SetParameters(Setting{ParamAccessExpired, "1"}, Setting{ParamActiveExpire, "0"}))
	l.says(":1", "HSETEX h PX 5 FIELDS 1 f 1")
	l.says(":1", "PEXPIRE h 5")
	l.line("wait")
	l.restart()
	l.says(":2", "HINCRBY h f 1")
	l.config(ParamAccessExpired, "0")
	l.says(":0", "EXISTS h")
}

// TestLazyFieldExpiryMoves: the target of a move follows commands that delete expired fields, or change only an encoding.
func TestLazyFieldExpiryMoves(t *testing.T) {
	t.Parallel()
	v := beginLargeMove(t)
	l := v.from
	l.config("redis-version", "8.6")
	l.config(ParamActiveExpire, "0")
	l.config(paramZSetEntries, "1")
	l.says(":2", "HSET {x}h a 1 b 2")
	l.says(":1", "ZADD {x}z 0.1 a")
	v.catchUp("the pieces")
	if n := v.to.m.state.Databases[0].ExpiringHashes(); n != 0 {
		t.Errorf("the target counts %d hidden hashes", n)
	}
	l.stamp += 10_000
	for _, line := range []string{
		"HINCRBY {x}hash:1 0 1", "HGETEX {x}hash:1 FIELDS 2 3 4", "HDEL {x}hash:1 6", "HGET {x}hash:1 9", "HRANDFIELD {x}hash:1",
		"HEXPIRE {x}h 9 FIELDS 1 none", "HEXPIRE {x}h 999999 FIELDS 1 b", "ZADD {x}z XX 1 b 2 c",
	} {
		l.line(line)
		if v.catchUp(line, "{x}hash:1", "{x}h", "{x}z") == 0 {
			t.Errorf("%s has changed nothing", line)
		}
	}
	l.restart()
	l.says("\"b\"\n  \"a\"", "HKEYS {x}h")
	l.says("skiplist", "OBJECT ENCODING {x}z")
}

// TestForeignFieldDeadlines runs forms that Redis 8.6 and Valkey 9.1 send to their replicas.
func TestForeignFieldDeadlines(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"7.0", "8.6"} {
		l := newStreaming(t)
		l.answer(SetParameters(Setting{"redis-version", version}), "+OK")
		l.receive("HSETEX h FIELDS 2 a 1 b 1 PXAT 9000000000000 FNX", "HSETEX h KEEPTTL KEEPTTL FIELDS 2 a 2 c 1",
			"HPEXPIREAT h 8000000000000 XX LT FIELDS 2 b c", "HSETEX h PXAT 1 PXAT 9223372036854775807 FIELDS 1 d 1")
		want := fmt.Sprintf("*4\n  :9000000000000\n  :8000000000000\n  :-1\n  :%d\n", int64(value.MaxDeadline))
		if got := l.read("HPEXPIRETIME h FIELDS 4 a b c d"); got != want {
			t.Errorf("%s: got %s, want %s", version, got, want)
		}
	}
}

func TestPolygonEdgesAreCounted(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.says(":1000", "GEOADD g "+repeated("1 1.# #", 1000))
	search := func(more int) int64 {
		return l.units(strings.Fields(fmt.Sprint("GEOSEARCHSTORE d g BYPOLYGON ", 3+more, " 0 0 9 0 0 9", strings.Repeat(" 0 9", more)))...)
	}
	if few, many := search(0), search(1000); many-few < 200_000 {
		t.Errorf("a million more comparisons cost %d units", many-few)
	}
}
