package lease

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// BootTime returns the time since the machine was started. If CountsSleep is true, that includes time spent suspended.
// Go's monotonic clock is unsuitable: it stands still while the machine sleeps, so a leader that wakes up would trust an expired lease.
//
// The clock may stand still while a hypervisor pauses a virtual machine; docs/internals/consensus.md, rule 3, describes the consequences.
func BootTime() time.Duration {
	var ts unix.Timespec
	if err := readClock(&ts); err != nil {
		panic(fmt.Sprintf("reading the clock for leases: %v", err))
	}
	return time.Duration(ts.Nano())
}

// CountsSleep reports whether BootTime is known to keep running while the machine sleeps, as it does on Linux.
//
// If it returns false, a Holder must not use BootTime. A Voter may use it: a clock that stands still only makes its grants and its startup
// delay longer.
func CountsSleep() bool { return countsSleep }
