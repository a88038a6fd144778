package cluster

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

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
