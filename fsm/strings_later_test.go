package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
)

// expectEach runs the commands in front of each arrow, which semicolons separate. It compares the words behind the arrow with those that
// show returns for the last reply.
func expectEach(l *machinetest.Log, show func(answer string) string, script string) {
	l.T.Helper()
	for line := range strings.Lines(strings.TrimSpace(script)) {
		commands, want, _ := strings.Cut(line, "→")
		var got string
		for text := range strings.SplitSeq(commands, ";") {
			got = strings.Join(strings.Fields(show(l.Ask(strings.Fields(text)...))), " ")
		}
		want = strings.TrimSpace(want)
		if got != want {
			l.T.Errorf("%s: got %s, want %s", strings.TrimSpace(commands), got, want)
		}
	}
}

// TestIncrex has no reference: neither Redis 8.6 nor Valkey 9.1 has the command.
func TestIncrex(t *testing.T) {
	t.Parallel()
	expectEach(machinetest.NewLogAt(t, fsm.LevelRedis8), strings.TrimSpace, `
		INCREX n XX → *2 :0 :0
		INCREX n UBOUND 0; INCREX n PXAT 1; EXISTS n → :0
		INCREX n NX EX 10 ENX → *2 :1 :1
		INCREX n NX → *2 :1 :0
		INCREX n BYINT 5 UBOUND 6 PXAT 1 ENX → *2 :6 :5
		INCREX n UBOUND 6 EX 99 → *2 :6 :0
		INCREX n BYINT -9 LBOUND 2 SATURATE → *2 :2 :-4
		INCREX n UBOUND 1 SATURATE → *2 :1 :-1
		TTL n → :10
		INCREX n PX 20000; TTL n → :20
		INCREX n PERSIST; TTL n → :-1
		INCREX n BYINT 9223372036854775807 → *2 :3 :0
		INCREX n BYINT 9223372036854775807 SATURATE → *2 :9223372036854775807 :9223372036854775804
		INCREX n UBOUND -2 SATURATE → -ERR applied increment would overflow
		SET n -2; INCREX n BYINT -9223372036854775808 SATURATE → *2 :-9223372036854775808 :-9223372036854775806
		INCREX n EXAT 1; EXISTS n → :0
		INCREX f BYFLOAT 1.5 UBOUND inf → *2 "1.5" "1.5"
		INCREX f BYFLOAT -1 LBOUND 1.25 → *2 "1.5" "0"
		INCREX f BYFLOAT -1 LBOUND 1.25 SATURATE → *2 "1.25" "-0.25"
		INCREX f → -ERR value is not an integer or out of range
		INCREX f BYFLOAT 1 LBOUND inf UBOUND inf SATURATE → -ERR applied increment would be Infinity
		SET f 1e4932; INCREX f BYFLOAT 1e4932; GET f → "1e4932"
		INCREX f BYFLOAT 1e4932 SATURATE; GETRANGE f 0 8 → "118973149"
		SET f inf; INCREX f BYFLOAT 1 → -ERR value cannot be Infinity
		INCREX n BYFLOAT inf → -ERR BYFLOAT increment cannot be Infinity
		INCREX n BYFLOAT x → -ERR Increment is not a valid float
		INCREX n LBOUND 0.5 → -ERR LBOUND is not an integer or out of range
		INCREX n LBOUND 2 UBOUND 1 → -ERR LBOUND can't be greater than UBOUND
		INCREX n ENX → -ERR ENX flag requires an expiration
		INCREX n EX 0 → -ERR invalid expire time in 'increx' command
		INCREX n ENX PERSIST → -ERR syntax error
		INCREX n EX 1 EX 1 → -ERR syntax error
		INCREX n BYINT 1 BYFLOAT 1 → -ERR syntax error
		INCREX n UBOUND → -ERR syntax error
		SADD s a; INCREX s → -WRONGTYPE Operation against a key holding the wrong kind of value`)
}

// TestStringOptionsNeedLevel: below LevelRedis8, the later options and values of parameters must be as unknown as in earlier versions.
func TestStringOptionsNeedLevel(t *testing.T) {
	t.Parallel()
	for level, known := range map[uint64]bool{fsm.LevelRedis8 - 1: false, fsm.LevelRedis8: true} {
		l := machinetest.NewLogAt(t, level)
		l.Ask("SET", "k", "v")
		for text, earlier := range map[string]string{
			"SET k v IFEQ v": "syntax error", "BITOP ONE to k": "syntax error", "BITCOUNT k 0": "syntax error", "PFDEBUG SIMD on": "not exist",
		} {
			if got := l.Ask(strings.Fields(text)...); known && got[0] == '-' || !known && !strings.Contains(got, earlier) {
				t.Errorf("%s at level %d: %s", text, level, got)
			}
		}
		for _, s := range []fsm.Setting{{Name: fsm.ParamEvents, Value: "Eo"}, {Name: fsm.ParamEvents, Value: "c"},
			{Name: fsm.ParamPolicy, Value: "allkeys-lrm"}, {Name: "lazyexpire-nested-arbitrary-keys", Value: "no"}} {
			var out reply.Recorder
			l.Apply([]reply.Sink{&out}, fsm.SetParameters(s))
			if (out.String() == "+OK\n") != known {
				t.Errorf("%v at level %d: %s", s, level, out.String())
			}
			for _, p := range fsm.Parameters() {
				if p.Name == s.Name && p.LevelOf(s.Value) != fsm.LevelRedis8 {
					t.Errorf("%v needs level %d", s, p.LevelOf(s.Value))
				}
			}
		}
	}
}

