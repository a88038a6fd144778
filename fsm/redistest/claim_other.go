//go:build !linux

package redistest

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// claim claims a port until fd is closed. A claim is a lock on an empty file, and ends when its process exits.
func claim(port int) (fd int, err error) {
	path := filepath.Join(os.TempDir(), "redraft-test-port-"+strconv.Itoa(port))
	fd, err = syscall.Open(path, syscall.O_CREAT|syscall.O_RDONLY|syscall.O_CLOEXEC, 0o600)
	if err != nil {
		return 0, err
	}
	if syscall.Flock(fd, syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		_ = syscall.Close(fd)
		return 0, syscall.EADDRINUSE
	}
	return fd, nil
}
