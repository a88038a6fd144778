//go:build !linux || portable

package lease

import "golang.org/x/sys/unix"

// Systems differ in whether CLOCK_MONOTONIC keeps running while the machine sleeps.
const countsSleep = false

func readClock(ts *unix.Timespec) error { return unix.ClockGettime(unix.CLOCK_MONOTONIC, ts) }
