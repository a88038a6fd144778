package load_test

import (
	"bytes"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/watch"
	"github.com/redraftdb/redraft/snapshot"
)

func writeStringKey(out *snapshot.Writer, key string) {
	out.Key(snapshot.TypeString, []byte(key))
	out.String([]byte("v"))
}

// wantReplies checks that the reply to each command ends with a line.
func wantReplies(l *machinetest.Log, pairs ...string) {
	l.T.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if got := l.Ask(strings.Fields(pairs[i])...); !strings.HasSuffix(got, pairs[i+1]+"\n") {
			l.T.Errorf("%s: %s, want %s", pairs[i], got, pairs[i+1])
		}
	}
}

// TestLoadExpired: what has expired is left out only at the end, because a later command may have saved it in time.
func TestLoadExpired(t *testing.T) {
	t.Parallel()
	file := machinetest.FileOfRedis(t, func(out *snapshot.Writer) {
		for key, at := range map[string]int64{"past": machinetest.LoadTime - 1, "epoch": 0, "saved": machinetest.LoadTime - 1,
			"future": machinetest.LoadTime + 5} {
			out.ExpireMS(at)
			writeStringKey(out, key)
		}
	})
	l, s, err := machinetest.LoadFile(t, fsm.LoadOptions{}, file, "PERSIST saved", "SET n 1 PXAT 5", "INCR n", "HSET h a 1 b 2",
		"HPEXPIREAT h 5 FIELDS 1 a")
	if want := (fsm.LoadSummary{Keys: 3, ExpiredKeys: 3, ExpiredFields: 1, Commands: 5}); err != nil || s != want {
		t.Fatalf("got %+v, error %v, want %+v", s, err, want)
	}
	wantReplies(l, "EXISTS past epoch n", ":0", "PTTL saved", ":-1", "PTTL future", ":5", "HLEN h", ":1")
}

func TestLoadLargeLibrary(t *testing.T) {
	t.Parallel()
	source := "#!lua name=large\nredis.register_function('f', function() return 1 end)" + strings.Repeat(" ", 2<<20)
	l, _, err := machinetest.LoadFile(t, fsm.LoadOptions{},
		machinetest.FileOfRedis(t, func(out *snapshot.Writer) { out.Function([]byte(source)) }))
	if err != nil {
		t.Fatal(err)
	}
	l.Restart()
	wantReplies(l, "FCALL f 0", ":1")
}

func TestLoadDatabases(t *testing.T) {
	t.Parallel()
	file := machinetest.FileOfRedis(t, func(out *snapshot.Writer) {
		out.SelectDB(20)
		writeStringKey(out, "k")
	})
	skip := func(error) error { return nil }
	if _, _, err := machinetest.LoadFile(t, fsm.LoadOptions{Unsupported: skip}, file); err == nil ||
		!strings.Contains(err.Error(), "--databases 21") {
		t.Errorf("a key in database 20: %v", err)
	}
	o := fsm.LoadOptions{Settings: []fsm.Setting{{Name: fsm.ParamDatabases, Value: "21"}}, Unsupported: skip}
	if _, _, err := machinetest.LoadFile(t, o, file, "SELECT 21"); err == nil || !strings.Contains(err.Error(), "databases") {
		t.Errorf("SELECT 21: %v", err)
	}
	l, _, err := machinetest.LoadFile(t, o, file, "SELECT 20", "APPEND k w")
	if err != nil {
		t.Fatal(err)
	}
	l.DB = 20
	wantReplies(l, "GET k", `"vw"`)
}

// TestLoadUnsupported has files without a checksum. Each has one thing that cannot be loaded, and then the key k.
func TestLoadUnsupported(t *testing.T) {
	t.Parallel()
	const k, end = "\x00\x01k\x01v", "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	for _, c := range []struct{ file, command, want string }{
		{"REDIS0010\x07\x04temp\x81\x82\xb6\xa9\x85\xd6\xad\x68\x03\x02\x05\x00" + k, "PING", `at byte 9: key "temp"`},
		{"REDIS0010\xf5\x1e#!lua name=l\nwhile true do end" + k, "PING", "library of functions"},
		{"REDIS0010" + k, "GRAPH.QUERY a b c", `unknown command "GRAPH.QUERY"`},
		{"REDIS0010" + k, "LPUSH k x", "WRONGTYPE"},
		{"VALKEY080\xf2*1\r\n$6\r\nNOSUCH\r\n" + k, "PING", `unknown command "NOSUCH"`},
	} {
		if _, _, err := machinetest.LoadFile(t, fsm.LoadOptions{}, []byte(c.file+end), c.command); err == nil ||
			!strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: error %v, want one with %q", c.file, err, c.want)
		}
		_, s, err := machinetest.LoadFile(t, fsm.LoadOptions{Unsupported: func(error) error { return nil }}, []byte(c.file+end), c.command)
		if err != nil || s.Skipped != 1 || s.Keys != 1 {
			t.Errorf("%q, with skipping: %+v, error %v", c.file, s, err)
		}
	}
	l, _, err := machinetest.LoadFile(t, fsm.LoadOptions{},
		[]byte("VALKEY080\xfe\x02"+k+"\xf2*3\r\n$6\r\nAPPEND\r\n$1\r\nk\r\n$1\r\nw\r\n"+end))
	if err != nil {
		t.Fatal(err)
	}
	l.DB = 2
	wantReplies(l, "GET k", `"vw"`)
}

