package redistest

import (
	"strconv"
	"syscall"
)

// claim claims a port until fd is closed. A claim is a Unix socket with an abstract name. Like a port, it belongs to a network
// namespace and ends when its process exits. This file is used even with the "portable" build tag, because all processes on a machine must
// claim ports in the same way.
func claim(port int) (fd int, err error) {
	return bind(syscall.AF_UNIX, &syscall.SockaddrUnix{Name: "@redraft-test-port-" + strconv.Itoa(port)})
}
