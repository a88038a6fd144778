//go:build darwin || (linux && !portable)

package fileutil

import "golang.org/x/sys/unix"

// control makes a system call with the file's descriptor, and retries it if a signal interrupts it.
func (f systemFile) control(call func(fd int) error) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var callErr error
	err = raw.Control(func(fd uintptr) {
		for callErr = unix.EINTR; callErr == unix.EINTR; {
			callErr = call(int(fd))
		}
	})
	if err != nil {
		return err
	}
	return callErr
}
