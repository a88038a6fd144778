//go:build !linux || portable

package lease

import "golang.org/x/sys/unix"

// Systems differ in whether CLOCK_MONOTONIC goes on while the machine sleeps.
const (
	systemClock = unix.CLOCK_MONOTONIC
	countsSleep = false
)
