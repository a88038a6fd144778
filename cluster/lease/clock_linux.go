//go:build linux && !portable

package lease

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

const countsSleep = true

// readClock reads CLOCK_BOOTTIME, which Linux has had since 2.6.39. The call never blocks, so it bypasses Go's scheduler. Notifying the
// scheduler would wake the runtime's monitor thread, which costs more than the call.
func readClock(ts *unix.Timespec) error {
	if _, _, errno := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_BOOTTIME, uintptr(unsafe.Pointer(ts)), 0); errno != 0 {
		return errno
	}
	return nil
}
