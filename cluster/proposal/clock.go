package proposal

import (
	"time"

	"github.com/redraftdb/redraft/cluster/internal/clocks"
)

// Clocks is the time according to the wall clocks of the cluster's nodes. All times are since the epoch. Any goroutine may call the
// methods, and they do not wait.
type Clocks interface {
	// Nearest returns t if it is within the range that the clocks allow for the current time. Otherwise it returns the nearest time in that
	// range.
	Nearest(t time.Duration) time.Duration
	// SkipTo returns a time to which the timestamps may jump while nothing in the machine is set to expire, or 0 if they may not jump.
	SkipTo() time.Duration
}

// nearestAt is like Clocks.Nearest, for a time t that was read earlier, at the moment readAt.
//
// Nearest reads the monotonic clock itself. If the goroutine is descheduled before that, t seems to lag by the length of the pause, and
// slewing would put the log ahead of correct clocks. So nearestAt subtracts the time since readAt from any lag.
func nearestAt(clocks Clocks, t time.Duration, readAt time.Time) time.Duration {
	nearest := clocks.Nearest(t)
	if nearest <= t {
		return nearest
	}
	return max(t, nearest-time.Since(readAt))
}

// clock makes the timestamps of a leader's entries. It starts at a given timestamp, follows the computer's monotonic clock, and slews
// towards the time of Clocks by at most a tenth of the time that passes. So setting the wall clocks forward or back neither expires keys at
// once nor delays their expiry.
type clock struct {
	now     time.Duration // the last timestamp, as time since the epoch
	elapsed time.Duration // the monotonic time of that timestamp, since the clock was started
}

// slewShare sets how fast timestamps slew towards the wall clocks: by one tenth of the elapsed time.
const slewShare = clocks.SlewDivisor

func newClock(base int64) *clock {
	return &clock{now: time.Duration(base) * time.Millisecond}
}

// unadjusted returns the time without any slewing. elapsed is the monotonic time since the clock was started.
func (c *clock) unadjusted(elapsed time.Duration) time.Duration {
	return c.now + max(0, elapsed-c.elapsed)
}

// next returns the next timestamp in ms. elapsed is the monotonic time since the clock was started, and wall is what the wall clocks show,
// as time since the epoch. The result never goes back.
func (c *clock) next(elapsed, wall time.Duration) int64 {
	passed := max(0, elapsed-c.elapsed)
	slew := wall - (c.now + passed)
	slew = max(-passed/slewShare, min(passed/slewShare, slew))
	c.now += passed + slew
	c.elapsed += passed
	return c.now.Milliseconds()
}