func TestLaterStringsToReplicas(t *testing.T) {
	t.Parallel()
	machinetest.NewReplicationLog(t).ExpectStream(`
		SET a 1 IFNE 0 → SELECT 0; SET a 1
		SET a 2 IFEQ 0; DELEX a IFNE 1; DELIFEQ a 0; MSETEX 1 a 2 NX; INCREX a UBOUND 1 →
		INCREX a EX 10 → SET a 2 PXAT 1700000010000
		MSETEX 2 a 3 b 4 KEEPTTL → MULTI; SET a 3 PXAT 1700000010000; SET b 4; EXEC
		BITOP DIFF c a b → RESTORE c 0 v10 REPLACE ABSTTL
		BITOP ONE c none → DEL c
		DELEX a IFEQ 3; DELIFEQ b 4 → DEL a; DEL b`)
	machinetest.NewReplicationLog(t,
		fsm.Setting{Name: "repl-redis-version", Value: "8.6"}).ExpectStream(`SET a 1; BITOP ONE b a → SELECT 0; SET a 1; bitop ONE b a`)
}

// TestRewrittenStringCommands runs forms that no client may send, but that Redis 8.6 writes into its stream.
func TestRewrittenStringCommands(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	for _, words := range [][]string{
		{"MSETEX", "1", "a", "1", "EX", "5", "PXAT", "1800000000000"},
		{"SET", "b", "2", "IFEQ"},
		{"RESTORE", "c", "0", "\x00\x01v\n\x00" + strings.Repeat("\x00", 8)},
	} {
		if err := l.M.RunForeign(new(fsm.ForeignStream), l.Stamp, machinetest.Args(words)); err != nil {
			t.Error(err)
		}
	}
	expectEach(l, strings.TrimSpace, `
		MGET a b c → *3 "1" "2" "v"
		PEXPIRETIME a → :1800000000000`)
}

func TestOverwriteEvents(t *testing.T) {
	t.Parallel()
	l, events := machinetest.NewLogAt(t, fsm.LevelRedis8), ""
	l.M.Observe(machinetest.ObserveAll(func(class fsm.EventClass, event string, _ int, _ []byte) {
		if class != fsm.EventNew && class != fsm.EventMiss {
			events += " " + event
		}
	}))
	expectEach(l, func(string) (all string) { all, events = events, ""; return all }, `
		SADD set 1; SET k 1 → set
		SET k 2 EX 9 → overwritten set expire
		INCREX k PERSIST → incrby persist
		MSETEX 1 k 3 EX 9 → overwritten expire set
		SUNIONSTORE k set → overwritten type_changed sunionstore
		ZUNIONSTORE k 1 set → overwritten type_changed zunionstore
		SORT set STORE k → overwritten type_changed sortstore
		MSET k 1 other 2 → overwritten type_changed set set
		BITOP NOT k k → overwritten set
		COPY set k REPLACE → copy_to overwritten type_changed
		RENAME set k → rename_from rename_to overwritten
		SUNIONSTORE k none → del`)
}

// TestModificationTime: with an LRM policy, only a change ends the idle time of a key.
func TestModificationTime(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLogAt(t, fsm.LevelRedis8, fsm.Setting{Name: fsm.ParamPolicy, Value: "allkeys-lrm"})
	l.Ask("XADD", "k", "1", "f", "v")
	for _, step := range []struct {
		command string
		idle    int
	}{
		{"XLEN k", 10}, {"TOUCH k", 20}, {"SET k v NX", 30}, {"XADD k 2 f v", 0}, {"XGROUP CREATE k g 0", 0}, {"EXPIRE k 99", 0},
		{"SET k v", 0}, {"GET k", 10}, {"SETRANGE k 0 w", 0},
	} {
		l.Stamp += 10_000
		l.Ask(strings.Fields(step.command)...)
		if got := l.ReadAt(100, "OBJECT", "IDLETIME", "k"); got != fmt.Sprintf(":%d\n", step.idle) {
			t.Errorf("after %s: got idle time %s, want %d", step.command, got, step.idle)
		}
	}
}

func TestDeepPatterns(t *testing.T) {
	t.Parallel()
	for version, deeper := range map[string]string{"7.0": "*1", "8.6": "*0"} {
		l := machinetest.NewLogAt(t, fsm.LevelRedis8, fsm.Setting{Name: fsm.ParamRedisVersion, Value: version})
		l.Ask("SET", strings.Repeat("a", 1001), "v")
		for depth, want := range map[int]string{1000: "*1", 1001: deeper} {
			if got := l.Ask("KEYS", strings.Repeat("**[*a]", depth)+"*"); !strings.HasPrefix(got, want) {
				t.Errorf("version %s, depth %d: got %.2s, want %s", version, depth, got, want)
			}
		}
	}
}
