package diskspace

import "time"

// stageEndDelay is how long a stage must have been over before its end is logged.
const stageEndDelay = 10 * time.Second

// Stage is one of the measures that a node takes while space is short. It decides when to log that the stage has begun or ended.
// Space that comes and goes with each snapshot does not count as a change.
type Stage struct {
	on   bool
	last time.Time // when it was last on
}

// Change records whether the stage is on. It reports began when the stage turns on, and ended once it has been off for stageEndDelay.
func (s *Stage) Change(on bool, now time.Time) (began, ended bool) {
	if on {
		began = !s.on
		s.on, s.last = true, now
		return began, false
	}
	if s.on && now.Sub(s.last) >= stageEndDelay {
		s.on = false
		return false, true
	}
	return false, false
}
