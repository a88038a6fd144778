package fsm

import (
	"bytes"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/snapshot"
)

const loadTime = 1_600_000_000_000 // before the clock of a testLog

// loadFile returns a log whose machine begins with an RDB file and some commands.
func loadFile(t *testing.T, o LoadOptions, file []byte, commands ...string) (*testLog, LoadSummary, error) {
	t.Helper()
	l := newLog(t)
	if o.Now == 0 {
		o.Now = loadTime
	}
	l.index, l.stamp = 1, o.Now
	loader, err := l.m.NewLoader(o)
	if err != nil {
		t.Fatal(err)
	}
	_, err = loader.ReadRDB(bytes.NewReader(file))
	var stream ForeignStream
	for i := 0; err == nil && i < len(commands); i++ {
		err = loader.Run(&stream, bytesOf(strings.Fields(commands[i])))
	}
	if err != nil {
		if index, _ := l.m.Applied(); index != 0 || l.m.state.keys() != 0 {
			t.Errorf("the machine has changed, although the loading has failed: %v", err)
		}
		return l, LoadSummary{}, err
	}
	s, err := loader.Finish()
	l.check()
	return l, s, err
}

// fileOfRedis returns an RDB file of another server, whose entries write writes.
func fileOfRedis(t *testing.T, write func(out *snapshot.Writer)) []byte {
	var b bytes.Buffer
	out := snapshot.NewWriter(&b)
	out.Header()
	write(out)
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func writeStringKey(out *snapshot.Writer, key string) {
	out.Key(snapshot.TypeString, []byte(key))
	out.String([]byte("v"))
}

// wantReplies checks that the reply to each command ends with a line.
func wantReplies(l *testLog, pairs ...string) {
	l.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if got := l.ask(strings.Fields(pairs[i])...); !strings.HasSuffix(got, pairs[i+1]+"\n") {
			l.t.Errorf("%s: %s, want %s", pairs[i], got, pairs[i+1])
		}
	}
}

// TestLoadExpired: what has expired is left out only at the end, because a later command may have saved it in time.
func TestLoadExpired(t *testing.T) {
	t.Parallel()
	file := fileOfRedis(t, func(out *snapshot.Writer) {
		for key, at := range map[string]int64{"past": loadTime - 1, "epoch": 0, "saved": loadTime - 1, "future": loadTime + 5} {
			out.ExpireMS(at)
			writeStringKey(out, key)
		}
	})
	l, s, err := loadFile(t, LoadOptions{}, file, "PERSIST saved", "SET n 1 PXAT 5", "INCR n", "HSET h a 1 b 2", "HPEXPIREAT h 5 FIELDS 1 a")
	if want := (LoadSummary{Keys: 3, ExpiredKeys: 3, ExpiredFields: 1, Commands: 5}); err != nil || s != want {
		t.Fatalf("got %+v, error %v, want %+v", s, err, want)
	}
	wantReplies(l, "EXISTS past epoch n", ":0", "PTTL saved", ":-1", "PTTL future", ":5", "HLEN h", ":1")
}

func TestLoadLargeLibrary(t *testing.T) {
	t.Parallel()
	source := "#!lua name=large\nredis.register_function('f', function() return 1 end)" + strings.Repeat(" ", 2<<20)
	l, _, err := loadFile(t, LoadOptions{}, fileOfRedis(t, func(out *snapshot.Writer) { out.Function([]byte(source)) }))
	if err != nil {
		t.Fatal(err)
	}
	l.restart()
	wantReplies(l, "FCALL f 0", ":1")
}

func TestLoadDatabases(t *testing.T) {
	t.Parallel()
	file := fileOfRedis(t, func(out *snapshot.Writer) {
		out.SelectDB(20)
		writeStringKey(out, "k")
	})
	skip := func(error) error { return nil }
	if _, _, err := loadFile(t, LoadOptions{Unsupported: skip}, file); err == nil || !strings.Contains(err.Error(), "--databases 21") {
		t.Errorf("a key in database 20: %v", err)
	}
	o := LoadOptions{Settings: []Setting{{ParamDatabases, "21"}}, Unsupported: skip}
	if _, _, err := loadFile(t, o, file, "SELECT 21"); err == nil || !strings.Contains(err.Error(), "databases") {
		t.Errorf("SELECT 21: %v", err)
	}
	l, _, err := loadFile(t, o, file, "SELECT 20", "APPEND k w")
	if err != nil {
		t.Fatal(err)
	}
	l.db = 20
	wantReplies(l, "GET k", `"vw"`)
}

// TestLoadUnsupported has files without a checksum. Each has one thing that cannot be loaded, and then the key k.
func TestLoadUnsupported(t *testing.T) {
	t.Parallel()
	const k, end = "\x00\x01k\x01v", "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	for _, c := range []struct{ file, command, want string }{
		{"REDIS0010\x07\x04temp\x81\x4d\x20\xc1\xf9\x36\x0f\x10\x03\x02\x05\x00" + k, "PING", `at byte 9: key "temp"`},
		{"REDIS0010\xf5\x1e#!lua name=l\nwhile true do end" + k, "PING", "library of functions"},
		{"REDIS0010" + k, "TS.ADD a b c", `unknown command "TS.ADD"`},
		{"REDIS0010" + k, "LPUSH k x", "WRONGTYPE"},
		{"VALKEY080\xf2*1\r\n$6\r\nNOSUCH\r\n" + k, "PING", `unknown command "NOSUCH"`},
	} {
		if _, _, err := loadFile(t, LoadOptions{}, []byte(c.file+end), c.command); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: error %v, want one with %q", c.file, err, c.want)
		}
		_, s, err := loadFile(t, LoadOptions{Unsupported: func(error) error { return nil }}, []byte(c.file+end), c.command)
		if err != nil || s.Skipped != 1 || s.Keys != 1 {
			t.Errorf("%q, with skipping: %+v, error %v", c.file, s, err)
		}
	}
	l, _, err := loadFile(t, LoadOptions{}, []byte("VALKEY080\xfe\x02"+k+"\xf2*3\r\n$6\r\nAPPEND\r\n$1\r\nk\r\n$1\r\nw\r\n"+end))
	if err != nil {
		t.Fatal(err)
	}
	l.db = 2
	wantReplies(l, "GET k", `"vw"`)
}

