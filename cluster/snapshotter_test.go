package cluster

import (
	"fmt"
	"strings"
	"testing"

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
