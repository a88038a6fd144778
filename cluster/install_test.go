package cluster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/enrollment"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// trailingEntries is how many entries compact leaves in the log.
const trailingEntries = 1024

// compact takes a snapshot on a node and removes all but the last trailingEntries entries from its log.
func (n *testNode) compact() error {
	if err := n.TakeSnapshot(testContext(n.t), 0); err != nil {
		return err
	}
	g := n.groups()[0]
	g.snapshotter.InProgress.Lock()
	defer g.snapshotter.InProgress.Unlock()
	first, err := g.stores.Log.FirstIndex()
	if err != nil {
		return err
	}
	last, err := g.stores.Log.LastIndex()
	if to := min(last-min(last, trailingEntries), g.snapshotter.LastSnapshotIndex()); err == nil && first <= to {
		err = g.stores.Log.DeleteRange(first, to)
	}
	return err
}

// writeAndCompact adds trailingEntries small entries to the log without waiting for each, and then compacts the log. It reports
// whether the node was the leader throughout.
func (n *testNode) writeAndCompact() bool {
	g := n.groups()[0]
	var last raft.ApplyFuture
	for i := range trailingEntries {
		last = g.state.Raft().Apply(entry.Append(nil, entry.Head{}, [][]byte{fmt.Appendf(nil, "bulk%d=1", i)}), testWait)
	}
	return last.Error() == nil && n.compact() == nil
}

// requireSnapshot disconnects a node until the other nodes have removed the entries that it needs next. When it is connected
// again, it must be sent a snapshot.
func (c *testCluster) requireSnapshot(f *testNode) {
	c.t.Helper()
	c.net.cut(f.Addr())
	redistest.Eventually(c.t, "the log to be compacted", func() bool {
		for _, n := range c.nodes {
			if n != f && n.Status(0).First <= f.Status(0).Last+1 {
				_ = c.leader(f).writeAndCompact()
				_ = n.compact()
				return false
			}
		}
		return true
	})
}

// sendingSnapshot reports whether any node is sending a snapshot.
func (c *testCluster) sendingSnapshot() bool {
	for _, n := range c.nodes {
		if !n.dead && n.groups()[0].transport.Sending() {
			return true
		}
	}
	return false
}

// TestInstallWhileTheLeaderCompacts: while a follower receives a snapshot, the leader keeps writing, taking new snapshots and
// removing entries from its log. The follower must still catch up.
func TestInstallWhileTheLeaderCompacts(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, func(o *Options) { avoidElections(o); o.SnapshotBytes = 1 << 50 })
		f := c.followers()[0]
		c.requireSnapshot(f)
		leader := c.leader(f)
		l := newLoad(c, 4)
		stop := make(chan struct{})
		var compacting sync.WaitGroup
		compacting.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				leader.writeAndCompact()
			}
		})
		f.machine.restoring.Lock()
		c.net.heal(f.Addr())
		redistest.Eventually(t, "the leader to send a snapshot", c.sendingSnapshot)
		from := leader.Status(0).First
		redistest.Eventually(t, "the log to be compacted meanwhile", func() bool { return leader.Status(0).First > from+2*trailingEntries })
		f.machine.restoring.Unlock()
		redistest.Eventually(t, "the follower to almost catch up", func() bool {
			s := leader.Status(0)
			return f.Status(0).Applied+enrollment.MaxVoterLag > s.Applied
		})
		close(stop)
		close(l.stop)
		compacting.Wait()
		l.all.Wait()
		c.checkEqual()
		if got := f.fatalErrors(); len(got) > 0 {
			t.Errorf("the follower reported fatal errors: %v", got)
		}
	})
}

