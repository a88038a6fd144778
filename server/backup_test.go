package server

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/redraftdb/redraft/server/internal/errs"
)

// fakeBackups has one backup.
type fakeBackups struct {
	io.Reader
	closed chan struct{}
}

func newFakeBackups(r io.Reader) *fakeBackups { return &fakeBackups{r, make(chan struct{})} }

func (b *fakeBackups) NoteSpread() {}

func (b *fakeBackups) Open(context.Context) (io.ReadCloser, int64, error) { return b, 3, nil }
func (b *fakeBackups) Close() error                                       { close(b.closed); return nil }

func (b *fakeBackups) Status() BackupStatus {
	return BackupStatus{DumpFile: "foreign", Archived: 7, BackupErr: errors.New("no\r\nspace")}
}

func (b *fakeBackups) awaitClosed(t testing.TB) {
	t.Helper()
	select {
	case <-b.closed:
	case <-time.After(30 * time.Second):
		t.Fatal("the backup stays open")
	}
}

// startWithBackups returns a connection to a server with one backup.
func startWithBackups(t testing.TB, r io.Reader) (*client, *fakeBackups) {
	b := newFakeBackups(r)
	return startReady(t, Options{Backups: b}).dial(), b
}

func TestRaftBackup(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c, b := startWithBackups(t, iotest.OneByteReader(strings.NewReader("abc")))
		c.expect("raft backup next", "-"+errNoBackup)
		c.expect("raft backup all", "-"+errs.Syntax)
		c.expect("raft backup begin", ":3")
		c.expect("raft backup next", "abc")
		c.expect("raft backup next", "")
		b.awaitClosed(t)
		f := c.info("persistence")
		if f["rdb_file_status"] != "foreign" || f["archive_last_index"] != "7" || f["backup_last_status"] != "err" ||
			f["backup_last_error"] != "no space" || f["backup_last_time"] != "0" || f["archive_last_status"] != "ok" {
			t.Errorf("INFO is %v", f)
		}
	})
}

// TestBackupIsClosed: an error, the end of the connection, and a client that stops asking must all close the file.
func TestBackupIsClosed(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c, b := startWithBackups(t, io.MultiReader(strings.NewReader("a"), iotest.ErrReader(io.ErrUnexpectedEOF)))
		c.expect("raft backup begin", ":3")
		if got := c.do("raft backup next"); !strings.HasPrefix(got, "-ERR the backup cannot be read") {
			t.Errorf("a damaged backup is answered with %q", got)
		}
		b.awaitClosed(t)

		c, b = startWithBackups(t, strings.NewReader("abc"))
		c.expect("raft backup begin", ":3")
		c.expect("quit", "+OK")
		b.awaitClosed(t)

		c, b = startWithBackups(t, strings.NewReader("abc"))
		c.expect("raft backup begin", ":3")
		time.Sleep(time.Minute)
		b.awaitClosed(t)
	})
}

const errNoBackup = "ERR no backup is open on this connection, or it was not read for a minute: begin with RAFT BACKUP BEGIN"
