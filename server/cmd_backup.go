package server

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cluster/waitlock"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// Backups is what the server needs of the node's backups. Its methods may be called from any goroutine.
type Backups interface {
	// Open returns a backup with everything that the cluster has acknowledged before the call, and its size in bytes. The reader
	// holds only files. The caller has to close it. In a spread cluster, the size is an upper bound.
	Open(ctx context.Context) (io.ReadCloser, int64, error)
	// Status returns at once.
	Status() BackupStatus
	// NoteSpread is called once a second while group 0 does not have all slots. It may wait for the disk.
	NoteSpread()
}

// BackupStatus is what INFO says about the node's backups and its archive.
type BackupStatus struct {
	DumpFile string // the state of dbfilename: ok, off, foreign, spread or err

	BackupRunning bool
	LastBackup    time.Time // when the newest backup in backup-dir was begun; zero if none is known
	BackupErr     error     // of the last attempt

	Archived    uint64    // the last entry that is in the archive
	ArchiveGaps uint64    // since the start
	LastBase    time.Time // when the newest base of the archive was begun; zero if none is known
	ArchiveErr  error     // of the last attempt to write entries or a base
}

const (
	// backupChunk is how many bytes RAFT BACKUP NEXT returns at most.
	backupChunk = 512 << 10
	// backupIdle is how long a backup stays open while its client asks for nothing. The open file keeps the disk space of a snapshot in
	// use, even after the snapshot is removed.
	backupIdle = time.Minute
)

const (
	errNoBackups = "ERR this server takes no backups"
	errNoBackup  = "ERR no backup is open on this connection, or it was not read for a minute: begin with RAFT BACKUP BEGIN"
)

// download is the backup that a client is fetching. Its timer closes it on another goroutine.
type download struct {
	mu     waitlock.Mutex
	backup io.ReadCloser // nil if there is none
	idle   *time.Timer
}

// raftBackup lets a client fetch a backup piece by piece, with ordinary replies. So the client sets the pace, and the server holds
// no more than the pieces that it has asked for.
func raftBackup(s *session, args [][]byte, out reply.Sink) {
	switch strings.ToLower(string(args[2])) {
	case "begin":
		s.beginBackup(out)
	case "next":
		s.download.next(out)
	default:
		out.Error(errs.Syntax)
	}
}

// beginBackup opens a backup in place of the session's previous one, and replies with its size.
func (s *session) beginBackup(out reply.Sink) {
	if s.srv.options.Backups == nil {
		out.Error(errNoBackups)
		return
	}
	s.download.close()
	s.worker.Load().HandOff() // a snapshot takes long
	backup, size, err := s.srv.options.Backups.Open(s.srv.node.Ctx)
	if err != nil {
		out.Error("ERR " + oneLine(err.Error()))
		return
	}
	s.download.begin(backup, backupIdle)
	out.Int(size)
}

// begin makes backup the one that is fetched. It is closed when next has not been called for idle.
func (d *download) begin(backup io.ReadCloser, idle time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.backup = backup
	d.idle = time.AfterFunc(idle, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.backup == backup {
			d.closeLocked()
		}
	})
}

// next replies with the next piece. After the last one it replies with an empty string, and closes the backup.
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
		var more int
		more, err = d.backup.Read(piece[n:])
		n += more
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

// close closes the backup, if one is open.
func (d *download) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closeLocked()
}

func (d *download) closeLocked() {
	if d.backup != nil {
		d.idle.Stop()
		_ = d.backup.Close() // it was only read
		d.backup = nil
	}
}

// backupStatus returns the state of the node's backups.
func (s *Server) backupStatus() BackupStatus {
	if s.options.Backups == nil {
		return BackupStatus{DumpFile: "off"}
	}
	return s.options.Backups.Status()
}

// noteSpread tells the backups if group 0 does not have all slots. tick calls it once a second.
func (s *Server) noteSpread() {
	if s.options.Backups != nil && s.node.Ready.Load() && s.node.Machine.Ownership().Owned != slots.All() {
		s.node.StartTask(&s.notingSpread, s.options.Backups.NoteSpread)
	}
}

// backupsOn reports whether the node writes backups on a schedule.
func (s *Server) backupsOn() bool {
	return s.node.Config.Get("backup-dir") != "" && s.node.Config.Get("backup-schedule") != ""
}

// backupFields returns the fields of INFO persistence about backups and the archive.
func backupFields() []infoField {
	unix := func(t time.Time) string { return decimalOf(max(0, t.Unix())) }
	text := func(err error) string {
		if err == nil {
			return ""
		}
		return oneLine(err.Error())
	}
	return []infoField{
		{"rdb_file_status", func(v *view) string { return v.backups.DumpFile }},
		{"backup_enabled", func(v *view) string { return yesNo(v.srv.backupsOn()) }},
		{"backup_in_progress", func(v *view) string { return yesNo(v.backups.BackupRunning) }},
		{"backup_last_time", func(v *view) string { return unix(v.backups.LastBackup) }},
		{"backup_last_status", func(v *view) string { return okErr(v.backups.BackupErr != nil) }},
		{"backup_last_error", func(v *view) string { return text(v.backups.BackupErr) }},
		{"archive_enabled", func(v *view) string { return yesNo(v.srv.node.Config.Get("archive-dir") != "") }},
		{"archive_last_index", func(v *view) string { return decimalOf(v.backups.Archived) }},
		{"archive_last_base_time", func(v *view) string { return unix(v.backups.LastBase) }},
		{"archive_gaps", func(v *view) string { return decimalOf(v.backups.ArchiveGaps) }},
		{"archive_last_status", func(v *view) string { return okErr(v.backups.ArchiveErr != nil) }},
		{"archive_last_error", func(v *view) string { return text(v.backups.ArchiveErr) }},
	}
}
