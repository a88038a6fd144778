package fileutil

import (
	"errors"

	"golang.org/x/sys/unix"
)

// SyncData syncs the whole file. os.File.Sync also empties the cache of the drive (F_FULLFSYNC), which fsync does not.
func (f systemFile) SyncData() error { return f.Sync() }

func (f systemFile) Allocate(size int64) error {
	request := unix.Fstore_t{Flags: unix.F_ALLOCATEALL, Posmode: unix.F_PEOFPOSMODE, Length: size}
	err := f.control(func(fd int) error { return unix.FcntlFstore(uintptr(fd), unix.F_PREALLOCATE, &request) })
	if err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return f.Truncate(size)
}

func (f systemFile) startWriting(int64, int64, int64) error { return errors.ErrUnsupported }
