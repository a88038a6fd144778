package source_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/value"
)

const (
	errReplicaofNotEmpty = "ERR REPLICAOF is refused while the cluster holds keys, because it would delete them. " +
		"If that is what you want, send REPLICAOF NO ONE and FLUSHALL first"
	errBecameReplica    = "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)"
	errReadOnly         = "READONLY You can't write against a read only replica."
	errFailoverID       = "ERR PSYNC FAILOVER replid must match my replid."
	errFailoverBehind   = "ERR PSYNC FAILOVER is refused, because the cluster would lose writes"
	errFailoverToMaster = "ERR PSYNC FAILOVER can't be sent to a master."
	errReplicaofLevel   = "ERR REPLICAOF needs feature level 4: upgrade all nodes first"
	errSpreadFollows    = "ERR the cluster cannot be spread while it follows a Redis server"
	errReplicaofSharded = "ERR REPLICAOF is not allowed in a spread cluster"
)

// receive applies commands of the source, which must not fail.
func receive(l *machinetest.SourceLog, lines ...string) {
	l.T.Helper()
	l.Answer(l.Step(lines...), ":1")
	if l.M.Source().Stopped != "" {
		l.T.Fatal(l.M.Source().Stopped)
	}
}

// client runs a client's command in an entry, and as a session does. Both replies must begin with want.
func client(l *machinetest.SourceLog, line, want string) {
	l.T.Helper()
	item := l.ItemOf(strings.Fields(line)...)
	if strings.HasPrefix(line, "EVAL") {
		item = fsm.ForScript("default", item)
	}
	l.Answer(item, want)
	if spec, _ := l.Commands().Lookup(machinetest.Args(strings.Fields(line))); spec.IsRead() {
		if got := read(l, line); !strings.HasPrefix(got, want) {
			l.T.Fatalf("reading %s: got %q, want %q", line, got, want)
		}
	}
}

func read(l *machinetest.SourceLog, line string) string { return l.ReadAt(0, strings.Fields(line)...) }

func TestSourceStepsApplyOnce(t *testing.T) {
	t.Parallel()
	l := machinetest.NewStreaming(t)
	first := l.Step("SELECT 2", "INCR n")
	l.Answer(first, ":1")
	l.Answer(first, ":0")
	late := l.Step("INCR n")
	l.Answer(l.Position().Stream(fsm.Source{SourcePosition: fsm.SourcePosition{1003, 102}, ID: machinetest.SourceID, DB: 2}),
		":1") // the next leader
	l.Answer(late, ":0")
	l.Answer(fsm.SourcePosition{1002, 102}.Load(1004, 0), ":0")
	l.Answer(fsm.SourcePosition{1002, 102}.Stop("late"), ":0")
	l.Answer(l.Position().Apply(102, 2, nil), ":0")
	l.Answer(fsm.SourcePosition{1003, 103}.Apply(104, 2, nil), ":0") // the step before it is missing
	l.Answer(l.Position().Apply(103, 16, nil), ":0")
	if s := l.M.Source(); s.Offset != 102 || s.DB != 2 || s.ID != machinetest.SourceID {
		t.Errorf("the source is %+v", s)
	}
	late = l.Step("INCR n")
	l.Answer(fsm.LeaveSource(), "+OK")
	l.Answer(late, ":0")
	l.DB = 2
	client(l, "INCR n", ":2")
	l.Answer(fsm.FollowSource("old:1"), "-"+errReplicaofNotEmpty)
}

