package cluster

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/compaction"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// A follower that lags knows its leader, but an export must not take its stores for the present state.
func TestLaggingHistoryIsNotCurrent(t *testing.T) { simtest.Run(t, testLaggingHistoryIsNotCurrent) }

func testLaggingHistoryIsNotCurrent(t *simtest.T) {
	c := newTestCluster(t, 3, avoidElections)
	follower := c.followers()[0]
	isCurrentAt := func(n *testNode, at time.Time) bool {
		h, err := ReadHistory(n.groups()[0].dir.Stores())
		return err == nil && h.Current.After(at)
	}
	follower.machine.applying.Lock()
	c.put("a=1")
	written := time.Now()
	time.Sleep(5 * compaction.SpaceInterval)
	if isCurrentAt(follower, written) {
		t.Error("the follower's stores count as current without the write")
	}
	follower.machine.applying.Unlock()
	for _, n := range c.nodes {
		redistest.Eventually(t, "current stores", func() bool { return isCurrentAt(n, written) })
	}
}
