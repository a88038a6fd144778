// Package periodic lets periodic tasks run at the same moments.
//
// Most of the CPU time of an idle process is spent on waking up. With a ticker for each task, the process wakes up once for each of
// them. If the tasks run when the wall clock is at a multiple of their intervals, they share their wake-ups.
package periodic

import "time"

// UntilNextRun returns the time until the wall clock is at a multiple of interval. The result is between 0.5 and 1.5
// intervals, so a task whose timer has fired a little early does not run twice.
func UntilNextRun(interval time.Duration) time.Duration {
	now := time.Now() // read once, because the clock may be set between two readings
	return now.Round(interval).Add(interval).Sub(now)
}

// UntilNextMultiple is like UntilNextRun, but the result is at most interval. It is for tasks that must not be late, and may run twice.
func UntilNextMultiple(interval time.Duration) time.Duration {
	now := time.Now()
	return now.Truncate(interval).Add(interval).Sub(now)
}
