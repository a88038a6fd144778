//go:build linux && !portable

package wal

import "golang.org/x/sys/unix"

// syncData makes the data of the segment durable, without the file's times.
func (s *segmentFile) syncData() error {
	var failed error
	err := s.raw.Control(func(fd uintptr) {
		for failed = unix.EINTR; failed == unix.EINTR; {
			failed = unix.Fdatasync(int(fd))
		}
	})
	if err != nil {
		return err
	}
	return failed
}
