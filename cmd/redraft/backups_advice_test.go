package main

import (
	"bufio"
	"io"
	"net"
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
