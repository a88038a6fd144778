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

// MinCPUTime runs do several times and returns its lowest CPU time in ns.
func MinCPUTime(times int, do func()) int64 {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	best := int64(math.MaxInt64)
	for range times {
		from := ThreadTime()
		do()
		best = min(best, ThreadTime()-from)
	}
	return best
}