// TestInterruptedInstalls: the connection breaks several times while a snapshot is sent, and the receiver restarts during the
// last transfer. The receiver must never use an incomplete snapshot.
func TestInterruptedInstalls(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		seed := rand.Uint64()
		t.Logf("seed %d", seed)
		random := rand.New(rand.NewPCG(seed, 0))
		c := newTestCluster(t, 3, func(o *Options) { avoidElections(o); o.SnapshotBytes = 1 << 50 })
		leader, f := c.leader(), c.followers()[0]
		for _, n := range c.nodes {
			n.machine.disableHistory()
		}
		for i := range 4 {
			leader.put(fmt.Sprintf("large%d=%s", i, strings.Repeat("x", 1<<18)))
		}
		c.requireSnapshot(f)
		c.net.slowDown(f.Addr(), 2<<20)
		for range 4 {
			c.net.heal(f.Addr())
			redistest.Eventually(t, "the leader to send a snapshot", c.sendingSnapshot)
			time.Sleep(time.Duration(random.IntN(200)) * time.Millisecond)
			c.net.cut(f.Addr())
			redistest.Eventually(t, "the transfer to fail", func() bool { return !c.sendingSnapshot() })
		}
		c.net.heal(f.Addr())
		redistest.Eventually(t, "the leader to send a snapshot", c.sendingSnapshot)
		f.kill()
		c.restart(f, func(o *Options) {
			m := newTestMachine()
			m.disableHistory()
			o.Machine = m
		})
		c.net.slowDown(f.Addr(), 0)
		c.checkEqual()
		if s := f.Status(0); s.Snapshot == 0 || len(f.fatalErrors()) > 0 {
			t.Errorf("the follower has a snapshot at index %d, want one after 0; fatal errors: %v", s.Snapshot, f.fatalErrors())
		}
	})
}

// TestInstallDoesNotDeposeLeader: two of three nodes run, and one of them takes a long time to install a snapshot. It must still
// answer heartbeats and grant leases, so that the leader keeps its majority.
func TestInstallDoesNotDeposeLeader(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, func(o *Options) { avoidElections(o); o.SnapshotBytes = 1 << 50 })
		f := c.followers()[0]
		c.requireSnapshot(f)
		leader := c.leader(f)
		redistest.Eventually(t, "the disconnected node to become a candidate", func() bool { return f.Status(0).Role == "candidate" })
		third := c.nodes[slices.IndexFunc(c.nodes, func(n *testNode) bool { return n != f && n != leader })]
		term := leader.Status(0).Term
		f.machine.restoring.Lock()
		c.net.heal(f.Addr())
		redistest.Eventually(t, "the leader to send a snapshot", c.sendingSnapshot)
		third.kill()
		began := time.Now()
		written := make(chan struct{})
		go func() {
			defer close(written)
			leader.put("a=1") // this needs the node that installs the snapshot
		}()
		redistest.Eventually(t, "several heartbeat timeouts to pass", func() bool { return time.Since(began) > 3*longHeartbeatTimeout })
		if s := leader.Status(0); s.Role != "leader" || s.Term != term {
			t.Errorf("the leader is now a %s in term %d, want leader in term %d", s.Role, s.Term, term)
		}
		redistest.Eventually(t, "the leader to get a lease while the follower installs a snapshot", leader.hasLease)
		f.machine.restoring.Unlock()
		<-written
		if got := leader.Status(0).Term; got != term {
			t.Errorf("the term is %d after the installation, want %d", got, term)
		}
		c.restart(third, nil)
		c.checkEqual()
	})
}

// TestLeaderStopsInMidSnapshot: a leader stops responding while it sends a snapshot, but its connection stays open. The receiver
// must not wait for the rest: it and the third node elect a new leader.
func TestLeaderStopsInMidSnapshot(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, func(o *Options) { o.SnapshotBytes = 1 << 50 })
		f := c.followers()[0]
		for _, n := range c.nodes {
			n.machine.disableHistory()
		}
		for i := range 4 {
			c.put(fmt.Sprintf("large%d=%s", i, strings.Repeat("x", 1<<18)))
		}
		c.requireSnapshot(f)
		leader := c.leader(f)
		c.net.slowDown(f.Addr(), 2<<20)
		c.net.heal(f.Addr())
		redistest.Eventually(t, "a part of the snapshot to arrive", func() bool { return f.groups()[0].stores.Snapshots.Written() > 0 })
		c.net.holdBack(leader.Addr(), holdAll)
		if f.groups()[0].stores.Snapshots.Newest().Index != 0 {
			t.Error("the snapshot arrived completely before the leader stopped, so this run tests nothing")
		}
		c.net.slowDown(f.Addr(), 0)
		c.leader(leader).put("a=1")
		c.net.holdBack(leader.Addr(), holdNothing)
		c.checkEqual()
	})
}
