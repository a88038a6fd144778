//go:build linux && !portable && !race

package socket

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// These functions use the system calls recvfrom and sendto, which go to the socket directly. The system calls read and write would pass
// through the file system's checks first.

func readSocket(fd uintptr, p []byte) (int, error) { return call(unix.SYS_RECVFROM, fd, p) }

func writeSocket(fd uintptr, p []byte) (int, error) { return call(unix.SYS_SENDTO, fd, p) }

func call(trap, fd uintptr, p []byte) (int, error) {
	n, _, err := syscall.RawSyscall6(trap, fd, uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), 0, 0, 0)
	if err != 0 {
		return 0, err
	}
	return int(n), nil
}
