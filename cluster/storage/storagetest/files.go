package storagetest

import (
	"sync/atomic"
	"syscall"

	"github.com/hashicorp/raft-wal/types"
)

// Files is a file system with injected failures. Each counter is the number of upcoming creates, writes or syncs that will fail.
type Files struct {
	types.VFS
	FailCreates, FailWrites, FailSyncs atomic.Int32
}

type file struct {
	types.WritableFile
	files *Files
}

// consumeFailure decrements the counter and returns EIO, or returns nil if no failures are left.
func consumeFailure(failures *atomic.Int32) error {
	if failures.Add(-1) >= 0 {
		return syscall.EIO
	}
	failures.Store(0)
	return nil
}

// Create creates a file, unless it has to fail.
func (b *Files) Create(dir, name string, size uint64) (types.WritableFile, error) {
	if err := consumeFailure(&b.FailCreates); err != nil {
		return nil, err
	}
	f, err := b.VFS.Create(dir, name, size)
	return &file{f, b}, err
}

// OpenWriter opens a file for writing.
func (b *Files) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := b.VFS.OpenWriter(dir, name)
	return &file{f, b}, err
}

func (f *file) WriteAt(p []byte, offset int64) (int, error) {
	if err := consumeFailure(&f.files.FailWrites); err != nil {
		return 0, err
	}
	return f.WritableFile.WriteAt(p, offset)
}

func (f *file) Sync() error {
	if err := consumeFailure(&f.files.FailSyncs); err != nil {
		return err
	}
	return f.WritableFile.Sync()
}
