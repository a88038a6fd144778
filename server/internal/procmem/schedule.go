package procmem

import "time"

const (
	// minSurplus is the surplus, in bytes, above which a release is worthwhile. The surplus must also exceed a quarter of the counted
	// memory.
	minSurplus = 64 << 20
	// firstPause and longestPause are the initial and the maximum value of schedule.pause. Go itself collects every 2 minutes.
	firstPause   = 2 * time.Second
	longestPause = 64 * time.Second
	// restFactor limits the share of time that releases take: the next release waits this many times as long as the last release took.
	restFactor = 10
)

// A schedule decides when to collect the garbage and return memory to the system.
//
// Go collects when the program has allocated enough. So an idle node would keep deleted data, or the buffers of a large command, for
// minutes. A release is due when the process has a large surplus, which is memory beyond the counted memory, and Go has not collected for a
// while. The surplus may still be in use, for example by a snapshot, or a light load may keep recreating it as garbage. So the pause
// doubles with each release. It returns to firstPause when the surplus grows well beyond what the last release left.
type schedule struct {
	collected time.Time     // when the last collection was noticed
	notBefore time.Time     // the earliest time of the next release
	pause     time.Duration // how long after the last collection a release becomes due
	left      int64         // the smallest surplus since the last release
}

// due reports whether a release is due. If short is set, writes are being refused, perhaps only because of garbage.
func (s *schedule) due(now time.Time, held, counted int64, short bool) bool {
	surplus := held - counted
	slack := max(minSurplus, counted/4)
	s.left = min(s.left, surplus)
	if surplus > s.left+slack {
		s.pause = firstPause
	}
	worthwhile := surplus > slack && now.Sub(s.collected) >= s.pause
	return !now.Before(s.notBefore) && (short || worthwhile)
}

// released records a release, and the surplus that it left.
func (s *schedule) released(began, ended time.Time, surplus int64) {
	s.notBefore = ended.Add(max(time.Second, restFactor*ended.Sub(began)))
	s.pause = min(2*s.pause, longestPause)
	s.left = surplus
}
