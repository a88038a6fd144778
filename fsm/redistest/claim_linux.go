package redistest

import (
	"strconv"
	"syscall"
)

// claim claims a port until fd is closed. A claim is a Unix socket with an abstract name. Like a port, it belongs to a network
// namespace and ends when its process exits. The build tag portable does not change this, because all processes of a machine must
// claim in the same way.
func claim(port int) (fd int, err error) {
	return bind(syscall.AF_UNIX, &syscall.SockaddrUnix{Name: "@redraft-test-port-" + strconv.Itoa(port)})
}
