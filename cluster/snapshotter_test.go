package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/compaction"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestSnapshotAtAnyTime: a node must be able to take a snapshot right after a start and during a change of the membership. raft's
// own snapshots fail then.
func TestSnapshotAtAnyTime(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 2, avoidElections)
		leader, f := c.leader(), c.followers()[0]
		for range 5 {
			if err := leader.Demote(testContext(t), 0, f.ID()); err != nil {
				t.Fatal(err)
			}
			if err := leader.TakeSnapshot(testContext(t), 0); err != nil {
				t.Errorf("a snapshot after a demotion: %v", err)
			}
			if err := leader.Promote(testContext(t), 0, f.ID()); err != nil {
				t.Fatal(err)
			}
			if err := f.TakeSnapshot(testContext(t), 0); err != nil {
				t.Errorf("a snapshot after a promotion: %v", err)
			}
		}
		c.awaitMembersSaved(c.add(nil)) // with a third voter, the leader keeps its majority during the restart
		f.awaitPut(leader, "a=1")
		check(t, f.TakeSnapshot(testContext(t), 0)) // so the node has nothing to apply after its start
		f.kill()
		c.restart(f, nil)
		redistest.Eventually(t, "the node to know the leader", func() bool { return f.Status(0).LeaderID != "" })
		if err := f.TakeSnapshot(testContext(t), 0); err != nil {
			t.Errorf("a snapshot right after the start: %v", err)
		}
	})
}

// TestSnapshotByBytes: a log with many bytes must cause a snapshot, even if it has few entries.
func TestSnapshotByBytes(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, func(o *Options) { o.SnapshotBytes = 1 << 20 })
		n := c.leader()
		for i := range 9 {
			n.put(fmt.Sprintf("k%d=%s", i, strings.Repeat("x", 1<<17)))
		}
		redistest.Eventually(t, "a snapshot", func() bool { return n.Status(0).Snapshots == 1 })
	})
}

// TestSnapshotRetry: a snapshot that has failed once must be repeated soon. One that keeps failing must be repeated rarely.
func TestSnapshotRetry(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, func(o *Options) { o.SnapshotBytes = 1 << 10 })
		n := c.leader()
		failSnapshot := func() {
			n.machine.setFailSnapshots(true)
			n.put("key=" + strings.Repeat("x", 2<<10))
			redistest.Eventually(t, "a snapshot to fail", func() bool { return n.Status(0).SnapshotFailures > 0 })
		}
		failSnapshot()
		n.machine.setFailSnapshots(false)
		time.Sleep(time.Second)
		if taken := n.Status(0).Snapshots; taken != 1 {
			t.Fatalf("%d snapshots a second after a failure, want 1", taken)
		}

		failSnapshot()
		time.Sleep(time.Minute)
		before := n.Status(0).SnapshotFailures
		time.Sleep(time.Minute)
		if failures := n.Status(0).SnapshotFailures - before; failures < 5 || failures > 7 {
			t.Errorf("%d attempts in the second minute of failures, want about 6", failures)
		}
	})
}

// TestSnapshotRetryOnShortDisk: when the disk gets short, the node must not wait for the end of the delay after failed snapshots.
// The log could fill the disk meanwhile.
func TestSnapshotRetryOnShortDisk(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		disk := &testVolume{total: 32 << 20, free: 1 << 40}
		c := newTestCluster(t, 1, func(o *Options) { o.SnapshotBytes, o.Disk = 1<<20, withSpace(disk.stat) })
		n := c.leader()
		n.machine.disableHistory()
		n.machine.setFailSnapshots(true)
		for range 8 {
			n.put("key=" + strings.Repeat("x", 1<<20))
		}
		time.Sleep(time.Minute) // the delay grows to its limit
		failures := func() uint64 { return n.Status(0).SnapshotFailures }
		before := failures()
		redistest.Eventually(t, "another failure", func() bool { return failures() > before })

		before = failures()
		disk.now.Store(16 << 20)
		time.Sleep(compaction.MaxSnapshotRetryDelay / 2)
		if attempts := failures() - before; attempts != 1 {
			t.Errorf("%d attempts since the disk got short, want 1", attempts)
		}
	})
}
