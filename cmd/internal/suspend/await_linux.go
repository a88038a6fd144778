package suspend

import (
	"errors"

	"golang.org/x/sys/unix"
)

// await uses WNOWAIT, which leaves the exit status for the process's owner to collect. It retries if a signal interrupts the wait.
func await(pid int) {
	var info unix.Siginfo
	for errors.Is(unix.Waitid(unix.P_PID, pid, &info, unix.WSTOPPED|unix.WEXITED|unix.WNOWAIT, nil), unix.EINTR) {
	}
}