func TestSourceDecidesOnExpiry(t *testing.T) {
	t.Parallel()
	l := machinetest.NewStreaming(t)
	past, soon := l.Stamp-5000, l.Stamp+10
	receive(l, fmt.Sprint("SET a 1 PXAT ", past), "SET b 1", fmt.Sprint("PEXPIREAT b ", past), fmt.Sprint("SET c 1 PXAT ", soon),
		"HSET h f 1 g 1", fmt.Sprintf("HPEXPIREAT h %d FIELDS 1 f", past))
	if l.M.Due() != soon {
		t.Errorf("the next entry is due at %d, want %d", l.M.Due(), soon)
	}
	l.Stamp += 1000
	client(l, "EXISTS a b c", ":0")
	client(l, "HEXISTS h f", ":0")
	l.Answer(fsm.SetParameters(fsm.Setting{Name: fsm.ParamPolicy, Value: "allkeys-lru"}), "+OK")
	l.Answer(fsm.Evict(0, machinetest.Args([]string{"a", "h"})), ":0")
	if victims := l.M.Choose(new(fsm.Eviction), 0, 1, 1000); l.M.Due() != 0 || len(victims) > 0 {
		t.Errorf("an entry is due at %d, and there are %d victims", l.M.Due(), len(victims))
	}
	receive(l, "INCR a", "PERSIST a", "HINCRBY h f 1", "HPERSIST h FIELDS 1 f")
	client(l, "GET a", `"2"`)
	client(l, "HGET h f", `"2"`)
	client(l, "DBSIZE", ":4")
	l.Answer(fsm.LeaveSource(), "+OK")
	client(l, "DBSIZE", ":2")
}

func TestSourceKeepsClientsFromWriting(t *testing.T) {
	t.Parallel()
	l := machinetest.NewSourceLog(t)
	waiting := l.Log.NewClient(1)
	l.Answer(waiting.Start("BLPOP", "l", "0"), "+OK")
	l.Answer(fsm.FollowSource("old:1"), "+OK")
	waiting.Want("-" + errBecameReplica + "\n")
	l.Answer(fsm.FollowSource("old:1"), "+OK Already")
	client(l, "GET k", "-LOADING")
	l.Answer(l.Position().Load(1001, 0), ":1")
	receive(l, "RPUSH l a", "PFADD p a")
	client(l, "LLEN l", "-LOADING")
	client(l, "EVAL return(redis.call('llen','l')) 0", "-LOADING")
	l.Answer(l.Position().Stream(fsm.Source{ID: machinetest.SourceID}), ":1")
	sketch := read(l, "GET p")
	client(l, "PFCOUNT p", ":1")
	client(l, "GET p", sketch)
	client(l, "LPOP l", "-READONLY")
	client(l, "EVAL return(redis.call('lpop','l')) 0", "-READONLY")
	l.Answer(fsm.Transaction(nil, l.Vouch(), [][]byte{l.ItemOf("LPOP", "l")}), "*1\n  -READONLY")
	l.Answer(waiting.Start("BLPOP", "l", "0"), "+OK")
	waiting.Want("-" + errReadOnly + "\n")
	client(l, "LLEN l", ":1")
}

func TestLeavingDuringLoadDeletesThePart(t *testing.T) {
	t.Parallel()
	l := machinetest.NewStreaming(t)
	receive(l, "SET old 1")
	l.Answer(l.Position().Load(1003, 0), ":1")
	receive(l, "SET new 1")
	loader, err := fsm.New().NewLoader(fsm.LoadOptions{Now: l.Stamp})
	if err == nil {
		_, err = loader.ReadRDB(bytes.NewReader(l.Image()))
	}
	if err == nil || !strings.Contains(err.Error(), "only a part") {
		t.Errorf("creating a cluster from the part: %v", err)
	}
	if _, err := l.M.Export(); err == nil {
		t.Error("the part can be exported")
	}
	l.Answer(fsm.CutOver("", 1), "-"+errFailoverID)
	l.Answer(fsm.LeaveSource(), "+OK")
	client(l, "DBSIZE", ":0")
}

func TestCutOver(t *testing.T) {
	t.Parallel()
	l := machinetest.NewStreaming(t)
	l.Answer(fsm.CutOver("another", 100), "-"+errFailoverID)
	l.Answer(fsm.CutOver(machinetest.SourceID, 101), "-"+errFailoverBehind)
	l.Answer(fsm.CutOver(machinetest.SourceID, 99), "-"+errFailoverBehind)
	client(l, "SET k v", "-READONLY")
	l.Answer(fsm.CutOver(machinetest.SourceID, 100), "+OK")
	client(l, "SET k v", "+OK")
	l.Answer(fsm.CutOver(machinetest.SourceID, 100), "+OK")
	l.Answer(fsm.CutOver(machinetest.SourceID, 101), "-"+errFailoverToMaster)
}

