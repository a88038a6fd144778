package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/lua"
)

const sourceID = "0123456789012345678901234567890123456789"

// A sourceLog is a testLog that follows a source. A second machine applies the same entries, and is restored from its snapshot after each
// of them. Both must stay the same.
type sourceLog struct {
	*testLog
	twin   *testLog
	stream ForeignStream
}

func newSourceLog(t *testing.T) *sourceLog {
	l := &sourceLog{testLog: newLog(t), twin: newLog(t)}
	l.answer(SetLevel(NewestLevel), "+OK")
	return l
}

// newStreaming returns a sourceLog whose source has sent an empty snapshot, at offset 100.
func newStreaming(t *testing.T) *sourceLog {
	l := newSourceLog(t)
	l.answer(FollowSource("old:1"), "+OK")
	l.answer(l.position().Load(1001, 0), ":1")
	l.answer(l.position().Stream(Source{SourcePosition: SourcePosition{1002, 100}, ID: sourceID}), ":1")
	return l
}

func (l *sourceLog) position() SourcePosition { return l.m.Source().SourcePosition }

// answer applies an item, whose reply must begin with want.
func (l *sourceLog) answer(item []byte, want string) {
	l.t.Helper()
	if err := l.m.CheckItem(item); err != nil {
		l.t.Fatal(err)
	}
	l.twin.index, l.twin.stamp = l.index, l.stamp
	got, other := replies(l.testLog, [][]byte{item}), replies(l.twin, [][]byte{item})
	if !strings.HasPrefix(got, want) {
		l.t.Fatalf("%.100q: got %q, want %q", item, got, want)
	}
	l.twin.restart()
	if got != other || !bytes.Equal(l.image(), l.twin.image()) || *l.m.Source() != *l.twin.m.Source() {
		l.t.Fatalf("%.100q: the machines differ", item)
	}
}

// step returns the step that applies commands of the source. Each of them counts as one byte.
func (l *sourceLog) step(lines ...string) []byte {
	l.t.Helper()
	var items [][]byte
	for _, line := range lines {
		more, err := l.m.Translate(&l.stream, bytesOf(strings.Fields(line)))
		if err != nil {
			l.t.Fatal(err)
		}
		items = append(items, more...)
	}
	return l.position().Apply(l.position().Offset+int64(len(lines)), l.stream.DB, items)
}

// receive applies commands of the source, which must not fail.
func (l *sourceLog) receive(lines ...string) {
	l.t.Helper()
	l.answer(l.step(lines...), ":1")
	if l.m.Source().Stopped != "" {
		l.t.Fatal(l.m.Source().Stopped)
	}
}

// client runs a client's command in an entry, and as a session does. Both replies must begin with want.
func (l *sourceLog) client(line, want string) {
	l.t.Helper()
	item := l.itemOf(strings.Fields(line)...)
	if strings.HasPrefix(line, "EVAL") {
		item = ForScript("default", item)
	}
	l.answer(item, want)
	if spec, _ := l.m.table.Lookup(bytesOf(strings.Fields(line))); spec.IsRead() {
		if got := l.read(line); !strings.HasPrefix(got, want) {
			l.t.Fatalf("reading %s: got %q, want %q", line, got, want)
		}
	}
}

func (l *sourceLog) read(line string) string { return l.at(0, strings.Fields(line)...) }

func TestSourceStepsApplyOnce(t *testing.T) {
	t.Parallel()
	l := newStreaming(t)
	first := l.step("SELECT 2", "INCR n")
	l.answer(first, ":1")
	l.answer(first, ":0")
	late := l.step("INCR n")
	l.answer(l.position().Stream(Source{SourcePosition: SourcePosition{1003, 102}, ID: sourceID, DB: 2}), ":1") // the next leader
	l.answer(late, ":0")
	l.answer(SourcePosition{1002, 102}.Load(1004, 0), ":0")
	l.answer(SourcePosition{1002, 102}.Stop("late"), ":0")
	l.answer(l.position().Apply(102, 2, nil), ":0")
	l.answer(SourcePosition{1003, 103}.Apply(104, 2, nil), ":0") // the step before it is missing
	l.answer(l.position().Apply(103, 16, nil), ":0")
	if s := l.m.Source(); s.Offset != 102 || s.DB != 2 || s.ID != sourceID {
		t.Errorf("the source is %+v", s)
	}
	late = l.step("INCR n")
	l.answer(LeaveSource(), "+OK")
	l.answer(late, ":0")
	l.db = 2
	l.client("INCR n", ":2")
	l.answer(FollowSource("old:1"), "-"+errFollowKeys)
}

