package cluster

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestPeerLag: entries that were applied after a recent request must not count as lag. They must count if the member stops reporting.
func TestPeerLag(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		reported uint64
		age      time.Duration
		want     int64
	}{{100, protocol.StatusInterval, 0}, {105, protocol.StatusInterval, 5}, {90, protocol.StatusInterval, -10}, {100, time.Minute, -900}} {
		s := peerStatus{NodeStatus: protocol.NodeStatus{Applied: test.reported}, ahead: entriesAhead(test.reported, 100, 100)}
		if got := s.aheadAfter(test.age, 1000); got != test.want {
			t.Errorf("a member that has reported entry %d, %v ago, is ahead by %d, want %d", test.reported, test.age, got, test.want)
		}
	}
}

// TestEntriesAhead: what this node applies while it waits for a member's status counts neither as lead nor as lag.
func TestEntriesAhead(t *testing.T) {
	t.Parallel()
	for applied, want := range map[uint64]int64{90: -10, 100: 0, 105: 0, 110: 0, 117: 7} {
		if got := entriesAhead(applied, 100, 110); got != want {
			t.Errorf("a member at %d while this node went from 100 to 110: got %d, want %d", applied, got, want)
		}
	}
}

// TestNewLeaderKnowsPeers: min-replicas-to-write depends on the followers' statuses, so a new leader must not wait for its regular request.
func TestNewLeaderKnowsPeers(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		var slow int
		const transfers = 6
		for range transfers {
			next := c.followers()[0]
			began := time.Now()
			check(t, c.leader().TransferLeadership(testContext(t), 0, next.ID()))
			redistest.Eventually(t, "the new leader", func() bool { return next.Status(0).Ready })
			ready := time.Now()
			var requested time.Time
			redistest.Eventually(t, "new statuses", func() bool {
				for _, p := range next.Status(0).Peers {
					requested = time.Now().Add(-p.Age)
					if !p.Known || requested.Before(began) {
						return false
					}
				}
				return true
			})
			if requested.Sub(ready) > protocol.StatusInterval/10 {
				slow++
			}
		}
		if slow > 1 { // the test itself may be held up for longer than the interval
			t.Errorf("%d of %d leaders have asked for the statuses only after they were ready", slow, transfers)
		}
	})
}
