package periodic

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestUntilNextRun(t *testing.T) {
	const ms = time.Millisecond
	for offset, want := range map[time.Duration]time.Duration{0: 100 * ms, 49 * ms: 51 * ms, 50 * ms: 150 * ms, 99 * ms: 101 * ms} {
		synctest.Test(t, func(t *testing.T) { // its clock starts at midnight
			time.Sleep(offset)
			if got := UntilNextRun(100 * ms); got != want {
				t.Errorf("%v after midnight, UntilNextRun(100ms) = %v, want %v", offset, got, want)
			}
		})
	}
}

func TestUntilNextMultiple(t *testing.T) {
	const ms = time.Millisecond
	for offset, want := range map[time.Duration]time.Duration{0: 100 * ms, 50 * ms: 50 * ms, 99 * ms: ms} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(offset)
			if got := UntilNextMultiple(100 * ms); got != want {
				t.Errorf("%v after midnight, UntilNextMultiple(100ms) = %v, want %v", offset, got, want)
			}
		})
	}
}