func TestSourceDecidesOnExpiry(t *testing.T) {
	t.Parallel()
	l := newStreaming(t)
	past, soon := l.stamp-5000, l.stamp+10
	l.receive(fmt.Sprint("SET a 1 PXAT ", past), "SET b 1", fmt.Sprint("PEXPIREAT b ", past), fmt.Sprint("SET c 1 PXAT ", soon),
		"HSET h f 1 g 1", fmt.Sprintf("HPEXPIREAT h %d FIELDS 1 f", past))
	if l.m.Due() != soon {
		t.Errorf("the next entry is due at %d, want %d", l.m.Due(), soon)
	}
	l.stamp += 1000
	l.client("EXISTS a b c", ":0")
	l.client("HEXISTS h f", ":0")
	l.answer(SetParameters(Setting{ParamPolicy, "allkeys-lru"}), "+OK")
	l.answer(Evict(0, bytesOf([]string{"a", "h"})), ":0")
	if victims := l.m.Choose(new(Eviction), 0, 1, 1000); l.m.Due() != 0 || len(victims) > 0 {
		t.Errorf("an entry is due at %d, and there are %d victims", l.m.Due(), len(victims))
	}
	l.receive("INCR a", "PERSIST a", "HINCRBY h f 1", "HPERSIST h FIELDS 1 f")
	l.client("GET a", `"2"`)
	l.client("HGET h f", `"2"`)
	l.client("DBSIZE", ":4")
	l.answer(LeaveSource(), "+OK")
	l.client("DBSIZE", ":2")
}

func TestSourceKeepsClientsFromWriting(t *testing.T) {
	t.Parallel()
	l := newSourceLog(t)
	waiting := l.testLog.client(1)
	l.answer(waiting.start("BLPOP", "l", "0"), "+OK")
	l.answer(FollowSource("old:1"), "+OK")
	waiting.want("-" + errBecameReplica + "\n")
	l.answer(FollowSource("old:1"), "+OK Already")
	l.client("GET k", "-LOADING")
	l.answer(l.position().Load(1001, 0), ":1")
	l.receive("RPUSH l a", "PFADD p a")
	l.client("LLEN l", "-LOADING")
	l.client("EVAL return(redis.call('llen','l')) 0", "-LOADING")
	l.answer(l.position().Stream(Source{ID: sourceID}), ":1")
	sketch := l.read("GET p")
	l.client("PFCOUNT p", ":1")
	l.client("GET p", sketch)
	l.client("LPOP l", "-READONLY")
	l.client("EVAL return(redis.call('lpop','l')) 0", "-READONLY")
	l.answer(Transaction(nil, l.vouch(), [][]byte{l.itemOf("LPOP", "l")}), "*1\n  -READONLY")
	l.answer(waiting.start("BLPOP", "l", "0"), "+OK")
	waiting.want("-" + errReadOnly + "\n")
	l.client("LLEN l", ":1")
}

func TestLeavingDuringLoadDeletesThePart(t *testing.T) {
	t.Parallel()
	l := newStreaming(t)
	l.receive("SET old 1")
	l.answer(l.position().Load(1003, 0), ":1")
	l.receive("SET new 1")
	loader, err := New().NewLoader(LoadOptions{Now: l.stamp})
	if err == nil {
		_, err = loader.ReadRDB(bytes.NewReader(l.image()))
	}
	if err == nil || !strings.Contains(err.Error(), "only a part") {
		t.Errorf("creating a cluster from the part: %v", err)
	}
	if _, err := l.m.Export(); err == nil {
		t.Error("the part can be exported")
	}
	l.answer(CutOver("", 1), "-"+errCutOverID)
	l.answer(LeaveSource(), "+OK")
	l.client("DBSIZE", ":0")
}

func TestCutOver(t *testing.T) {
	t.Parallel()
	l := newStreaming(t)
	l.answer(CutOver("another", 100), "-"+errCutOverID)
	l.answer(CutOver(sourceID, 101), "-"+errCutOverBehind)
	l.answer(CutOver(sourceID, 99), "-"+errCutOverBehind)
	l.client("SET k v", "-READONLY")
	l.answer(CutOver(sourceID, 100), "+OK")
	l.client("SET k v", "+OK")
	l.answer(CutOver(sourceID, 100), "+OK")
	l.answer(CutOver(sourceID, 101), "-"+errFailoverToMaster)
}

func TestFailedCommandStopsMigration(t *testing.T) {
	t.Parallel()
	l := newStreaming(t)
	l.answer(l.step("SET k v", "LPUSH k a", "SET later v"), ":1")
	if got := l.m.Source().Stopped; !strings.Contains(got, `"lpush" with the first argument "k" has failed: WRONGTYPE`) {
		t.Errorf("the reason is %q", got)
	}
	l.answer(l.step("SET later v"), ":0")
	l.answer(CutOver(sourceID, 100), "-"+errCutOverBehind)
	l.client("EXISTS later", ":0")
	l.answer(FollowSource("other:1"), "-"+errFollowKeys)
	l.answer(FollowSource("old:1"), "+OK\n")
	if l.m.Source().Stopped != "" || l.m.Source().ID != "" {
		t.Errorf("the source is %+v, want one that needs a snapshot", l.m.Source())
	}
}