// TestLoadEqualsItsSnapshot: the first node goes on with what it has loaded, and the others with its snapshot.
func TestLoadEqualsItsSnapshot(t *testing.T) {
	t.Parallel()
	file := fileOfRedis(t, func(out *snapshot.Writer) {
		out.Function([]byte("#!lua name=l\nredis.register_function('f', function() return 7 end)"))
		for i := range 100 {
			writeStringKey(out, strconv.Itoa(i))
		}
	})
	first, s, err := loadFile(t, LoadOptions{Seed: 42}, file, "SADD s a b c d", "EVAL return(1) 0")
	if err != nil || s.Libraries != 1 || first.m.state.functions.All()[0].Steps == 0 {
		t.Fatalf("%+v, error %v; want a library that was loaded by the newest rules", s, err)
	}
	other := &testLog{t: t, m: New(), index: first.index, stamp: first.stamp}
	if err := other.m.Restore(bytes.NewReader(first.image())); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"SPOP s", "KEYS *", "FCALL f 0"} {
		if a, b := first.ask(strings.Fields(command)...), other.ask(strings.Fields(command)...); a != b {
			t.Errorf("%s: %s on the first node, %s on another", command, a, b)
		}
	}
	if !bytes.Equal(first.image(), other.image()) {
		t.Error("the snapshots differ")
	}
}

// oldCluster returns a machine that has all kinds of state.
func oldCluster(t *testing.T) *testLog {
	l := newLog(t)
	l.apply(nil, SetLevel(NewestLevel), SetNode("n1", "host:1"), SetUser("alice", []string{"on"}), StartReplication(),
		SetParameters(Setting{ParamRequirePass, "old"}, Setting{ParamMaxMemory, "1000000000"}, Setting{ParamDatabases, "20"}))
	l.ask("HSET", "h", "a", "1")
	l.ask("HPEXPIREAT", "h", "1800000000000", "FIELDS", "1", "a")
	l.ask("SCRIPT", "LOAD", "return 1")
	l.client(1).ask("BLPOP", "list", "0")
	parts, _ := Split("upload", l.itemOf("SET", "k", strings.Repeat("x", 3000)), 1024)
	for part := range parts {
		l.apply(nil, part)
	}
	l.index++
	l.m.Skip(l.index, 1, "9:abc")
	return l
}

func TestLoadOwnSnapshot(t *testing.T) {
	t.Parallel()
	file := oldCluster(t).image()
	l, s, err := loadFile(t, LoadOptions{Settings: []Setting{{ParamMaxMemory, "0"}, {ParamRequirePass, ""}}}, file)
	if err != nil || !s.Own {
		t.Fatalf("%+v, error %v", s, err)
	}
	image := l.image()
	for _, name := range []string{auxNode, auxWaiting, auxSkipped, auxUpload} {
		if !bytes.Contains(file, []byte(name)) || bytes.Contains(image, []byte(name)) {
			t.Errorf("%s must be in the old snapshot, and not in the new one", name)
		}
	}
	if index, _ := l.m.Applied(); index != 1 || l.m.Clock() != loadTime || l.m.Replication().ID != "" || l.m.state.recent.Len() > 0 {
		t.Errorf("index %d, clock %d, stream %+v, %d recent changes", index, l.m.Clock(), l.m.Replication(), l.m.state.recent.Len())
	}
	users := l.m.Access().Users
	if limit, _ := l.m.Setting(ParamMaxMemory); limit != "1000000000" || l.m.Databases() != 20 {
		t.Errorf("maxmemory is %s, and there are %d databases", limit, l.m.Databases())
	}
	if users.Named("alice") == nil || users.Named(acl.Default).NeedsNoAuth() || l.m.Access().Index == 0 {
		t.Error("the users of the file are not in force")
	}
	wantReplies(l, "HPEXPIRETIME h FIELDS 1 a", "1800000000000", "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0", ":1")
}

// TestLoadConfigurationWins: what the configuration sets explicitly replaces what a snapshot has.
func TestLoadConfigurationWins(t *testing.T) {
	t.Parallel()
	file := oldCluster(t).image()
	o := LoadOptions{Settings: []Setting{{ParamDatabases, "2"}, {ParamRequirePass, "new"}}, Fixed: []string{ParamDatabases, ParamRequirePass}}
	l, _, err := loadFile(t, o, file)
	if err != nil {
		t.Fatal(err)
	}
	users := l.m.Access().Users
	if u := users.Named(acl.Default); !u.CheckPassword([]byte("new")) || u.CheckPassword([]byte("old")) || users.Named("alice") == nil {
		t.Error("want the users of the file, with the new password")
	}
	if l.m.Databases() != 2 {
		t.Errorf("there are %d databases", l.m.Databases())
	}
	l, _, err = loadFile(t, LoadOptions{Users: acl.New()}, file)
	if err != nil || l.m.Access().Users.Named("alice") != nil {
		t.Errorf("the users of the configuration have not replaced those of the file, error %v", err)
	}
}
