package replicas_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/replication"
	"github.com/redraftdb/redraft/snapshot"
)

// TestReplicationFormat holds what is sent for commands. All nodes must send the same, so a line changes only with a feature level.
func TestReplicationFormat(t *testing.T) {
	t.Parallel()
	machinetest.NewReplicationLog(t).ExpectStream(`
		SET s 1 → SELECT 0; SET s 1
		SET s 2 NX; GET s; DEL none; SREM none a →
		SET s 3 XX GET EX 10 → SET s 3 PXAT 1700000010000
		INCR s → incr s
		INCRBYFLOAT s 0.5 → SET s 4.5 PXAT 1700000010000
		GETEX s PERSIST → PERSIST s
		EXPIRE s 1 NX → PEXPIREAT s 1700000001000
		+1000 → DEL s
		SETEX s 1 v; GETDEL s → SET s v PXAT 1700000002000; DEL s
		RPUSH l a b c d e f → rpush l a b c d e f
		BLPOP none l 0 → LPOP l
		LMPOP 2 none l right COUNT 2 → RPOP l 2
		BLMOVE l m LEFT RIGHT 0 → LMOVE l m LEFT RIGHT
		SORT l ALPHA STORE sorted → RESTORE sorted 0 v10 REPLACE ABSTTL
		SORT none STORE sorted → DEL sorted
		SADD e a; SPOP e → sadd e a; SREM e a
		ZADD z 0 a 0 b 0 c 0 d; ZREMRANGEBYLEX z [b [c → zadd z 0 a 0 b 0 c 0 d; ZREMRANGEBYRANK z 1 2
		BZMPOP 0 1 z MAX COUNT 5 → ZPOPMAX z 2
		HINCRBYFLOAT h f 1.5 → HSET h f 1.5
		HPEXPIRE h 5 FIELDS 1 f → HSET h f 1.5
		HSETEX h PX 10 FIELDS 1 g 1 → HSET h g 1
		+5 → HDEL h f
		HGETDEL h FIELDS 1 g → HDEL h g
		XADD x * a 1 → XADD x 1700000001005-0 a 1
		XADD x MAXLEN 1 * a 2 → XADD x MAXLEN 1 1700000001005-1 a 2
		XGROUP CREATE x g 0 → xgroup CREATE x g 0
		XREADGROUP GROUP g c STREAMS x > → MULTI; XGROUP CREATECONSUMER x g c; ` +
		`XCLAIM x g c 0 1700000001005-1 TIME 1700000001005 RETRYCOUNT 1 FORCE JUSTID; XGROUP SETID x g 1700000001005-1 ENTRIESREAD 2; EXEC
		XTRIM x MINID 1800000000000; XAUTOCLAIM x g c 0 0 → XTRIM x MAXLEN 0; XACK x g 1700000001005-1
		PUBLISH c m; SPUBLISH c m → publish c m; spublish c m
		EVAL redis.call('incr','n') 0 → incr n
		EVAL redis.call('incr','n')redis.call('del','n') 0 → MULTI; incr n; del n; EXEC
		FUNCTION FLUSH → function FLUSH
		FLUSHALL; FLUSHALL → flushall; flushall`)
	machinetest.NewReplicationLog(t, fsm.Setting{Name: fsm.ParamActiveExpire, Value: "0"}).ExpectStream(`
		SET n 5 PX 1; +1 → SELECT 0; SET n 5 PXAT 1700000000001
		INCR n → MULTI; DEL n; incr n; EXEC`)
	machinetest.NewReplicationLog(t, fsm.Setting{Name: "repl-redis-version", Value: "7.4"}).ExpectStream(`
		HSETEX h PX 10 FIELDS 1 f 1 → SELECT 0; MULTI; HSET h f 1; HPEXPIREAT h 1700000000010 FIELDS 1 f; EXEC
		HINCRBY h f 1 → MULTI; HSET h f 2; HPEXPIREAT h 1700000000010 FIELDS 1 f; EXEC
		HPERSIST h FIELDS 1 f → HSET h f 2
		HEXPIRE h 0 FIELDS 1 f → HDEL h f`)
	machinetest.NewReplicationLog(t, fsm.Setting{Name: "repl-redis-version", Value: "6.2"}).ExpectStream(`
		FUNCTION FLUSH; SPUBLISH c m →
		XADD x 1 a 1; XGROUP CREATE x g 0 → SELECT 0; XADD x 1-0 a 1; RESTORE x 0 v9 REPLACE ABSTTL
		XREADGROUP GROUP g c NOACK STREAMS x > → MULTI; XGROUP CREATECONSUMER x g c; XGROUP SETID x g 1-0; EXEC`)
}

