//go:build linux && !portable

package fileutil

import (
	"errors"

	"golang.org/x/sys/unix"
)

func (f systemFile) SyncData() error { return f.control(unix.Fdatasync) }

func (f systemFile) Allocate(size int64) error {
	err := f.control(func(fd int) error { return unix.Fallocate(fd, 0, 0, size) })
	if errors.Is(err, errors.ErrUnsupported) {
		return f.Truncate(size)
	}
	return err
}

// startWriting starts to write a range of the file to the disk, and waits until the file's first waitFor bytes have been written.
// If waitFor is not positive, it does not wait. Unlike a sync, it leaves the file's metadata and the cache of the drive alone.
func (f systemFile) startWriting(offset, size, waitFor int64) error {
	return f.control(func(fd int) error {
		err := unix.SyncFileRange(fd, offset, size, unix.SYNC_FILE_RANGE_WRITE)
		if err != nil || waitFor <= 0 { // a size of 0 would mean the whole file
			return err
		}
		return unix.SyncFileRange(fd, 0, waitFor, unix.SYNC_FILE_RANGE_WAIT_BEFORE)
	})
}
