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
