package link

import (
	"testing"
	"time"
)

// TestRecentMinimum: a slow answer does not count at once, and a fast one not forever.
func TestRecentMinimum(t *testing.T) {
	var m recentMinimum
	now := time.Now()
	steps := []struct{ pause, took, want time.Duration }{{0, 5, 5}, {0, 1, 1}, {0, 9, 1}, {time.Hour, 7, 1}, {measurementPeriod, 8, 7}}
	for i, step := range steps {
		now = now.Add(step.pause)
		m.add(step.took, now)
		if m.get() != step.want {
			t.Errorf("step %d: the minimum is %v, want %v", i, m.get(), step.want)
		}
	}
}
