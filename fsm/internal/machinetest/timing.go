package machinetest

import (
	"math"
	"runtime"

	"golang.org/x/sys/unix"
)

// ThreadTime returns the processor time of this thread in ns.
func ThreadTime() int64 {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &ts); err != nil {
		panic(err)
	}
	return ts.Nano()
}

// LeastTime runs do several times and returns its lowest processor time in ns.
func LeastTime(times int, do func()) int64 {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	least := int64(math.MaxInt64)
	for range times {
		from := ThreadTime()
		do()
		least = min(least, ThreadTime()-from)
	}
	return least
}
