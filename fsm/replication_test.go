package fsm

import (
	"bufio"
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/replication"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot"
)

// streamLog is a testLog whose replication stream is on.
type streamLog struct {
	*testLog
	at    ReplicationPosition // the end of data
	data  []byte              // what sent has not returned yet
	jumps int                 // how often the position was not the one at which the previous bytes had ended
}

func newStreamLog(t *testing.T, settings ...Setting) *streamLog {
	l := &streamLog{testLog: newLog(t)}
	l.apply(nil, SetLevel(NewestLevel), SetParameters(append(settings, Setting{paramPingPeriod, "10"})...), StartReplication())
	l.listen()
	l.jumps = 0
	return l
}

// listen makes the log receive the stream of its machine.
func (l *streamLog) listen() {
	l.m.OnReplication(func(from ReplicationPosition, data []byte) {
		if from != l.at {
			l.jumps++
		}
		l.data = append(l.data, data...)
		l.at = ReplicationPosition{ID: from.ID, Offset: from.Offset + int64(len(data))}
	})
}

// sent returns the commands since the last call, separated by semicolons. The payload of RESTORE is shown as its version.
func (l *streamLog) sent() string {
	var commands []string
	for in := bufio.NewReader(bytes.NewReader(l.data)); ; {
		var n int
		if _, err := fmt.Fscanf(in, "*%d\r\n", &n); err != nil {
			break
		}
		words := make([]string, n)
		for i := range words {
			var word reply.Recorder
			if err := readReply(in, &word); err != nil {
				l.t.Fatalf("%v in %q", err, l.data)
			}
			words[i], _ = unquote(word.String())
		}
		if words[0] == "RESTORE" {
			words[3] = fmt.Sprint("v", words[3][len(words[3])-10])
		}
		commands = append(commands, strings.Join(words, " "))
	}
	l.data = nil
	return strings.Join(commands, "; ")
}

// expect runs the commands in front of each arrow, which semicolons separate, and compares the stream with what follows the arrow.
// "+n" in place of a command lets n ms pass.
func (l *streamLog) expect(script string) {
	l.t.Helper()
	l.expectOutput(l.sent, script)
}

// expectOutput is streamLog.expect for any output of the machine.
func (l *testLog) expectOutput(sent func() string, script string) {
	l.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(script)) {
		commands, want, _ := strings.Cut(line, "→")
		for text := range strings.SplitSeq(commands, ";") {
			var ms int64
			if _, err := fmt.Sscanf(strings.TrimSpace(text), "+%d", &ms); err == nil {
				l.stamp += ms
				l.apply(nil)
			} else if answer := l.ask(strings.Fields(text)...); strings.HasPrefix(answer, "-") {
				l.t.Errorf("%s: %s", text, answer)
			}
		}
		if got := sent(); got != strings.TrimSpace(want) {
			l.t.Errorf("%s sends\n%s, want\n%s", strings.TrimSpace(commands), got, strings.TrimSpace(want))
		}
	}
}

