package redistest

import (
	"testing"
	"time"
)

func TestTimeLimits(t *testing.T) {
	t.Setenv("REDRAFT_NIGHTLY", "1")
	t.Setenv("REDRAFT_TIMED", "0")
	if TooSlow(2*time.Second, time.Second) {
		t.Error("a limit applies with REDRAFT_TIMED=0")
	}
	t.Setenv("REDRAFT_TIMED", "")
	for value, limited := range map[string]bool{"": false, "1": true} {
		t.Setenv("REDRAFT_NIGHTLY", value)
		ran := false
		t.Run("REDRAFT_NIGHTLY="+value, func(t *testing.T) {
			SkipUnlessTimed(t)
			ran = true
		})
		if slow := TooSlow(2*time.Second, time.Second); slow != limited || ran != limited || TooSlow(time.Second, 2*time.Second) {
			t.Errorf("REDRAFT_NIGHTLY=%s: too slow: %v, the test ran: %v", value, slow, ran)
		}
	}
}