// Somebody may raise rdb-version for a backup or for MIGRATE. A replica that is attached would skip what it cannot read, and say nothing.
func TestStreamKeepsToItsVersion(t *testing.T) {
	t.Parallel()
	machinetest.NewReplicationLog(t, fsm.Setting{Name: fsm.ParamRDBVersion, Value: "12"}).ExpectStream(`
		ZADD z 1 a; ZUNIONSTORE u 1 z → SELECT 0; zadd z 1 a; RESTORE u 0 v10 REPLACE ABSTTL
		HSETEX h PX 10 FIELDS 1 f 1 → HSET h f 1
		HPERSIST h FIELDS 1 f → HSET h f 1`)
	machinetest.NewReplicationLog(t, fsm.Setting{Name: fsm.ParamRDBVersion, Value: "12"}, fsm.Setting{Name: "repl-redis-version", Value: "7.4"}).ExpectStream(`
		ZADD z 1 a; ZUNIONSTORE u 1 z → SELECT 0; zadd z 1 a; RESTORE u 0 v12 REPLACE ABSTTL`)
}

// Since 7.2, Redis refuses XSETID below the newest deleted id. It would then also refuse the entries that follow.
func TestReplicationOfLowerLastID(t *testing.T) {
	t.Parallel()
	machinetest.NewReplicationLog(t).ExpectStream(`
		XADD x 1 a 1; XADD x 5 a 1; XDEL x 5 → SELECT 0; XADD x 1-0 a 1; XADD x 5-0 a 1; xdel x 5
		XSETID x 5 → xsetid x 5
		XSETID x 3 MAXDELETEDID 2 → RESTORE x 0 v10 REPLACE ABSTTL`)
}

