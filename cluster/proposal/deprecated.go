package proposal

import (
	"slices"
	"time"
)

// NewLeadership returns a leadership that begins now, and whose timestamps slew towards the wall clock of this node.
//
// Deprecated: Use BeginLeadership, which keeps a single wrong clock from moving the timestamps.
func NewLeadership(wall func() time.Time) *Leadership { return BeginLeadership(oneClock(wall)) }

// oneClock is the Clocks of a single wall clock.
type oneClock func() time.Time

func (c oneClock) Nearest(time.Duration) time.Duration { return time.Duration(c().UnixNano()) }
func (c oneClock) SkipTo() time.Duration               { return 0 }

// InitialTimestamp returns a node's own wall clock, but not later than the lower median of all voters' wall clocks, and not earlier than
// newestTimestamp. All times are in ms since the epoch.
//
// Deprecated: Package cluster finds the first timestamp of a leader itself, from the clocks of all members.
func InitialTimestamp(newestTimestamp, wall int64, voters []int64) int64 {
	if len(voters) > 0 {
		sorted := slices.Sorted(slices.Values(voters))
		wall = min(wall, sorted[(len(sorted)-1)/2])
	}
	return max(newestTimestamp, wall)
}