// TestForeignForms runs what servers of several versions send, although the user may do nothing and a command may do little work.
func TestForeignForms(t *testing.T) {
	t.Parallel()
	l := newStreaming(t)
	const script = "return(redis.call('incr','n'))"
	l.answer(SetParameters(Setting{paramWork, "1000"}, Setting{paramLuaSteps, "1000"}), "+OK")
	l.setUser("default", "-@all")
	l.twin.setUser("default", "-@all")
	l.receive("FLUSHALL SYNC", "PING", "REPLCONF GETACK *", "PUBLISH c m", "GET ignored", "SADD e"+strings.Repeat(" member", 500),
		"MULTI", "EVAL "+script+" 0", "EVALSHA "+lua.Digest([]byte(script))+" 0", "EXEC", "MULTI", "INCR n", "DISCARD",
		"EVAL return{{err='nested'}} 0", "SET s 1 IFEQ 0 PXAT 9000000000000",
		"XADD x KEEPREF MAXLEN = 5 LIMIT 1 1-1 f KEEPREF", "XADD x MAXLEN = 5 KEEPREF 1-2 f v", "XADD x 1-3 f v", "XTRIM x MAXLEN = 1 LIMIT 1",
		"XSETID x 2-0 ENTRIESADDED 7 MAXDELETEDID 1-2", "XGROUP CREATE x g 0-0 ENTRIESREAD -1", "XGROUP SETID x g 1-2 ENTRIESREAD 2",
		"XCLAIM x g c 0 1-3 TIME 9000000000000 RETRYCOUNT 1 FORCE JUSTID LASTID 1-3")
	l.client("GET n", `"2"`)
	l.client("PEXPIRETIME s", ":9000000000000")
	l.client("XLEN x", ":1")
	if got := l.read("XINFO STREAM x FULL"); !strings.Contains(got, ":9000000000000") {
		t.Errorf("the time of delivery is lost:\n%s", got)
	}
}

func TestForeignCommandsThatAreRefused(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"TS.ADD k * 1":    `unknown command "TS.ADD"`,
		"XGROUP RENAME x": `unknown command "XGROUP" "RENAME"`,
		"redraft-level 9": `unknown command "redraft-level"`,
		"SET k":           `"set" with 1 arguments`,
		"SELECT 16":       "only 16 databases",
		"SELECT -1":       "not the number of a database",
		"EVALSHA 12 0":    `"evalsha" with the first argument "12" has failed: NOSCRIPT`,
	} {
		if err := New().RunForeign(new(ForeignStream), 1, bytesOf(strings.Fields(line))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", line, err, want)
		}
	}
	if New().CheckItem(SourcePosition{}.Apply(1, 0, [][]byte{SetLevel(1)})) == nil {
		t.Error("a step may contain an internal command")
	}
	l := newLog(t)
	if got := replies(l, [][]byte{SetLevel(call.LevelFailover), FollowSource("old:1")}); !strings.Contains(got, errReplicaofLevel) {
		t.Errorf("at feature level 3: %s", got)
	}
}

// TestForeignCommandOfLaterLevel: nodes of an earlier version do not know such a command, so no node may apply it.
func TestForeignCommandOfLaterLevel(t *testing.T) {
	t.Parallel()
	l, args := newStreaming(t), bytesOf([]string{"INCRBY", strings.Repeat("n", 2000), "1"})
	step := l.position().Apply(101, 0, [][]byte{logitem.Append(nil, 0, args)})
	l.ownSpec("incrby").Level = NewestLevel + 1
	if _, err := l.m.Translate(&l.stream, args); err == nil || !strings.Contains(err.Error(), `"incrby" needs feature level`) {
		t.Errorf("Translate returns %v", err)
	}
	if l.m.CheckItem(step) == nil {
		t.Error("a step may contain the command")
	}
	parts, last := Split("id", step, 1024)
	if got := replies(l.testLog, append(slices.Collect(parts), last)); !strings.Contains(got, errPartsInvalid) {
		t.Errorf("a step in parts: %s", got)
	}

	loading := newLog(t) // a file is loaded before there is a level
	loading.ownSpec("incrby").Level = NewestLevel
	if err := loading.m.RunForeign(new(ForeignStream), 1, args); err != nil {
		t.Error(err)
	}
}

// TestFollowOrSpread: of REPLICAOF and RAFT SPREAD, the one that comes second in the log is refused, also before a slot has moved.
func TestFollowOrSpread(t *testing.T) {
	t.Parallel()
	spread := ChangeMap(clustermap.Do(clustermap.Step{SetMode: new(clustermap.Spread)}))
	l := newSourceLog(t)
	l.answer(FollowSource("old:1"), "+OK")
	l.answer(spread, "-"+errSpreadFollows)
	l.answer(LeaveSource(), "+OK")
	l.answer(spread, ":1")
	l.answer(FollowSource("old:1"), "-"+errFollowSpread)
}