func TestFailedCommandStopsMigration(t *testing.T) {
	t.Parallel()
	l := machinetest.NewStreaming(t)
	l.Answer(l.Step("SET k v", "LPUSH k a", "SET later v"), ":1")
	if got := l.M.Source().Stopped; !strings.Contains(got, `"lpush" with the first argument "k" has failed: WRONGTYPE`) {
		t.Errorf("the reason is %q", got)
	}
	l.Answer(l.Step("SET later v"), ":0")
	l.Answer(fsm.CutOver(machinetest.SourceID, 100), "-"+errFailoverBehind)
	client(l, "EXISTS later", ":0")
	l.Answer(fsm.FollowSource("other:1"), "-"+errReplicaofNotEmpty)
	l.Answer(fsm.FollowSource("old:1"), "+OK\n")
	if l.M.Source().Stopped != "" || l.M.Source().ID != "" {
		t.Errorf("the source is %+v, want one that needs a snapshot", l.M.Source())
	}
}

// TestForeignForms runs what servers of several versions send, although the user may do nothing and a command may do little work.
func TestForeignForms(t *testing.T) {
	t.Parallel()
	l := machinetest.NewStreaming(t)
	const script = "return(redis.call('incr','n'))"
	l.Answer(fsm.SetParameters(fsm.Setting{Name: "max-command-work", Value: "1000"}, fsm.Setting{Name: "lua-max-steps", Value: "1000"}), "+OK")
	l.SetUser("default", "-@all")
	l.Restored.SetUser("default", "-@all")
	receive(l, "FLUSHALL SYNC", "PING", "REPLCONF GETACK *", "PUBLISH c m", "GET ignored", "SADD e"+strings.Repeat(" member", 500),
		"MULTI", "EVAL "+script+" 0", "EVALSHA "+lua.Digest([]byte(script))+" 0", "EXEC", "MULTI", "INCR n", "DISCARD",
		"EVAL return{{err='nested'}} 0", "SET s 1 IFEQ 0 PXAT 9000000000000",
		"XADD x KEEPREF MAXLEN = 5 LIMIT 1 1-1 f KEEPREF", "XADD x MAXLEN = 5 KEEPREF 1-2 f v", "XADD x 1-3 f v", "XTRIM x MAXLEN = 1 LIMIT 1",
		"XSETID x 2-0 ENTRIESADDED 7 MAXDELETEDID 1-2", "XGROUP CREATE x g 0-0 ENTRIESREAD -1", "XGROUP SETID x g 1-2 ENTRIESREAD 2",
		"XCLAIM x g c 0 1-3 TIME 9000000000000 RETRYCOUNT 1 FORCE JUSTID LASTID 1-3")
	client(l, "GET n", `"2"`)
	client(l, "PEXPIRETIME s", ":9000000000000")
	client(l, "XLEN x", ":1")
	if got := read(l, "XINFO STREAM x FULL"); !strings.Contains(got, ":9000000000000") {
		t.Errorf("the time of delivery is lost:\n%s", got)
	}
}

func TestForeignCommandsThatAreRefused(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"GRAPH.QUERY k * 1": `unknown command "GRAPH.QUERY"`,
		"XGROUP RENAME x":   `unknown command "XGROUP" "RENAME"`,
		"redraft-level 9":   `unknown command "redraft-level"`,
		"SET k":             `"set" with 1 arguments`,
		"SELECT 16":         "only 16 databases",
		"SELECT -1":         "not the number of a database",
		"EVALSHA 12 0":      `"evalsha" with the first argument "12" has failed: NOSCRIPT`,
	} {
		if err := fsm.New().RunForeign(new(fsm.ForeignStream), 1, machinetest.Args(strings.Fields(line))); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", line, err, want)
		}
	}
	if fsm.New().CheckItem(fsm.SourcePosition{}.Apply(1, 0, [][]byte{fsm.SetLevel(1)})) == nil {
		t.Error("a step may contain an internal command")
	}
	l := machinetest.NewLog(t)
	if got := machinetest.Replies(l, [][]byte{fsm.SetLevel(call.LevelFailover), fsm.FollowSource("old:1")}); !strings.Contains(got,
		errReplicaofLevel) {
		t.Errorf("at feature level 3: %s", got)
	}
}

