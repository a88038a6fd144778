//go:build linux && !portable

package clientconn

import "golang.org/x/sys/unix"

// peerHasClosed reports whether the other end of a socket will send nothing more, even if there are unread bytes.
func peerHasClosed(fd int) bool {
	n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
	return n > 0
}
