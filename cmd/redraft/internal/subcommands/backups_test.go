package subcommands

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/server/resp/client"
	"github.com/redraftdb/redraft/snapshot"
)

func TestBackupFromRedis(t *testing.T) {
	ours, theirs := net.Pipe()
	defer ours.Close()
	d := &download{env: &cli.Env{Stderr: io.Discard}, timeout: time.Hour, client: client.New(ours)}
	go func() { _, _ = io.Copy(io.Discard, theirs) }()
	go func() {
		_, _ = io.WriteString(theirs, "-ERR unknown command 'RAFT', with args beginning with: 'BACKUP'\r\n")
	}()
	if err := d.save(t.Context(), "unused"); err == nil || !strings.Contains(err.Error(), "redis-cli --rdb") {
		t.Error(err)
	}
}

// TestBackupLongerThanAnnounced: the transactions that a sharded cluster finishes for a backup may make it larger than its snapshots.
func TestBackupLongerThanAnnounced(t *testing.T) {
	var file bytes.Buffer
	w := snapshot.NewWriter(&file)
	w.Header()
	w.Aux("redraft-cluster", []byte("cluster"))
	w.Aux("redraft-index", []byte("1"))
	w.Aux("redraft-clock", []byte("1"))
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	ours, theirs := net.Pipe()
	defer ours.Close()
	go func() { _, _ = io.Copy(io.Discard, theirs) }()
	go func() { _, _ = fmt.Fprintf(theirs, ":10\r\n$%d\r\n%s\r\n$0\r\n\r\n", file.Len(), file.Bytes()) }()

	var saved bytes.Buffer
	d := &download{env: &cli.Env{Stdout: &saved, Stderr: io.Discard}, access: new(backup.Access), timeout: time.Hour, client: client.New(ours)}
	if err := d.save(t.Context(), toStdout); err != nil || !bytes.Equal(saved.Bytes(), file.Bytes()) {
		t.Errorf("%d of %d bytes were saved: %v", saved.Len(), file.Len(), err)
	}
}

func TestBackupRetriesOnlyTransientErrors(t *testing.T) {
	for text, want := range map[string]bool{
		"ERR this server takes no backups":                                     false,
		"ERR syntax error":                                                     false,
		"ERR taking a snapshot: mkdir snapshots: permission denied":            false,
		"ERR group 2 gives no snapshot: write state: no space left on device":  false,
		"ERR the groups [2] are abandoned: finish with RAFT SALVAGE first":     false,
		"NOPERM this user has no permissions to run the 'raft|backup' command": false,
		"ERR group 2 gives no snapshot: connection refused":                    true,
		"ERR the backup cannot be read; try again, or ask another node: EOF":   true,
		"ERR no group has owned the slots 1-5 for some time: see RAFT MOVES":   true,
		"ERR taking a snapshot: context canceled":                              true,
		"LOADING Redis is loading the dataset in memory":                       true,
	} {
		if got := isTransient(client.Error(text)); got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}
