package redistest

import (
	"strconv"
	"syscall"
)

// claim reserves a port against other test processes until fd is closed. It binds an abstract Unix socket that is named after the port.
// Like a port, such a socket belongs to a network namespace, and is released when its process exits. This file is used even with the
// "portable" build tag, because all processes on a machine must claim ports in the same way.
func claim(port int) (fd int, err error) {
	return bind(syscall.AF_UNIX, &syscall.SockaddrUnix{Name: "@redraft-test-port-" + strconv.Itoa(port)})
}
