// Package clocks derives one time from the wall clocks of all members of a cluster, so that a minority of wrong clocks cannot move it.
//
// A node asks the members what their clocks show. The answers of a majority enclose the true time, provided that most clocks are right:
//
//   - If a majority of the clocks shows at least T, a correct clock is among them. So the true time is T or later.
//   - If a majority shows at most T, it is T or earlier.
//
// These two bounds form a Range. If all members answer and their number is odd, the Range narrows to the median of the clocks. The Range is
// wide if the correct clocks that answer are not a majority. The node therefore keeps its previous Range, as far as the new one allows. So
// a cluster of three keeps the correct time when one clock is wrong and another node stops. A node that has restarted has no previous
// Range, and adopts another member's.
//
// The package reads no clock. Except for AheadUntil, each time is an offset from the caller's monotonic clock: the time since the epoch,
// minus what that clock shows. Such an offset stays valid as time passes.
package clocks

import (
	"cmp"
	"slices"
	"time"
)

// Tolerance is how much a clock may differ from the others before it counts as wrong.
const Tolerance = time.Second

// limit bounds all offsets, so that no sum or difference of two overflows. It is about 146 years.
const limit = time.Duration(1<<62 - 1)

// Range is an uncertain time: it is known only to lie between two offsets.
type Range struct{ Earliest, Latest time.Duration }

// Unknown returns the Range that contains every time.
func Unknown() Range { return Range{-limit, limit} }

// Reading returns the Range of a clock that showed the time ms, in milliseconds since the epoch, at some moment between askedAt and
// answeredAt on the monotonic clock.
func Reading(ms int64, askedAt, answeredAt time.Duration) Range {
	shown := time.Duration(min(max(ms, 0), limit.Milliseconds()-1)) * time.Millisecond
	return Range{Earliest: shown - answeredAt, Latest: shown + time.Millisecond - askedAt}
}

// Known reports whether the Range says anything about the time, that is, whether it differs from Unknown.
func (r Range) Known() bool { return r != Unknown() }

// Narrow reports whether the Range is no wider than Tolerance, which is precise enough to tell the time.
func (r Range) Narrow() bool { return r.Latest-r.Earliest <= Tolerance }

// Nearest returns the time in the Range that is nearest to t.
func (r Range) Nearest(t time.Duration) time.Duration { return min(max(t, r.Earliest), r.Latest) }

// Within returns the part of r that lies in newer. If the two do not overlap, it returns the end of newer that is nearest to r.
func (r Range) Within(newer Range) Range {
	return Range{newer.Nearest(r.Earliest), newer.Nearest(r.Latest)}
}

// Ahead returns by how much r is certainly later than other. It is negative if r is earlier, and 0 if the two overlap.
func (r Range) Ahead(other Range) time.Duration {
	return max(0, r.Earliest-other.Latest) + min(0, r.Latest-other.Earliest)
}

// Majority returns the time on which most of the members agree. readings come from the members that have answered. If those members are not
// a majority, the result is Unknown.
func Majority(readings []Range, members int) Range {
	need := members/2 + 1
	if len(readings) < need {
		return Unknown()
	}
	var earliest, latest []time.Duration
	for _, r := range readings {
		earliest = append(earliest, r.Earliest)
		latest = append(latest, r.Latest)
	}
	slices.Sort(earliest)
	slices.Sort(latest)
	return Range{earliest[len(earliest)-need], latest[need-1]}
}

// Agree returns a node's next agreed time. previous is its last agreed time, and majority is the result of Majority. remembered holds the
// agreed times of other members. They are used only while the result is not yet Narrow, and only if they overlap it.
func Agree(previous, majority Range, remembered []Range) Range {
	agreed := previous.Within(majority)
	for _, r := range remembered {
		if !agreed.Narrow() && agreed.Ahead(r) == 0 {
			agreed = agreed.Within(r)
		}
	}
	return agreed
}

// AheadOfOthers returns by how much readings[i] is ahead of the median of the other readings, or 0 if there are no others. If there are
// only two clocks and they differ, both seem wrong.
func AheadOfOthers(readings []Range, i int) time.Duration {
	others := slices.Delete(slices.Clone(readings), i, i+1)
	return readings[i].Ahead(Majority(others, len(others)))
}

// maxClockLag is how far a clock may be behind the newest entry before Start ignores it. A correct clock is never that far behind, even
// after the clocks were adjusted.
const maxClockLag = time.Minute

// Start returns the time at which a new leader begins, unless the log has a later time. agreed is what the members have agreed on.
// readings are the clocks that have just answered. logged is the time of the newest entry, plus what is known to have passed since.
//
// If agreed is narrow, it determines the result. Otherwise the earliest clock does, because a key may expire late, but not early. A clock
// that is far behind the log is certainly wrong, and is ignored. If it were used, the log's time would lag, and jump forward at a later
// election.
func Start(agreed Range, readings []Range, logged time.Duration) time.Duration {
	var plausible []time.Duration
	for _, r := range readings {
		if r.Latest >= logged-maxClockLag {
			plausible = append(plausible, r.Earliest)
		}
	}
	if len(plausible) > 0 {
		logged = max(logged, slices.Min(plausible))
	}
	return agreed.Nearest(logged)
}

// Logs is what a new leader knows of the present time in the logs of the cluster. Each time is a lower bound, or 0 if it is unknown.
type Logs struct {
	Own    time.Duration // the time in its own group's log
	Latest time.Duration // the latest time in any group's log, according to all members that have answered
	Stored time.Duration // like Latest, but according to the AheadUntil that this node has stored
}

// Continue returns the time at which a new leader begins. start is the result of Start.
//
// All groups must have the same time, because keys keep their expiry times when their slots move. Usually that is the time of the clocks.
// In two cases the leader continues the time of the logs instead:
//
//   - If all logs are behind the clocks, however little, a jump to the clocks' time would expire keys early. The leader uses the latest
//     reported time, since other reports may have been delayed.
//   - If its own log is more than Tolerance ahead of the clocks, that log's time would stand still during the election, and fall behind the
//     time of the other groups.
//
// A log with the correct time does not follow another log that is ahead, since its keys would expire early. Nor does it follow the stored
// time: the clocks may have been wrong when that was stored.
func Continue(start time.Duration, logs Logs) time.Duration {
	switch {
	case logs.Own-start > Tolerance:
		return cmp.Or(logs.Latest, logs.Stored, start)
	case logs.Latest != 0:
		return min(logs.Latest, start)
	}
	return start
}