// TestForeignCommandOfLaterLevel: nodes of an earlier version do not know such a command, so no node may apply it.
func TestForeignCommandOfLaterLevel(t *testing.T) {
	t.Parallel()
	l, args := machinetest.NewStreaming(t), machinetest.Args([]string{"INCRBY", strings.Repeat("n", 2000), "1"})
	step := l.Position().Apply(101, 0, [][]byte{logitem.Append(nil, 0, args)})
	l.OwnSpec("incrby").Level = fsm.NewestLevel + 1
	if _, err := l.M.Translate(&l.Stream, args); err == nil || !strings.Contains(err.Error(), `"incrby" needs feature level`) {
		t.Errorf("Translate returns %v", err)
	}
	if l.M.CheckItem(step) == nil {
		t.Error("a step may contain the command")
	}
	parts, last := fsm.Split("id", step, 1024)
	if got := machinetest.Replies(l.Log, append(slices.Collect(parts), last)); !strings.Contains(got, machinetest.ErrPartsInvalid) {
		t.Errorf("a step in parts: %s", got)
	}

	loading := machinetest.NewLog(t) // a file is loaded before there is a level
	loading.OwnSpec("incrby").Level = fsm.NewestLevel
	if err := loading.M.RunForeign(new(fsm.ForeignStream), 1, args); err != nil {
		t.Error(err)
	}
}

// TestFollowOrSpread: of REPLICAOF and RAFT SPREAD, the one that comes second in the log is refused, also before a slot has moved.
func TestFollowOrSpread(t *testing.T) {
	t.Parallel()
	spread := fsm.ChangeMap(clustermap.Do(clustermap.Step{SetMode: new(clustermap.Spread)}))
	l := machinetest.NewSourceLog(t)
	l.Answer(fsm.FollowSource("old:1"), "+OK")
	l.Answer(spread, "-"+errSpreadFollows)
	l.Answer(fsm.LeaveSource(), "+OK")
	l.Answer(spread, ":1")
	l.Answer(fsm.FollowSource("old:1"), "-"+errReplicaofSharded)
}

// TestForeignPolygon: Valkey does not find this point, and replicates the command instead of its result. A client's search must find it.
func TestForeignPolygon(t *testing.T) {
	t.Parallel()
	const polygon = " BYPOLYGON 3 -180 51.5 179.5 51.5 179.5 38"
	for level, want := range map[uint64]string{fsm.LevelOnce: ":1\n", fsm.LevelProduction: ":0\n"} {
		l := machinetest.NewStreamingAt(t, level)
		receive(l, "GEOADD places 13 51 here", "GEOSEARCHSTORE found places"+polygon)
		if got := read(l, "ZCARD found"); got != want {
			t.Errorf("at level %d, ZCARD returns %q, want %q", level, got, want)
		}
		if got := read(l, "GEOSEARCH places"+polygon); !strings.Contains(got, "here") {
			t.Errorf("at level %d, a client gets %q", level, got)
		}
	}
}

// TestForeignFieldDeadlines runs forms that Redis 8.6 and Valkey 9.1 send to their replicas.
func TestForeignFieldDeadlines(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"7.0", "8.6"} {
		l := machinetest.NewStreaming(t)
		l.Answer(fsm.SetParameters(fsm.Setting{Name: "redis-version", Value: version}), "+OK")
		receive(l, "HSETEX h FIELDS 2 a 1 b 1 PXAT 9000000000000 FNX", "HSETEX h KEEPTTL KEEPTTL FIELDS 2 a 2 c 1",
			"HPEXPIREAT h 8000000000000 XX LT FIELDS 2 b c", "HSETEX h PXAT 1 PXAT 9223372036854775807 FIELDS 1 d 1")
		want := fmt.Sprintf("*4\n  :9000000000000\n  :8000000000000\n  :-1\n  :%d\n", int64(value.MaxDeadline))
		if got := read(l, "HPEXPIRETIME h FIELDS 4 a b c d"); got != want {
			t.Errorf("%s: got %s, want %s", version, got, want)
		}
	}
}
