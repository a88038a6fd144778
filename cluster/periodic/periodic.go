// Package periodic lets periodic tasks run at the same moments.
//
// Most of the CPU time of an idle process is spent on waking up. With a ticker for each task, the process wakes up once for each of
// them. If the tasks run when the wall clock is at a multiple of their intervals, they share their wake-ups.
package periodic

import "time"

// UntilNext returns the time until the wall clock is at a multiple of interval. The result is between half an interval and one and a
// half, so a task whose timer has fired a little early does not run twice.
func UntilNext(interval time.Duration) time.Duration {
	now := time.Now() // read once, because the clock may be set between two readings
	return now.Round(interval).Add(interval).Sub(now)
}

// UntilMultiple is like UntilNext, but the result is at most interval. It is for tasks that must not be late, and may run twice.
func UntilMultiple(interval time.Duration) time.Duration {
	now := time.Now()
	return now.Truncate(interval).Add(interval).Sub(now)
}
