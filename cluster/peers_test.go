package cluster

import (
	"testing"
	"time"
)

// TestPeerLag: entries that were applied after a recent request must not count as lag. They must count if the member stops reporting.
func TestPeerLag(t *testing.T) {
	for _, test := range []struct {
		reported uint64
		age      time.Duration
		want     uint64
	}{{100, statusInterval, 0}, {105, statusInterval, 0}, {90, statusInterval, 10}, {100, time.Minute, 900}} {
		s := peerStatus{nodeStatus: nodeStatus{applied: test.reported}, ownApplied: 100}
		if got := s.lag(test.age, 1000); got != test.want {
			t.Errorf("a member that has reported entry %d, %v ago, lags by %d, want %d", test.reported, test.age, got, test.want)
		}
	}
}
