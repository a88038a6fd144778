package cluster

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// newClockCluster starts a cluster of n nodes. It returns the offset of each node's wall clock from the real time, in
// nanoseconds, which the test can set.
func newClockCluster(t *simtest.T, n int) (*testCluster, map[*testNode]*atomic.Int64) {
	var offsets []*atomic.Int64
	c := newTestCluster(t, n, func(o *Options) {
		avoidElections(o)
		offset := &atomic.Int64{}
		offsets = append(offsets, offset)
		o.WallClock = func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
	})
	of := map[*testNode]*atomic.Int64{}
	for i, node := range c.nodes {
		of[node] = offsets[i]
	}
	return c, of
}

// clockAhead writes on the leader, and returns by how much the machine's clock is then ahead of the real time.
func (c *testCluster) clockAhead(leader *testNode) time.Duration {
	leader.put("a=1")
	return time.Duration(leader.machine.Clock()-time.Now().UnixMilli()) * time.Millisecond
}

// TestLeaderWithAnotherClock: a new leader's clock is one hour ahead of the other clocks, or behind them. The timestamps of
// entries must stay close to the real time, and never decrease.
func TestLeaderWithAnotherClock(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, offsets := newClockCluster(t, 3)
		for _, off := range []time.Duration{time.Hour, -time.Hour} {
			old, next := c.leader(), c.followers()[0]
			offsets[old].Store(0)
			if got := c.clockAhead(old); got.Abs() > time.Minute {
				t.Fatalf("the machine's clock is %v ahead before the transfer", got)
			}
			clock := old.machine.Clock()
			offsets[next].Store(int64(off))
			if err := old.TransferLeadership(testContext(t), 0, next.ID()); err != nil {
				t.Fatal(err)
			}
			next = c.leader(old)
			if got := c.clockAhead(next); got.Abs() > time.Minute {
				t.Errorf("a leader whose clock is off by %v: the machine's clock is %v ahead, want less than a minute", off, got)
			}
			if got := next.machine.Clock(); got < clock {
				t.Errorf("the timestamps have gone back from %[2]d to %[1]d", got, clock)
			}
		}
	})
}

// TestClocksWithoutAnswers: a new leader gets no answers about the clocks of the other members. It must continue with the time that
// they have agreed on before.
func TestClocksWithoutAnswers(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, offsets := newClockCluster(t, 3)
		f := c.followers()[0]
		c.readClocks()
		for _, off := range []time.Duration{time.Hour, -time.Hour} {
			c.net.cut(f.Addr())
			offsets[f].Store(int64(off))
			began := time.Now()
			first := f.clocks.Start(f.groups()[0].clock, proposal.BeginLeadership(f.clocks), 0)
			if base := time.Until(time.UnixMilli(first)); base.Abs() > time.Minute || time.Since(began) > testWait/2 {
				t.Errorf("a leader whose clock is off by %v: the first timestamp is %v ahead after %v", off, base, time.Since(began))
			}
			c.net.heal(f.Addr())
		}
	})
}

// TestMemberClocks: a node must get the clocks of all members, and must not wait long for a disconnected one.
func TestMemberClocks(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, offsets := newClockCluster(t, 3)
		leader := c.leader()
		g := leader.groups()[0]
		for i, f := range c.followers() {
			offsets[f].Store(int64(time.Duration(i+1) * time.Hour))
		}
		redistest.Eventually(t, "the clocks of all members", func() bool {
			seen, r := map[time.Duration]bool{}, leader.clocks.Ask(g.clock, g.clock, 3, nil)
			for _, reading := range r.Readings {
				seen[reading.Ahead(r.Readings[0]).Round(time.Hour)] = true
			}
			return seen[0] && seen[time.Hour] && seen[2*time.Hour]
		})
		c.net.cut(c.followers()[0].Addr())
		began := time.Now()
		if n := len(leader.clocks.Ask(g.clock, g.clock, 2, nil).Readings); n == 3 || time.Since(began) > testWait/2 {
			t.Errorf("got %d clocks after %v with a disconnected member", n, time.Since(began))
		}
	})
}

// readClocks lets each node compare the clocks of all members now.
func (c *testCluster) readClocks() {
	c.t.Helper()
	for _, n := range c.nodes {
		g := n.groups()[0]
		redistest.Eventually(c.t, "all clocks", func() bool { return len(n.clocks.Ask(g.clock, g.clock, len(c.nodes), nil).Readings) == len(c.nodes) })
	}
}