// TestReplicationFormat holds what is sent for commands. All nodes must send the same, so a line changes only with a feature level.
func TestReplicationFormat(t *testing.T) {
	t.Parallel()
	newStreamLog(t).expect(`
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
	newStreamLog(t, Setting{ParamActiveExpire, "0"}).expect(`
		SET n 5 PX 1; +1 → SELECT 0; SET n 5 PXAT 1700000000001
		INCR n → MULTI; DEL n; incr n; EXEC`)
	newStreamLog(t, Setting{paramReplVersion, "7.4"}).expect(`
		HSETEX h PX 10 FIELDS 1 f 1 → SELECT 0; MULTI; HSET h f 1; HPEXPIREAT h 1700000000010 FIELDS 1 f; EXEC
		HINCRBY h f 1 → MULTI; HSET h f 2; HPEXPIREAT h 1700000000010 FIELDS 1 f; EXEC
		HPERSIST h FIELDS 1 f → HSET h f 2
		HEXPIRE h 0 FIELDS 1 f → HDEL h f`)
	newStreamLog(t, Setting{paramReplVersion, "6.2"}).expect(`
		FUNCTION FLUSH; SPUBLISH c m →
		XADD x 1 a 1; XGROUP CREATE x g 0 → SELECT 0; XADD x 1-0 a 1; RESTORE x 0 v9 REPLACE ABSTTL
		XREADGROUP GROUP g c NOACK STREAMS x > → MULTI; XGROUP CREATECONSUMER x g c; XGROUP SETID x g 1-0; EXEC`)
}

// Somebody may raise rdb-version for a backup or for MIGRATE. A replica that is attached would skip what it cannot read, and say nothing.
func TestStreamKeepsToItsVersion(t *testing.T) {
	t.Parallel()
	newStreamLog(t, Setting{ParamRDBVersion, "12"}).expect(`
		ZADD z 1 a; ZUNIONSTORE u 1 z → SELECT 0; zadd z 1 a; RESTORE u 0 v10 REPLACE ABSTTL
		HSETEX h PX 10 FIELDS 1 f 1 → HSET h f 1
		HPERSIST h FIELDS 1 f → HSET h f 1`)
	newStreamLog(t, Setting{ParamRDBVersion, "12"}, Setting{paramReplVersion, "7.4"}).expect(`
		ZADD z 1 a; ZUNIONSTORE u 1 z → SELECT 0; zadd z 1 a; RESTORE u 0 v12 REPLACE ABSTTL`)
}

// Since 7.2, Redis refuses XSETID below the newest deleted id. It would then also refuse the entries that follow.
func TestReplicationOfLowerLastID(t *testing.T) {
	t.Parallel()
	newStreamLog(t).expect(`
		XADD x 1 a 1; XADD x 5 a 1; XDEL x 5 → SELECT 0; XADD x 1-0 a 1; XADD x 5-0 a 1; xdel x 5
		XSETID x 5 → xsetid x 5
		XSETID x 3 MAXDELETEDID 2 → RESTORE x 0 v10 REPLACE ABSTTL`)
}

// TestCommandsSentAsKeys lists the commands that do not declare how they are sent. A new command belongs here only if it costs about as
// much as sending the keys that it changes.
func TestCommandsSentAsKeys(t *testing.T) {
	t.Parallel()
	var got []string
	for _, s := range New().table.Public() {
		for _, s := range append([]*command.Spec{s}, s.Sub...) {
			if s.IsWrite() && s.Replicate == nil {
				got = append(got, s.FullName())
			}
		}
	}
	slices.Sort(got)
	want := "ft.dropindex function|restore georadius georadiusbymember geosearchstore pfdebug restore restore-asking sort " +
		"zdiffstore zinterstore zrangestore zunionstore"
	if strings.Join(got, " ") != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestReplicationOfServedCommands(t *testing.T) {
	t.Parallel()
	l := newStreamLog(t)
	l.apply(nil, Blocking(logitem.Origin{Node: "n", Session: 1, Request: 1}, 0, bytes.Fields([]byte("BRPOP l 0"))))
	l.expect("RPUSH l a → SELECT 0; rpush l a; RPOP l")
}

func TestReadyKeyThatHasExpiredIsDeleted(t *testing.T) {
	t.Parallel()
	l := newStreamLog(t, Setting{ParamActiveExpire, "0"})
	l.apply(nil, Blocking(logitem.Origin{Node: "n", Session: 1, Request: 1}, 1, bytes.Fields([]byte("BRPOP l 0"))))
	l.expect(`RPUSH l a; PEXPIRE l 1; +1 → SELECT 0; rpush l a; PEXPIREAT l 1700000000001
		SWAPDB 0 1 → swapdb 0 1; SELECT 1; DEL l`)
	if n := l.m.state.Blocked.Len(); n != 1 {
		t.Errorf("%d commands wait, want 1", n)
	}
}

func TestReplicationOfRestoredFunctions(t *testing.T) {
	t.Parallel()
	const source = "#!lua name=a\nredis.register_function('f', function() end)"
	l := newStreamLog(t)
	l.ask("FUNCTION", "RESTORE", string(snapshot.AppendFunctions(nil, []string{source})))
	if got, want := l.sent(), "MULTI; FUNCTION FLUSH; FUNCTION LOAD "+source+"; EXEC"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPingsKeepReplicationOn(t *testing.T) {
	t.Parallel()
	l := newStreamLog(t, Setting{paramBacklogTTL, "60"})
	id := l.at.ID
	for _, step := range []struct {
		ms   int64
		want string
	}{{4999, ""}, {1, "PING"}, {1000, ""}, {60_000, "PING"}} {
		l.stamp += step.ms
		l.apply(nil, PingReplicas())
		if l.sent() != step.want || l.at.ID != id {
			t.Fatalf("after %d ms: want %q in stream %s, which is at %v", step.ms, step.want, id, l.at)
		}
	}
	l.expect("+60001; SET k v →")
	l.apply(nil, PingReplicas())
	if l.at.ID != "" {
		t.Fatal("the stream is on although no node has had a replica")
	}
	l.apply(nil, StartReplication())
	if l.at.ID == "" || l.at.ID == id {
		t.Errorf("the stream has the id %q, and had %q before it missed a write", l.at.ID, id)
	}
}

func TestReplicationGoesOnAfterSnapshot(t *testing.T) {
	t.Parallel()
	l := newStreamLog(t)
	l.db = 3
	l.expect("SET k v → SELECT 3; SET k v")
	l.restart()
	l.listen()
	l.expect("SET k w → SET k w")
	if l.jumps != 0 {
		t.Error("the position is not that of the snapshot")
	}
	image := l.image()
	l.ask("SET", "k", "x")
	if err := l.m.Restore(bytes.NewReader(image)); err != nil || l.jumps != 1 {
		t.Errorf("installing a snapshot: %v, and %d jumps of the position", err, l.jumps)
	}
}

func TestSkippedEntryBreaksReplication(t *testing.T) {
	t.Parallel()
	l := newStreamLog(t)
	id := l.at.ID
	l.m.Skip(l.index+1, 1, "2:0badc0de")
	if l.at.ID == id || l.at.ID == "" {
		t.Errorf("the id is %q, and was %q", l.at.ID, id)
	}
}

// A script can write far more than fits into memory.
func TestHugeEntryBreaksReplication(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("skipped with -short: it copies hundreds of megabytes")
	}
	l := newStreamLog(t)
	id := l.at.ID
	const size = 4 << 20
	answer := l.ask("EVAL", "for i = 0, ARGV[1] do redis.call('set', 'k', ARGV[2]) end", "0", fmt.Sprint(replication.MaxEntryBytes/size),
		strings.Repeat("x", size))
	if len(l.data) > 0 || l.at.ID == id || l.at.ID == "" {
		t.Fatalf("the stream has %d bytes and the id %q, which was %q; the script returns %s", len(l.data), l.at.ID, id, answer)
	}
	l.expect("DEL k → SELECT 0; del k")
}

func TestExportHasOnlyData(t *testing.T) {
	t.Parallel()
	l := newStreamLog(t, Setting{ParamRequirePass, "secret"})
	l.db = 5
	l.ask("HSETEX", "k", "EX", "10", "FIELDS", "1", "f", "v")
	export, err := l.m.Export()
	if err != nil {
		t.Fatal(err)
	}
	defer export.Release()
	at := l.at
	l.ask("SET", "later", "v")
	var file bytes.Buffer
	if err := export.Write(&file, ExportOptions{ReplicationID: "id"}); err != nil || export.Position != at {
		t.Fatalf("got %v at %v, want %v", err, export.Position, at)
	}
	for text, want := range map[string]bool{"repl-stream-db\x015": true, "redraft": false, "secret": false, "later": false} {
		if bytes.Contains(file.Bytes(), []byte(text)) != want {
			t.Errorf("%q in the export: want %v", text, want)
		}
	}
}
