package core

import (
	"context"
	"io"
	"time"
)

// Backups is the server's interface to the node's backups. Its methods may be called from any goroutine.
type Backups interface {
	// Open returns a backup with everything that the cluster acknowledged before the call, and its size in bytes. The reader holds no
	// resources other than files. The caller must close it. In a sharded cluster, the size is an estimate.
	Open(ctx context.Context) (io.ReadCloser, int64, error)
	// Status returns the current state without blocking.
	Status() BackupStatus
	// NoteSpread is called once a second while group 0 does not have all slots, so that the node can remove its dump.rdb, which is not a
	// current copy of all keys. It may wait for the disk.
	NoteSpread()
}

// BackupStatus is what INFO says about the node's backups and its archive.
type BackupStatus struct {
	DumpFile string // the state of the file that dbfilename names: ok, off, foreign, spread or err

	BackupRunning bool
	LastBackup    time.Time // when the newest backup in backup-dir was started; zero if none is known
	BackupErr     error     // error of the last attempt

	Archived    uint64    // the last entry that is in the archive
	ArchiveGaps uint64    // number of gaps since the node started
	LastBase    time.Time // when the archive's newest base backup was started; zero if none is known
	ArchiveErr  error     // error of the last attempt to write entries or a base backup

	// These are about the uploads of the whole cluster to backup-url.
	Branch        string        // the cluster's branch in the bucket; empty if it is not known
	Restorable    time.Time     // the newest time to which the cluster can be restored; zero if there is none yet
	RestorableAge time.Duration // the time since then, or since the node started
	BucketErr     error         // why uploads fail or are late

	UndoFlushes int   // entries with a flush that this node can undo
	UndoBytes   int64 // disk space that the undo files use
}
