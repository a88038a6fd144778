package cluster

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/enrollment"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// slowTimeouts sets longer timeouts than the default ones.
func slowTimeouts(o *Options) {
	o.HeartbeatTimeout = 4 * heartbeatDefault
	o.ElectionTimeout = 4 * heartbeatDefault
	o.LeaseTimeout = 3 * heartbeatDefault
}

// TestStartupDelayAfterLongerLeases: a node restarts with shorter timeouts. It may have granted a longer lease before, so it must
// not vote until such a lease has expired, even if it is killed again in between. From then on, the delay after a start is
// shorter.
func TestStartupDelayAfterLongerLeases(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, slowTimeouts)
		c.leaderWithLease()
		f := c.followers()[0]
		const longest = 3 * heartbeatDefault
		for range 2 {
			f.kill()
			before := t.LeaseClock()
			c.restart(f, func(o *Options) { o.HeartbeatTimeout, o.ElectionTimeout, o.LeaseTimeout = 0, 0, 0 })
			if end := f.groups()[0].voter.StartupEnd(); end < before+longest {
				t.Errorf("the startup delay ends at %v, want at least one longer lease after the start at %v", end, before)
			}
			if f.dir.Identity().LeaseMS < longest.Milliseconds() && t.LeaseClock() < before+longest {
				t.Error("node.json has the shorter lease duration before the longer leases are over")
			}
		}
		redistest.Eventually(t, "node.json to have the shorter lease duration", func() bool {
			return f.dir.Identity().LeaseMS == leaseDefault.Milliseconds()
		})
	})
}

// TestMixedTimeouts: a leader with longer timeouts than its voters must not get a lease, because the voters grant shorter ones.
// It must query them for each read. A leader with shorter timeouts gets a lease.
func TestMixedTimeouts(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, slowTimeouts)
		leader := c.leaderWithLease()
		for _, f := range c.followers() {
			f.kill()
			c.restart(f, func(o *Options) { o.HeartbeatTimeout, o.ElectionTimeout, o.LeaseTimeout = 0, 0, 0 })
		}
		// What the voters granted before their restarts is still valid (TestStartupDelayAfterLongerLeases), until this much time has passed.
		time.Sleep(leader.Node.options.LeaseTimeout)
		isSlow := func() bool { leader = c.leader(); return leader.Node.options.LeaseTimeout > leaseDefault }
		if !isSlow() {
			t.Fatal("another node was elected during the restarts")
		}
		leader.put("a=1")
		// This is long enough for several lease requests.
		for end := time.Now().Add(leader.Node.options.LeaseTimeout); time.Now().Before(end) && isSlow(); {
			if leader.hasLease() {
				t.Fatal("the leader has a longer lease than the voters can have granted")
			}
			time.Sleep(time.Millisecond)
		}
		if err := leader.WaitLinearizable(testContext(t), 0, false); err != nil {
			t.Error(err)
		}
		redistest.Eventually(t, "a leader with the shorter timeouts", func() bool {
			l := c.leader()
			return l.Node.options.LeaseTimeout == leaseDefault || l.TransferLeadership(testContext(t), 0, "") == nil
		})
		c.leaderWithLease()
	})
}

// TestJoinWithOtherTimeouts: a node whose timeouts differ from the leader's must be refused permanently when it joins.
func TestJoinWithOtherTimeouts(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		o := testOptions(t)
		o.Join = c.joinAddr
		slowTimeouts(&o)
		o.Machine = newTestMachine()
		ctx, cancel := context.WithTimeout(context.Background(), testWait)
		defer cancel()
		n, err := Open(ctx, o)
		if err == nil {
			_ = n.stop()
			t.Fatal("a node with different timeouts has joined")
		}
		if !strings.Contains(err.Error(), enrollment.ErrMemberTimeouts.Error()) || ctx.Err() != nil {
			t.Error(err)
		}
		if got := c.nodes[0].Members(0); len(got) != 1 {
			t.Errorf("the members are %v, want only the first node", got)
		}
	})
}
