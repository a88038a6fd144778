package fsm_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot"
)

// withHashes gives the machine a hash with a deadline of a field, and one without.
func withHashes(l *machinetest.Log) *machinetest.Log {
	l.RunLine("HSET plain f v")
	l.RunLine("HSET timed f v g w")
	l.RunLine("HPEXPIREAT timed 4102444800000 FIELDS 1 f")
	return l
}

// expectDumpVersions checks the versions of the payloads of the keys of withHashes.
func expectDumpVersions(l *machinetest.Log, when string, plain, timed int) {
	l.T.Helper()
	w := machinetest.Workload{Log: l}
	if a, b := snapshot.PayloadVersion(w.Dump("plain")), snapshot.PayloadVersion(w.Dump("timed")); a != plain || b != timed {
		l.T.Errorf("%s: got version %d, and %d with a deadline; want %d and %d", when, a, b, plain, timed)
	}
}

// TestDumpKeepsFieldDeadlines: while rdb-version was never set, DUMP and RESTORE lose nothing.
func TestDumpKeepsFieldDeadlines(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(call.LevelSafeguards))
	l.M.OnLeftOut(func(version int, what fsm.LeftOut) { t.Errorf("version %d has left out %+v", version, what) })
	withHashes(l).Do(reply.Discard, "RESTORE", "copy", "0", string((&machinetest.Workload{Log: l}).Dump("timed")))
	l.RunLine("EVAL redis.call('restore','scripted',0,redis.call('dump','timed')) 0")
	for _, key := range []string{"copy", "scripted"} {
		if got := l.Ask("HPEXPIRETIME", key, "FIELDS", "1", "f"); !strings.Contains(got, ":4102444800000") {
			t.Errorf("%s: got the deadline %q", key, got)
		}
	}
	if got, ok := l.M.Setting(fsm.ParamRDBVersion); got != "10" || !ok {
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
			l := machinetest.NewLog(t)
			l.Apply(nil, fsm.SetLevel(c.level))
			if c.set != "" {
				l.Config(fsm.ParamRDBVersion, c.set)
			}
			l.Apply(nil, fsm.SetLevel(call.LevelGroups))
			withHashes(l)
			if c.level < call.LevelSafeguards {
				expectDumpVersions(l, "before the upgrade", c.plain, c.plain)
				if !bytes.Contains(l.Image(), []byte(fsm.ParamRDBVersion)) {
					t.Error("the snapshot lacks the parameter, which that of an earlier version has")
				}
			}
			backup, late := l.Image(), *l // late is a node that gets a snapshot
			late.Restart()
			for _, node := range []*machinetest.Log{l, &late} {
				node.Apply(nil, fsm.SetLevel(call.LevelSafeguards))
				expectDumpVersions(node, "at the level", c.plain, c.timed)
				node.Restart()
				node.Apply(nil, fsm.SetLevel(call.LevelSafeguards))
				expectDumpVersions(node, "after a snapshot", c.plain, c.timed)
			}
			if got := string(exportFile(l)[:9]); c.plain == 10 && got != "REDIS0010" {
				t.Errorf("an export begins with %q", got)
			}

			group := machinetest.NewCopyLog(t)
			group.CopySharedFrom(l)
			group.Restart()
			if got := group.State().Settings.Data.DumpVersion(group.State().Level, 1); got != c.timed {
				t.Errorf("a data group has version %d", got)
			}

			restored := restoreBackup(t, backup)
			expectDumpVersions(restored, "from a backup", c.plain, c.timed)
			if got := restored.Ask("HPEXPIRETIME", "timed", "FIELDS", "1", "f"); !strings.Contains(got, ":4102444800000") {
				t.Errorf("a backup has the deadline %q", got)
			}
		})
	}
}

func restoreBackup(t *testing.T, file []byte) *machinetest.Log {
	l := machinetest.NewLog(t)
	loader, err := l.M.NewLoader(fsm.LoadOptions{Now: l.Stamp, Seed: 1})
	if err == nil {
		_, err = loader.ReadRDB(bytes.NewReader(file))
	}
	if err == nil {
		_, err = loader.Finish()
	}
	if err != nil {
		t.Fatal(err)
	}
	l.Index = 1
	return l
}

// TestStreamReportsLeftOutDeadlines: replicas keep their version, and each deadline that they do not get is reported.
func TestStreamReportsLeftOutDeadlines(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		settings []fsm.Setting
		want     int64
	}{
		{nil, 2},
		{[]fsm.Setting{{Name: "repl-redis-version", Value: "7.4"}}, 1}, // that in the payload
		{[]fsm.Setting{{Name: "repl-redis-version", Value: "7.4"}, {Name: fsm.ParamRDBVersion, Value: "12"}}, 0},
	} {
		l, got := machinetest.NewReplicationLog(t, c.settings...), int64(0)
		l.M.OnLeftOut(func(_ int, what fsm.LeftOut) { got += what.FieldDeadlines })
		withHashes(l.Log)
		db := l.State().Databases[0]
		ref, _ := db.Find([]byte("timed"))
		l.Do(reply.Discard, "RESTORE", "copy", "0", string(db.AppendPayload(nil, ref, snapshot.VersionFieldDeadlines)))
		if sent := l.Sent(); got != c.want || strings.Contains(sent, "v12") != (c.want == 0) {
			t.Errorf("%v: %d deadlines are reported, want %d; the stream is %s", c.settings, got, c.want, sent)
		}
	}
}