// TestLoadEqualsItsSnapshot: the first node goes on with what it has loaded, and the others with its snapshot.
func TestLoadEqualsItsSnapshot(t *testing.T) {
	t.Parallel()
	file := machinetest.FileOfRedis(t, func(out *snapshot.Writer) {
		out.Function([]byte("#!lua name=l\nredis.register_function('f', function() return 7 end)"))
		for i := range 100 {
			writeStringKey(out, strconv.Itoa(i))
		}
	})
	first, s, err := machinetest.LoadFile(t, fsm.LoadOptions{Seed: 42}, file, "SADD s a b c d", "EVAL return(1) 0")
	if err != nil || s.Libraries != 1 || scripting.Libraries(first.State()).All()[0].Steps == 0 {
		t.Fatalf("%+v, error %v; want a library that was loaded by the newest rules", s, err)
	}
	other := &machinetest.Log{T: t, M: fsm.New(), Index: first.Index, Stamp: first.Stamp}
	if err := other.M.Restore(bytes.NewReader(first.Image())); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"SPOP s", "KEYS *", "FCALL f 0"} {
		if a, b := first.Ask(strings.Fields(command)...), other.Ask(strings.Fields(command)...); a != b {
			t.Errorf("%s: %s on the first node, %s on another", command, a, b)
		}
	}
	if !bytes.Equal(first.Image(), other.Image()) {
		t.Error("the snapshots differ")
	}
}

// oldCluster returns a machine that has all kinds of state.
func oldCluster(t *testing.T) *machinetest.Log {
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel), fsm.SetNode("n1", "host:1"), fsm.SetUser("alice", []string{"on"}), fsm.StartReplication(),
		fsm.SetParameters(fsm.Setting{Name: fsm.ParamRequirePass, Value: "old"}, fsm.Setting{Name: fsm.ParamMaxMemory, Value: "1000000000"},
			fsm.Setting{Name: fsm.ParamDatabases, Value: "20"}))
	l.Apply(nil, fsm.LocateNode("n1", "north", "rack7"))
	l.Ask("HSET", "h", "a", "1")
	l.Ask("HPEXPIREAT", "h", "1800000000000", "FIELDS", "1", "a")
	l.Ask("SCRIPT", "LOAD", "return 1")
	l.NewClient(1).Ask("BLPOP", "list", "0")
	parts, _ := fsm.Split("upload", l.ItemOf("SET", "k", strings.Repeat("x", 3000)), 1024)
	for part := range parts {
		l.Apply(nil, part)
	}
	l.Index++
	l.M.Skip(l.Index, 1, "9:abc")
	return l
}

func TestLoadOwnSnapshot(t *testing.T) {
	t.Parallel()
	file := oldCluster(t).Image()
	l, s, err := machinetest.LoadFile(t,
		fsm.LoadOptions{Settings: []fsm.Setting{{Name: fsm.ParamMaxMemory, Value: "0"}, {Name: fsm.ParamRequirePass, Value: ""}}}, file)
	if err != nil || !s.Own {
		t.Fatalf("%+v, error %v", s, err)
	}
	image := l.Image()
	for _, name := range []string{"redraft-node-", "redraft-zone-", "redraft-machine-", "redraft-waiting", "redraft-skipped",
		"redraft-upload"} {
		if !bytes.Contains(file, []byte(name)) || bytes.Contains(image, []byte(name)) {
			t.Errorf("%s must be in the old snapshot, and not in the new one", name)
		}
	}
	if index, _ := l.M.Applied(); index != 1 || l.M.Clock() != machinetest.LoadTime || l.M.Replication().ID != "" ||
		state.Of[watch.Changes](l.State()).Len() > 0 {
		t.Errorf("index %d, clock %d, stream %+v, %d recent changes", index, l.M.Clock(), l.M.Replication(),
			state.Of[watch.Changes](l.State()).Len())
	}
	users := l.M.Access().Users
	if limit, _ := l.M.Setting(fsm.ParamMaxMemory); limit != "1000000000" || l.M.Databases() != 20 {
		t.Errorf("maxmemory is %s, and there are %d databases", limit, l.M.Databases())
	}
	if users.Named("alice") == nil || users.Named(acl.Default).NeedsNoAuth() || l.M.Access().Index == 0 {
		t.Error("the users of the file are not in force")
	}
	wantReplies(l, "HPEXPIRETIME h FIELDS 1 a", "1800000000000", "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0", ":1")
}

// TestLoadConfigurationWins: what the configuration sets explicitly replaces what a snapshot has.
func TestLoadConfigurationWins(t *testing.T) {
	t.Parallel()
	file := oldCluster(t).Image()
	o := fsm.LoadOptions{Settings: []fsm.Setting{{Name: fsm.ParamDatabases, Value: "2"}, {Name: fsm.ParamRequirePass, Value: "new"}},
		Fixed: []string{fsm.ParamDatabases, fsm.ParamRequirePass}}
	l, _, err := machinetest.LoadFile(t, o, file)
	if err != nil {
		t.Fatal(err)
	}
	users := l.M.Access().Users
	if u := users.Named(acl.Default); !u.CheckPassword([]byte("new")) || u.CheckPassword([]byte("old")) || users.Named("alice") == nil {
		t.Error("want the users of the file, with the new password")
	}
	if l.M.Databases() != 2 {
		t.Errorf("there are %d databases", l.M.Databases())
	}
	l, _, err = machinetest.LoadFile(t, fsm.LoadOptions{Users: acl.New()}, file)
	if err != nil || l.M.Access().Users.Named("alice") != nil {
		t.Errorf("the users of the configuration have not replaced those of the file, error %v", err)
	}
}
