package admin

import (
	"errors"
	"io"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cluster/waitlock"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
)

const (
	// backupChunk is the maximum number of bytes that RAFT BACKUP NEXT returns.
	backupChunk = 512 << 10
	// backupIdle is how long a backup stays open while its client asks for nothing. The open file keeps the disk space of a snapshot in
	// use, even after the snapshot is removed.
	backupIdle = time.Minute
)

const (
	errNoBackups = "ERR this server takes no backups"
	errNoBackup  = "ERR no backup is open on this connection, or it was not read for a minute: begin with RAFT BACKUP BEGIN"
)

// download is the backup that a client is fetching. It needs a mutex because the idle timer closes the backup from another goroutine.
type download struct {
	mu     waitlock.Mutex
	backup io.ReadCloser // nil if there is none
	idle   *time.Timer
}

// raftBackup lets a client fetch a backup piece by piece, with ordinary replies. So the client sets the pace, and the server holds no more
// than the pieces that the client has asked for.
func (rf *Raft) raftBackup(caller session.Caller, args [][]byte, out reply.Sink) {
	switch strings.ToLower(string(args[2])) {
	case "begin":
		rf.beginBackup(caller, out)
	case "next":
		if d, ok := caller.Resource().(*download); ok {
			d.next(out)
		} else {
			out.Error(errNoBackup)
		}
	default:
		out.Error(errs.Syntax)
	}
}

// beginBackup opens a backup in place of the session's previous one, and replies with its size.
func (rf *Raft) beginBackup(caller session.Caller, out reply.Sink) {
	if rf.Backups == nil {
		out.Error(errNoBackups)
		return
	}
	caller.SetResource(nil)
	caller.HandOff() // taking a snapshot is slow
	backup, size, err := rf.Backups.Open(rf.Node.Ctx)
	if err != nil {
		out.Error("ERR " + errs.OneLine(err.Error()))
		return
	}
	d := new(download)
	d.begin(backup, backupIdle)
	caller.SetResource(d)
	out.Int(size)
}

// begin sets the backup to fetch, and starts the idle timer, which closes the backup unless next is called within timeout. Each call of
// next restarts the timer with backupIdle.
func (d *download) begin(backup io.ReadCloser, timeout time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.backup = backup
	d.idle = time.AfterFunc(timeout, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.backup == backup {
			d.closeLocked()
		}
	})
}

// next replies with the next piece. After the last piece it replies with an empty string, and closes the backup.
func (d *download) next(out reply.Sink) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.backup == nil {
		out.Error(errNoBackup)
		return
	}
	d.idle.Reset(backupIdle)
	piece := make([]byte, backupChunk)
	n, err := 0, error(nil)
	for n < len(piece) && err == nil {
		var bytesRead int
		bytesRead, err = d.backup.Read(piece[n:])
		n += bytesRead
	}
	if err != nil && !errors.Is(err, io.EOF) {
		d.closeLocked()
		out.Error("ERR the backup cannot be read; try again, or ask another node: " + err.Error())
		return
	}
	if n == 0 {
		d.closeLocked()
	}
	out.Bulk(piece[:n])
}

// Release implements session.Resource. It closes the backup, if it is still open.
func (d *download) Release() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closeLocked()
}

func (d *download) closeLocked() {
	if d.backup != nil {
		d.idle.Stop()
		_ = d.backup.Close() // the backup was only read
		d.backup = nil
	}
}
