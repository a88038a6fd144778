package cluster

import (
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestDataLimit: the leader knows the smallest limit of the members that answer.
func TestDataLimit(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, avoidElections)
		leader := c.leader()
		add := func(limit int64, replica bool) *testNode {
			return c.add(func(o *Options) {
				avoidElections(o)
				o.DataLimit, o.Replica = func(int) int64 { return limit }, replica
			})
		}
		expect := func(want int64) {
			t.Helper()
			redistest.Eventually(t, "the leader to know the limit", func() bool { got, _ := leader.DataLimit(0); return got == want })
		}
		add(0, false)
		add(9<<30, false)
		expect(9 << 30)
		small := add(5<<30, false)
		expect(5 << 30)
		small.kill()
		expect(9 << 30)
		add(3<<30, true)
		expect(3 << 30)
	})
}
