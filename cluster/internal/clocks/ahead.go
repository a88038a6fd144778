package clocks

// SlewDivisor sets how fast the time in a log approaches the clocks: the difference shrinks by one tenth of the elapsed time.
const SlewDivisor = 10

// AheadUntil describes logs that are ahead of the clocks: it is the moment at which they will agree with the clocks again. That moment
// stays the same while the logs approach the clocks, so a node stores it only once. After a restart of all nodes, the stored moment tells
// them what time the logs have reached meanwhile.
//
// Zero means that the logs are not ahead. AheadUntil and the times that its methods take and return are in ms since the epoch.
type AheadUntil int64

// NewAheadUntil returns the AheadUntil for logs whose time is logTime while the clocks show clockTime.
func NewAheadUntil(logTime, clockTime int64) AheadUntil {
	if logTime-clockTime <= Tolerance.Milliseconds() {
		return 0
	}
	return AheadUntil(clockTime + (logTime-clockTime)*SlewDivisor)
}

// LogTime returns the time in the logs at the given clock time.
func (u AheadUntil) LogTime(clock int64) int64 { return clock + max(0, int64(u)-clock)/SlewDivisor }

// ClockTime returns the clock time at which the logs reach the given time.
func (u AheadUntil) ClockTime(log int64) int64 { return log - max(0, int64(u)-log)/(SlewDivisor-1) }

// Near reports whether u and other differ so little that the difference may come from reading clocks over the network.
func (u AheadUntil) Near(other AheadUntil) bool {
	const noise = 200 // ms of the logs' time
	return max(u-other, other-u) <= noise*SlewDivisor
}

// StepDetector notices that most clocks have been set back. The logs then seem to be ahead, but the clocks may be wrong. A node must not
// compute AheadUntil from such clocks: if they were corrected during a restart, the correction would count as time that has passed.
//
// The zero value is ready for use.
type StepDetector struct {
	last    Range // the last narrow result of Majority
	members int   // how many members there were then
	stepped bool
}

// Observe records a result of Majority. A jump that coincides with a change in the number of members does not count as a step, because new
// members may simply have outvoted the first node's clock.
func (d *StepDetector) Observe(majority Range, members int) {
	if majority.Narrow() {
		setBack := members == d.members && d.last.Ahead(majority) > Tolerance
		d.stepped = d.stepped || setBack
		d.last, d.members = majority, members
	}
}

// SteppedBack reports whether most clocks have been set back by more than Tolerance. Once true, it stays true.
func (d *StepDetector) SteppedBack() bool { return d.stepped }
