package core

import (
	"context"
	"io"
	"time"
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

	UndoFlushes int   // entries with a flush that this node can undo
	UndoBytes   int64 // of the disk that this takes
}
