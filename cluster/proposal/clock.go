package proposal

import (
	"time"

	"github.com/redraftdb/redraft/cluster/internal/clocks"
)

// Clocks is the time according to the wall clocks of the cluster's nodes. All times are since the epoch. Any goroutine may call the
// methods, and they do not wait.
type Clocks interface {
	// Nearest returns t if it may be the present time. Otherwise it returns the nearest time that may be.
	Nearest(t time.Duration) time.Duration
	// SkipTo returns a time to which the timestamps may jump while nothing has a deadline, or 0.
	SkipTo() time.Duration
}

// clock makes the timestamps of a leader's entries. It starts at a base, follows the machine's monotonic clock, and leans
// towards the time of Clocks by at most a tenth of the time that passes. So wall clocks that are set, forward or back, neither
// expire keys at once nor delay their expiry.
type clock struct {
	now     time.Duration // the last timestamp, as time since the epoch
	elapsed time.Duration // the monotonic time of that timestamp, since the clock was started
}

// slewShare sets how fast timestamps lean towards the wall clocks: by one tenth of the elapsed time.
const slewShare = clocks.SlewShare

func newClock(base int64) *clock {
	return &clock{now: time.Duration(base) * time.Millisecond}
}

// unadjusted returns the time when elapsed has passed on the monotonic clock since the start, without any leaning.
func (c *clock) unadjusted(elapsed time.Duration) time.Duration {
	return c.now + max(0, elapsed-c.elapsed)
}

// next returns the timestamp in ms when elapsed has passed on the monotonic clock since the start, and the wall clocks show
// wall since the epoch. It never goes back.
func (c *clock) next(elapsed, wall time.Duration) int64 {
	passed := max(0, elapsed-c.elapsed)
	lean := wall - (c.now + passed)
	lean = max(-passed/slewShare, min(passed/slewShare, lean))
	c.now += passed + lean
	c.elapsed += passed
	return c.now.Milliseconds()
}