// TestCommandsSentAsKeys lists the commands that do not declare how they are sent. A new command belongs here only if it costs about as
// much as sending the keys that it changes.
func TestCommandsSentAsKeys(t *testing.T) {
	t.Parallel()
	var got []string
	for _, s := range machinetest.Core(fsm.New()).Commands().Public() {
		for _, s := range append([]*command.Spec{s}, s.Sub...) {
			if s.IsWrite() && s.Replicate == nil {
				got = append(got, s.FullName())
			}
		}
	}
	slices.Sort(got)
	want := "ft.drop ft.dropindex function|restore georadius georadiusbymember geosearchstore pfdebug restore restore-asking sort " +
		"zdiffstore zinterstore zrangestore zunionstore"
	if strings.Join(got, " ") != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestReplicationOfServedCommands(t *testing.T) {
	t.Parallel()
	l := machinetest.NewReplicationLog(t)
	l.Apply(nil, fsm.Blocking(logitem.Origin{Node: "n", Session: 1, Request: 1}, 0, bytes.Fields([]byte("BRPOP l 0"))))
	l.ExpectStream("RPUSH l a → SELECT 0; rpush l a; RPOP l")
}

func TestReadyKeyThatHasExpiredIsDeleted(t *testing.T) {
	t.Parallel()
	l := machinetest.NewReplicationLog(t, fsm.Setting{Name: fsm.ParamActiveExpire, Value: "0"})
	l.Apply(nil, fsm.Blocking(logitem.Origin{Node: "n", Session: 1, Request: 1}, 1, bytes.Fields([]byte("BRPOP l 0"))))
	l.ExpectStream(`RPUSH l a; PEXPIRE l 1; +1 → SELECT 0; rpush l a; PEXPIREAT l 1700000000001
		SWAPDB 0 1 → swapdb 0 1; SELECT 1; DEL l`)
	if n := l.State().Blocked.Len(); n != 1 {
		t.Errorf("%d commands wait, want 1", n)
	}
}

func TestReplicationOfRestoredFunctions(t *testing.T) {
	t.Parallel()
	const source = "#!lua name=a\nredis.register_function('f', function() end)"
	l := machinetest.NewReplicationLog(t)
	l.Ask("FUNCTION", "RESTORE", string(snapshot.AppendFunctions(nil, []string{source})))
	if got, want := l.Sent(), "MULTI; FUNCTION FLUSH; FUNCTION LOAD "+source+"; EXEC"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPingsKeepReplicationOn(t *testing.T) {
	t.Parallel()
	l := machinetest.NewReplicationLog(t, fsm.Setting{Name: "repl-backlog-ttl", Value: "60"})
	id := l.Position.ID
	for _, step := range []struct {
		ms   int64
		want string
	}{{4999, ""}, {1, "PING"}, {1000, ""}, {60_000, "PING"}} {
		l.Stamp += step.ms
		l.Apply(nil, fsm.PingReplicas())
		if l.Sent() != step.want || l.Position.ID != id {
			t.Fatalf("after %d ms: want %q in stream %s, which is at %v", step.ms, step.want, id, l.Position)
		}
	}
	l.ExpectStream("+60001; SET k v →")
	l.Apply(nil, fsm.PingReplicas())
	if l.Position.ID != "" {
		t.Fatal("the stream is on although no node has had a replica")
	}
	l.Apply(nil, fsm.StartReplication())
	if l.Position.ID == "" || l.Position.ID == id {
		t.Errorf("the stream has the id %q, and had %q before it missed a write", l.Position.ID, id)
	}
}

func TestReplicationGoesOnAfterSnapshot(t *testing.T) {
	t.Parallel()
	l := machinetest.NewReplicationLog(t)
	l.DB = 3
	l.ExpectStream("SET k v → SELECT 3; SET k v")
	l.Restart()
	l.Listen()
	l.ExpectStream("SET k w → SET k w")
	if l.Jumps != 0 {
		t.Error("the position is not that of the snapshot")
	}
	image := l.Image()
	l.Ask("SET", "k", "x")
	if err := l.M.Restore(bytes.NewReader(image)); err != nil || l.Jumps != 1 {
		t.Errorf("installing a snapshot: %v, and %d jumps of the position", err, l.Jumps)
	}
}

func TestSkippedEntryBreaksReplication(t *testing.T) {
	t.Parallel()
	l := machinetest.NewReplicationLog(t)
	id := l.Position.ID
	l.M.Skip(l.Index+1, 1, "2:0badc0de")
	if l.Position.ID == id || l.Position.ID == "" {
		t.Errorf("the id is %q, and was %q", l.Position.ID, id)
	}
}

// A script can write far more than fits into memory.
func TestHugeEntryBreaksReplication(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("skipped with -short: it copies hundreds of megabytes")
	}
	l := machinetest.NewReplicationLog(t)
	id := l.Position.ID
	const size = 4 << 20
	answer := l.Ask("EVAL", "for i = 0, ARGV[1] do redis.call('set', 'k', ARGV[2]) end", "0", fmt.Sprint(replication.MaxEntryBytes/size),
		strings.Repeat("x", size))
	if len(l.Data) > 0 || l.Position.ID == id || l.Position.ID == "" {
		t.Fatalf("the stream has %d bytes and the id %q, which was %q; the script returns %s", len(l.Data), l.Position.ID, id, answer)
	}
	l.ExpectStream("DEL k → SELECT 0; del k")
}
