package machinetest

import (
	"math"
	"runtime"

	"golang.org/x/sys/unix"
)

// ThreadTime returns this thread's CPU time in ns.
func ThreadTime() int64 {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &ts); err != nil {
		panic(err)
	}
	return ts.Nano()
}

// MinCPUTime calls f the given number of times, and returns the lowest CPU time of any call, in ns.
func MinCPUTime(times int, f func()) int64 {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	best := int64(math.MaxInt64)
	for range times {
		from := ThreadTime()
		f()
		best = min(best, ThreadTime()-from)
	}
	return best
}
