package interop

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/server/resp/client"
)

// TestBackupAndRestore: a backup and the archive must bring back all that a cluster had, even after a crash of its node.
func TestBackupAndRestore(t *testing.T) { harness.Simulated(t, testBackupAndRestore) }

func testBackupAndRestore(t *harness.T) {
	files := t.TempDir()
	file, archive := filepath.Join(files, "backup.rdb"), filepath.Join(files, "archive")
	p := t.NewNode("old", "--archive-dir", archive).Start().Ready()
	p.Must("ACL", "SETUSER", "saver", "on", ">secret", "+raft|backup")
	p.Must("ACL", "SETUSER", "reader", "on", ">secret", "+@all", "-@admin", "~*")
	p.Must("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu")
	p.Must("HSET", "hash", "field", "v")
	p.Must("HEXPIREAT", "hash", "4000000000", "FIELDS", "1", "field")
	p.Must("SETRANGE", "large", "2000000", "x") // several replies
	t.MustRefuse("NOPERM", "backup", "--from", p.Addr, "--user", "reader", "--pass", "secret", file)
	t.MustRefuse("not a backup", "backup", "--from", p.Addr, p.Log)
	t.MustRun("backup", "--from", p.Addr, "--user", "saver", "--pass", "secret", file)

	p.Must("INCR", "counter")
	p.Kill()
	p.Start().Ready()
	p.Must("EVAL", "redis.pcall('client', 'id') return redis.call('incr', 'counter')", "0")
	p.Must("SET", "short", "v", "PX", "1")
	before := p.AppliedIndex()
	oldID := p.Must("RAFT", "STATUS")
	p.Must("FLUSHALL")
	p.Stop() // this archives the last entries
	bases, _ := filepath.Glob(filepath.Join(archive, "*", "base-*"))
	for _, base := range bases { // so that the backup is used
		if err := os.Remove(base); err != nil {
			t.Fatal(err)
		}
	}

	t.MustRefuse("belongs to a cluster already", p.RestoreArgs("--to-latest")...)
	q := t.NewNode("new")
	t.MustRefuse("the archive ends with entry", q.RestoreArgs("--to-time", "2200-01-01T00:00:00Z", "--from", files)...)
	t.MustRefuse("give one of", q.RestoreArgs("--from", files)...)
	if out := t.MustRun(q.RestoreArgs("--to-index="+before, "--from", file, "--from", archive)...); !strings.Contains(out, "backup.rdb") {
		t.Errorf("the backup was not the base: %s", out)
	}
	q.Start().Ready()
	got := fmt.Sprintln(q.Must("MGET", "counter", "short"), q.Must("STRLEN", "large"), q.Must("HEXPIRETIME", "hash", "FIELDS", "1", "field"),
		q.Must("ACL", "USERS"), q.Must("CONFIG", "GET", "maxmemory-policy"))
	if want := "[2 <nil>] 2000001 [4000000000] [default reader saver] [maxmemory-policy allkeys-lfu]\n"; got != want {
		t.Errorf("the new cluster has %swant %s", got, want)
	}
	for _, id := range []string{"cluster_id", "node_id"} {
		if client.Field(q.Must("RAFT", "STATUS"), id) == client.Field(oldID, id) {
			t.Errorf("the %s is the old one", id)
		}
	}
}

// TestBackupFailuresShow: a node must continue without its directories for backups, say so, and catch up when they exist.
func TestBackupFailuresShow(t *testing.T) { harness.Simulated(t, testBackupFailuresShow) }

func testBackupFailuresShow(t *harness.T) {
	dir := filepath.Join(t.TempDir(), "backups")
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	p := t.NewNode("node", "--backup-dir", dir, "--archive-dir", dir, "--repl-backlog-size", "1").Start().Ready()
	p.AwaitInfo("backup_last_status", "err")
	p.AwaitInfo("archive_last_status", "err")
	p.Must("SET", "a", "1")
	p.Must("SAVE")
	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	p.AwaitInfo("backup_last_status", "ok")
	p.AwaitArchived()
	p.Stop()
	first, _ := filepath.Glob(filepath.Join(dir, "*", strings.Repeat("0", 19)+"1-*.entries"))
	backups, _ := filepath.Glob(filepath.Join(dir, "*", "backup-*.rdb"))
	if log := p.LogText(); len(first) != 1 || len(backups) == 0 || !strings.Contains(log, "a backup cannot be written") ||
		!strings.Contains(log, "the archive cannot be written") {
		t.Fatalf("the first file of the archive is %v, and the backups are %v", first, backups)
	}
	t.MustRun("check", backups[0])
}

// TestDumpFile: dump.rdb has the newest snapshot when SAVE returns, and a file of the user stays.
func TestDumpFile(t *testing.T) { harness.Simulated(t, testDumpFile) }

func testDumpFile(t *harness.T) {
	p := t.NewNode("node", "--dbfilename", "my.rdb").Start().Ready()
	path := filepath.Join(p.Dir(), "my.rdb")
	saveAndFind := func(value string) bool {
		p.Must("SET", "key", value)
		p.Must("SAVE")
		content, err := os.ReadFile(path)
		return err == nil && strings.Contains(string(content), value)
	}
	if !saveAndFind("first value") || !saveAndFind("second value") {
		t.Fatal("the file does not have the newest snapshot")
	}
	t.MustRun("check", path)
	if err := errors.Join(os.Remove(path), os.WriteFile(path, []byte("a file of the user"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if saveAndFind("third value") {
		t.Error("the file of the user was replaced")
	}
	p.AwaitInfo("rdb_file_status", "foreign")
}

// TestCopyOverDump: a file that is copied over dump.rdb lands in the newest snapshot. The node must not mistake it for that snapshot.
func TestCopyOverDump(t *testing.T) { harness.Simulated(t, testCopyOverDump) }

func testCopyOverDump(t *harness.T) {
	p := t.NewNode("node").Start().Ready()
	p.Must("SET", "k", "own")
	p.Must("SAVE")
	p.Kill()
	p.PutFile("dump.rdb", harness.RDBWith("copied"))
	p.WantStart("own", "start with --restore and an empty --dir")
}
