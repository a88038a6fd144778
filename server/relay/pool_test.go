package relay

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestDeclineExpires checks that a member that has declined a request is avoided only for declineTime, and only for that group.
func TestDeclineExpires(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := NewPool(patience, nil)
		defer p.Close()
		p.decline("a", 1)
		if !p.isDoubtful("a", 1) {
			t.Error("a member that has just declined is not avoided")
		}
		if p.isDoubtful("a", 2) {
			t.Error("the member is avoided for another group")
		}
		time.Sleep(declineTime + time.Millisecond)
		if p.isDoubtful("a", 1) {
			t.Errorf("the member is still avoided after %v", declineTime)
		}
	})
}
