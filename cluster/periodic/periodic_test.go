package periodic

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestUntilNext(t *testing.T) {
	const ms = time.Millisecond
	for offset, want := range map[time.Duration]time.Duration{0: 100 * ms, 49 * ms: 51 * ms, 50 * ms: 150 * ms, 99 * ms: 101 * ms} {
		synctest.Test(t, func(t *testing.T) { // its clock starts at midnight
			time.Sleep(offset)
			if got := UntilNext(100 * ms); got != want {
				t.Errorf("%v after midnight, UntilNext(100ms) = %v, want %v", offset, got, want)
			}
		})
	}
}

func TestUntilMultiple(t *testing.T) {
	const ms = time.Millisecond
	for offset, want := range map[time.Duration]time.Duration{0: 100 * ms, 50 * ms: 50 * ms, 99 * ms: ms} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(offset)
			if got := UntilMultiple(100 * ms); got != want {
				t.Errorf("%v after midnight, UntilMultiple(100ms) = %v, want %v", offset, got, want)
			}
		})
	}
}
