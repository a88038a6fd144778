package lease

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// BootTime returns the time since the machine was started, including the time for which it was suspended. Go's monotonic
// clock stands still while the machine sleeps, and a leader that wakes up would trust a lease that is over.
//
// The clock may stand still while a hypervisor pauses a virtual machine; docs/internals/consensus.md, rule 3, says what follows.
func BootTime() time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		panic(fmt.Sprintf("reading CLOCK_BOOTTIME: %v", err)) // Linux has had it since 2.6.39
	}
	return time.Duration(ts.Nano())
}
