//go:build linux && !portable

package lease

import "golang.org/x/sys/unix"

// Linux has had CLOCK_BOOTTIME since 2.6.39.
const (
	systemClock = unix.CLOCK_BOOTTIME
	countsSleep = true
)
