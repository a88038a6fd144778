package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// mustRun runs a subcommand that has to succeed, and returns its standard output.
func mustRun(t *testing.T, args ...string) string {
	t.Helper()
	out, errs, status := execute(t, nil, program, args...)
	if status != 0 {
		t.Fatalf("redraft %q has failed: %s%s", args, out, errs)
	}
	if strings.Contains(errs, "level=INFO") {
		t.Errorf("redraft %q does not name the levels as a node does: %s", args, errs)
	}
	return out
}

// mustRefuse runs a subcommand that has to fail with a text.
func mustRefuse(t *testing.T, want string, args ...string) {
	t.Helper()
	if out, errs, status := execute(t, nil, program, args...); status == 0 || !strings.Contains(errs, want) {
		t.Fatalf("redraft %q has exited with %d, want an error with %q: %s%s", args, status, want, out, errs)
	}
}

// restoreArgs returns the command line that restores into the directory of a node.
func (p *process) restoreArgs(args ...string) []string {
	return slices.Concat([]string{"restore"}, args, p.args)
}

// appliedIndex returns the index of the last entry that a node has applied.
func (p *process) appliedIndex() string {
	p.t.Helper()
	index, err := p.status("applied_index")
	if err != nil {
		p.t.Fatal(err)
	}
	return index
}

// awaitArchived waits until the archive of a node has what the node has applied so far.
func (p *process) awaitArchived() {
	p.t.Helper()
	want, _ := strconv.Atoi(p.appliedIndex())
	eventually(p.t, p.name+" to archive its entries", func() error {
		text, err := p.infoField("archive_last_index")
		if got, _ := strconv.Atoi(text); err == nil && got < want {
			err = fmt.Errorf("the archive ends with entry %d of %d", got, want)
		}
		return err
	})
}

// TestBackupAndRestore: a backup and the archive must bring back all that a cluster had, also after a crash of its node.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	files := t.TempDir()
	file, archive := filepath.Join(files, "backup.rdb"), filepath.Join(files, "archive")
	p := newNode(t, "old", "--archive-dir", archive).start().ready()
	p.must("ACL", "SETUSER", "saver", "on", ">secret", "+raft|backup")
	p.must("ACL", "SETUSER", "reader", "on", ">secret", "+@all", "-@admin", "~*")
	p.must("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu")
	p.must("HSET", "hash", "field", "v")
	p.must("HEXPIREAT", "hash", "4000000000", "FIELDS", "1", "field")
	p.must("SETRANGE", "large", "2000000", "x") // several replies
	mustRefuse(t, "NOPERM", "backup", "--from", p.addr, "--user", "reader", "--pass", "secret", file)
	mustRefuse(t, "not a backup", "backup", "--from", p.addr, p.log)
	mustRun(t, "backup", "--from", p.addr, "--user", "saver", "--pass", "secret", file)

	p.must("INCR", "counter")
	p.kill()
	p.start().ready()
	p.must("EVAL", "redis.pcall('client', 'id') return redis.call('incr', 'counter')", "0")
	p.must("SET", "short", "v", "PX", "1")
	before, oldID := p.appliedIndex(), p.must("RAFT", "STATUS")
	p.must("FLUSHALL")
	p.stop() // which archives the last entries
	bases, _ := filepath.Glob(filepath.Join(archive, "*", "base-*"))
	for _, base := range bases { // so that the backup is used
		if err := os.Remove(base); err != nil {
			t.Fatal(err)
		}
	}

	mustRefuse(t, "belongs to a cluster already", p.restoreArgs("--to-latest")...)
	q := newNode(t, "new")
	mustRefuse(t, "the archive ends with entry", q.restoreArgs("--to-time", "2200-01-01T00:00:00Z", "--from", files)...)
	mustRefuse(t, "give one of", q.restoreArgs("--from", files)...)
	if out := mustRun(t, q.restoreArgs("--to-index="+before, "--from", file, "--from", archive)...); !strings.Contains(out, "backup.rdb") {
		t.Errorf("the backup was not the base: %s", out)
	}
	q.start().ready()
	got := fmt.Sprintln(q.must("MGET", "counter", "short"), q.must("STRLEN", "large"), q.must("HEXPIRETIME", "hash", "FIELDS", "1", "field"),
		q.must("ACL", "USERS"), q.must("CONFIG", "GET", "maxmemory-policy"))
	if want := "[2 <nil>] 2000001 [4000000000] [default reader saver] [maxmemory-policy allkeys-lfu]\n"; got != want {
		t.Errorf("the new cluster has %swant %s", got, want)
	}
	for _, id := range []string{"cluster_id", "node_id"} {
		if field(q.must("RAFT", "STATUS"), id) == field(oldID, id) {
			t.Errorf("the %s is the old one", id)
		}
	}
}

// TestBackupFailuresShow: a node must go on without its directories for backups, say so, and catch up when they are there.
func TestBackupFailuresShow(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "backups")
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	p := newNode(t, "node", "--backup-dir", dir, "--archive-dir", dir, "--repl-backlog-size", "1").start().ready()
	p.awaitInfo("backup_last_status", "err")
	p.awaitInfo("archive_last_status", "err")
	p.must("SET", "a", "1")
	p.must("SAVE")
	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	p.awaitInfo("backup_last_status", "ok")
	p.awaitArchived()
	p.stop()
	first, _ := filepath.Glob(filepath.Join(dir, "*", strings.Repeat("0", 19)+"1-*.entries"))
	backups, _ := filepath.Glob(filepath.Join(dir, "*", "backup-*.rdb"))
	if log := p.logText(); len(first) != 1 || len(backups) == 0 || !strings.Contains(log, "a backup cannot be written") ||
		!strings.Contains(log, "the archive cannot be written") {
		t.Fatalf("the first file of the archive is %v, and the backups are %v", first, backups)
	}
	mustRun(t, "check", backups[0])
}

// TestDumpFile: dump.rdb has the newest snapshot when SAVE returns, and a file of the user stays.
func TestDumpFile(t *testing.T) {
	t.Parallel()
	p := newNode(t, "node", "--dbfilename", "my.rdb").start().ready()
	path := filepath.Join(p.dir(), "my.rdb")
	saveAndFind := func(value string) bool {
		p.must("SET", "key", value)
		p.must("SAVE")
		content, err := os.ReadFile(path)
		return err == nil && strings.Contains(string(content), value)
	}
	if !saveAndFind("first value") || !saveAndFind("second value") {
		t.Fatal("the file does not have the newest snapshot")
	}
	mustRun(t, "check", path)
	if err := errors.Join(os.Remove(path), os.WriteFile(path, []byte("a file of the user"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if saveAndFind("third value") {
		t.Error("the file of the user was replaced")
	}
	p.awaitInfo("rdb_file_status", "foreign")
}

// TestCopyOverDump: a file that is copied over dump.rdb lands in the newest snapshot. The node must not take it for that.
func TestCopyOverDump(t *testing.T) {
	t.Parallel()
	p := newNode(t, "node").start().ready()
	p.must("SET", "k", "own")
	p.must("SAVE")
	p.kill()
	p.putFile("dump.rdb", rdbWith("copied"))
	p.wantStart("own", "start with --restore and an empty --dir")
}
