package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/lease"
	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// withStoppingClock gives a node the options that it has on a system whose clock does not count sleep.
func withStoppingClock(o *Options) { o.leaseClockStops = true }

// checkReadsAskVoters checks that the leader answers reads, holds no lease, and answers none from the moment at which it is disconnected.
func (c *testCluster) checkReadsAskVoters() {
	c.t.Helper()
	leader := c.leader()
	for range 10 {
		check(c.t, leader.WaitLinearizable(testContext(c.t), 0, false))
		time.Sleep(leaseDefault / 10)
		if leader.hasLease() {
			c.t.Fatal("the leader holds a lease")
		}
	}
	c.net.cut(leader.Addr())
	ctx, cancel := context.WithTimeout(testContext(c.t), leaseDefault)
	defer cancel()
	if leader.WaitLinearizable(ctx, 0, false) == nil || leader.WaitFresh(ctx, 0, time.Hour) == nil {
		c.t.Error("a disconnected leader has answered a read")
	}
}

// TestSystemClock: a leader must use leases if the system's clock counts sleep, and only then. It runs in real time, with TCP and the
// real size of the disk, because it is about the defaults.
func TestSystemClock(t *testing.T) {
	inRealTime := simtest.RealTime(t)
	if !lease.CountsSleep() {
		inRealTime.Network = memnet.New() // for the cut
	}
	c := newTestCluster(inRealTime, 2, func(o *Options) {
		avoidElections(o)
		o.Disk = fileutil.Disk{}
	})
	if lease.CountsSleep() {
		c.leaderWithLease()
	} else {
		c.checkReadsAskVoters()
	}
}

// TestClockThatStops: voters whose clocks do not count sleep must grant leases, and must hold none when they lead.
func TestClockThatStops(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		first, second := c.leader(), c.add(withStoppingClock)
		redistest.Eventually(t, "the second vote", func() bool { return second.Status(0).Voter })
		c.leaderWithLease()
		check(t, first.TransferLeadership(testContext(t), 0, second.ID()))
		c.leader(first)
		c.checkReadsAskVoters()
	})
}
