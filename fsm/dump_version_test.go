package fsm

import (
	"bytes"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot"
)

// withHashes gives the machine a hash with a deadline of a field, and one without.
func (l *testLog) withHashes() *testLog {
	l.line("HSET plain f v")
	l.line("HSET timed f v g w")
	l.line("HPEXPIREAT timed 4102444800000 FIELDS 1 f")
	return l
}

// expectDumpVersions checks the versions of the payloads of the keys of withHashes.
func (l *testLog) expectDumpVersions(when string, plain, timed int) {
	l.t.Helper()
	w := workload{testLog: l}
	if a, b := snapshot.PayloadVersion(w.dump("plain")), snapshot.PayloadVersion(w.dump("timed")); a != plain || b != timed {
		l.t.Errorf("%s: got version %d, and %d with a deadline; want %d and %d", when, a, b, plain, timed)
	}
}

// TestDumpKeepsFieldDeadlines: while rdb-version was never set, DUMP and RESTORE lose nothing.
func TestDumpKeepsFieldDeadlines(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.apply(nil, SetLevel(call.LevelSafeguards))
	l.m.OnLeftOut(func(version int, what LeftOut) { t.Errorf("version %d has left out %+v", version, what) })
	l.withHashes().do(reply.Discard, "RESTORE", "copy", "0", string((&workload{testLog: l}).dump("timed")))
	l.line("EVAL redis.call('restore','scripted',0,redis.call('dump','timed')) 0")
	for _, key := range []string{"copy", "scripted"} {
		if got := l.ask("HPEXPIRETIME", key, "FIELDS", "1", "f"); !strings.Contains(got, ":4102444800000") {
			t.Errorf("%s: got the deadline %q", key, got)
		}
	}
	if got, ok := l.m.Setting(ParamRDBVersion); got != "10" || !ok {
		t.Errorf("got the setting %q, %v", got, ok)
	}
}

// TestDumpVersion follows rdb-version through snapshots, upgrades, backups and the shared state.
func TestDumpVersion(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name         string
		level        uint64
		set          string
		plain, timed int // at call.LevelSafeguards
	}{
		{"never set", call.LevelSafeguards, "", 10, 12},
		{"set to the default", call.LevelSafeguards, "10", 10, 10},
		{"set lower", call.LevelSafeguards, "9", 9, 9},
		{"set higher", call.LevelSafeguards, "80", 80, 80},
		{"created before the parameter", call.LevelFailover, "", 10, 12},
		{"created by an earlier version", call.LevelGroups, "10", 10, 12}, // which sets every parameter
		{"set with an earlier version", call.LevelGroups, "11", 11, 11},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newLog(t)
			l.apply(nil, SetLevel(c.level))
			if c.set != "" {
				l.config(ParamRDBVersion, c.set)
			}
			l.apply(nil, SetLevel(call.LevelGroups))
			l.withHashes()
			if c.level < call.LevelSafeguards {
				l.expectDumpVersions("before the upgrade", c.plain, c.plain)
				if !bytes.Contains(l.image(), []byte(ParamRDBVersion)) {
					t.Error("the snapshot lacks the parameter, which that of an earlier version has")
				}
			}
			backup, late := l.image(), *l // late is a node that gets a snapshot
			late.restart()
			for _, node := range []*testLog{l, &late} {
				node.apply(nil, SetLevel(call.LevelSafeguards))
				node.expectDumpVersions("at the level", c.plain, c.timed)
				node.restart()
				node.apply(nil, SetLevel(call.LevelSafeguards))
				node.expectDumpVersions("after a snapshot", c.plain, c.timed)
			}
			if got := string(l.exportFile()[:9]); c.plain == 10 && got != "REDIS0010" {
				t.Errorf("an export begins with %q", got)
			}

			group := newCopyLog(t)
			group.copyFrom(partsLog{l})
			group.restart()
			if got := group.m.state.parameters.data.DumpVersion(group.m.state.Level, 1); got != c.timed {
				t.Errorf("a data group has version %d", got)
			}

			restored := restoreBackup(t, backup)
			restored.expectDumpVersions("from a backup", c.plain, c.timed)
			if got := restored.ask("HPEXPIRETIME", "timed", "FIELDS", "1", "f"); !strings.Contains(got, ":4102444800000") {
				t.Errorf("a backup has the deadline %q", got)
			}
		})
	}
}

func restoreBackup(t *testing.T, file []byte) *testLog {
	l := newLog(t)
	loader, err := l.m.NewLoader(LoadOptions{Now: l.stamp, Seed: 1})
	if err == nil {
		_, err = loader.ReadRDB(bytes.NewReader(file))
	}
	if err == nil {
		_, err = loader.Finish()
	}
	if err != nil {
		t.Fatal(err)
	}
	l.index = 1
	return l
}

// TestStreamReportsLeftOutDeadlines: replicas keep their version, and each deadline that they do not get is reported.
func TestStreamReportsLeftOutDeadlines(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		settings []Setting
		want     int64
	}{
		{nil, 2},
		{[]Setting{{paramReplVersion, "7.4"}}, 1}, // that in the payload
		{[]Setting{{paramReplVersion, "7.4"}, {ParamRDBVersion, "12"}}, 0},
	} {
		l, got := newStreamLog(t, c.settings...), int64(0)
		l.m.OnLeftOut(func(_ int, what LeftOut) { got += what.FieldDeadlines })
		l.withHashes()
		db := l.m.state.Databases[0]
		ref, _ := db.Find([]byte("timed"))
		l.do(reply.Discard, "RESTORE", "copy", "0", string(db.AppendPayload(nil, ref, snapshot.VersionFieldDeadlines)))
		if sent := l.sent(); got != c.want || strings.Contains(sent, "v12") != (c.want == 0) {
			t.Errorf("%v: %d deadlines are reported, want %d; the stream is %s", c.settings, got, c.want, sent)
		}
	}
}
