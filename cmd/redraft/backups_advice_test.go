package main

import (
	"bufio"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestBackupFromURL(t *testing.T) {
	n, file := newNode(t, "node").start(), filepath.Join(t.TempDir(), "b.rdb")
	n.ready().mustAll("ACL SETUSER backups on >secret +raft|backup", "CONFIG SET requirepass other")
	expectRun(t, 0, "backup --from redis://backups:secret@"+n.addr+" "+file, "checked")
	for _, from := range []string{"redis://:secret@", ":secret@", "http://:secret@", "secret:"} {
		if out := expectRun(t, 1, "backup --from "+from+n.addr+" "+file); strings.Contains(out, "secret") {
			t.Errorf("%s: the password is printed: %s", from, out)
		}
	}
	missing := filepath.Join(t.TempDir(), "missing")
	expectRun(t, 1, "backup --from "+n.addr+" "+missing+"/b.rdb", "the directory "+missing+" does not exist")
}

func TestBackupFromRedis(t *testing.T) {
	ours, theirs := net.Pipe()
	d := &download{user: "default", timeout: time.Hour}
	d.client = &client{ours, bufio.NewReader(strings.NewReader("-ERR unknown command 'RAFT', with args beginning with: 'BACKUP'\r\n"))}
	defer d.client.close()
	go func() { _, _ = io.Copy(io.Discard, theirs) }()
	if err := d.save("unused"); err == nil || !strings.Contains(err.Error(), "redis-cli --rdb") {
		t.Error(err)
	}
}

func TestAdviceAboutBackups(t *testing.T) {
	expectRun(t, 1, "restore b.rdb", "redraft --restore FILE")
	for flags, warns := range map[string]bool{"": false, "--backup-schedule 6h": true, "--backup-schedule 6h --backup-dir b": false} {
		if out := expectRun(t, 0, "--check-config "+flags); strings.Contains(out, "set backup-dir") != warns {
			t.Errorf("%q: %s", flags, out)
		}
	}
}

func TestFlushIsLogged(t *testing.T) {
	n := newNode(t, "node").start()
	n.ready().mustAll("SET k v", "FLUSHALL", "MULTI", "SET k v", "SWAPDB 0 1", "EXEC", "FLUSHDB")
	n.awaitOutput("command=flushdb", 1)
	found := regexp.MustCompile(`databases" command=(\w+) client=127\S+ user=default index=(\d+)`).FindAllStringSubmatch(n.logText(), -1)
	if len(found) != 3 || found[0][1] != "flushall" || found[1][1] != "swapdb" || found[0][2] == found[1][2] || found[1][2] == found[2][2] {
		t.Errorf("got %q in the log:\n%s", found, n.logText())
	}
}

// TestHostIsNoRequestForHelp: -h names the host in redis-cli. A script that uses it must fail, and not succeed without a backup.
func TestHostIsNoRequestForHelp(t *testing.T) {
	for _, args := range []string{"backup -h 10.0.0.1 b.rdb", "ping -h 10.0.0.1", "ping -host 10.0.0.1", "compare -h10.0.0.1",
		"restore --to-latest -h 10.0.0.1"} {
		expectRun(t, 1, args, "-h does not name a host")
	}
	for _, args := range []string{"check -h", "check --help x", "help check"} {
		if out := expectRun(t, 0, args, "redraft check FILE…", "undamaged"); strings.Contains(out, "redraft import") {
			t.Errorf("%s prints the help of other subcommands:\n%s", args, out)
		}
	}
}

func TestAdviceAboutWrongFiles(t *testing.T) {
	dir := t.TempDir()
	const entries = "00000000000000000001-5701b86430f6cc22ba03fecca4a6da9d960f8aff.partial"
	for name, content := range map[string]string{"dump.rdb": "REDIS0010\xfe\x00\x00\x01k\x09abcdefg", entries: "REDRAFT-ARCHIVE1"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	dump := filepath.Join(dir, "dump.rdb")
	expectRun(t, 1, dump, "--restore "+dump)
	expectRun(t, 1, "check "+dump, "cut off")
	expectRun(t, 1, "check "+filepath.Join(dir, entries), "redraft restore --to-latest")
	expectRun(t, 1, "restore --to-latest --from "+dump, "redraft --restore FILE")
	expectRun(t, 1, "restore --to-latest --from "+dir+" "+dir, "its own --from")
	expectRun(t, 1, "backup -", "standard output")
}

// TestAdviceAboutJoiningRedis: whoever starts a node with replicaof and the address of Redis wants to migrate.
func TestAdviceAboutJoiningRedis(t *testing.T) {
	if advice := joinAdvice(replyError("ERR unknown command 'RAFT'")); !strings.Contains(advice, "send the command REPLICAOF") {
		t.Error(advice)
	}
}

// TestStepsAfterRestore: a node with bootstrap-expect does not start without --join, so restore must not advise that.
func TestStepsAfterRestore(t *testing.T) {
	n, file := newNode(t, "node").start().ready(), filepath.Join(t.TempDir(), "b.rdb")
	expectRun(t, 0, "backup --from "+n.addr+" "+file)
	restore := "restore --to-latest --from " + file + " --join 127.0.0.1:1 --dir "
	expectRun(t, 0, restore+t.TempDir(), "without --join this time")
	if out := expectRun(t, 0, restore+t.TempDir()+" --bootstrap-expect 3", "usual flags"); strings.Contains(out, "without --join") {
		t.Errorf("with bootstrap-expect, restore prints:\n%s", out)
	}
}
