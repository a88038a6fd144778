package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// putSlowly writes entries that the leader needs about total to apply.
func (n *testNode) putSlowly(total time.Duration) {
	const each = 50 * time.Millisecond
	n.machine.applyTime.Store(int64(each))
	defer n.machine.applyTime.Store(0)
	for i := range int(total / each) {
		n.put(fmt.Sprintf("slow%d=1", i))
	}
}

// catchesUpBySnapshot waits until follower has a new write, and reports whether it has been sent a snapshot.
func catchesUpBySnapshot(leader, follower *testNode) bool {
	follower.awaitPut(leader, "at="+time.Now().String())
	g, _ := follower.group(0)
	return g.applier.Installed.Load() > 0
}

// TestCostlyEntriesAreNotReplayed: a new member gets the snapshot if the log would take longer, and only then. A lagging member gets the
// log, because its subscribers and its archive need every entry.
func TestCostlyEntriesAreNotReplayed(t *testing.T) {
	t.Parallel()
	for replay, want := range map[time.Duration]bool{500 * time.Millisecond: false, 5 * time.Second: true} {
		t.Run(fmt.Sprint(replay), func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				c := newTestCluster(t, 3, avoidElections)
				leader, lagging := c.leader(), c.followers()[0]
				lagging.awaitPut(leader, "a=1")
				lagging.kill()
				leader.putSlowly(replay)
				check(t, leader.TakeSnapshot(testContext(t), 0))
				if first := leader.Status(0).First; first != 1 {
					t.Fatalf("the log begins at %d, so the leader has no choice", first)
				}
				c.restart(lagging, nil)
				if catchesUpBySnapshot(leader, lagging) {
					t.Errorf("a member that lags by %v has been sent a snapshot", replay)
				}
				if got := catchesUpBySnapshot(leader, c.add(nil)); got != want {
					t.Errorf("a new member has been sent a snapshot in place of %v of replay: %t", replay, got)
				}
			})
		})
	}
}

// TestRestartedLeaderSendsSnapshot: a leader that does not know what its entries cost sends a new member its snapshot, unless that is tiny.
func TestRestartedLeaderSendsSnapshot(t *testing.T) {
	t.Parallel()
	for size, want := range map[int]bool{100: false, 1 << 17: true} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				c := newTestCluster(t, 1, avoidElections)
				n := c.leader()
				for i := range 9 {
					n.put(fmt.Sprintf("k%d=%s", i, strings.Repeat("x", size)))
				}
				check(t, n.TakeSnapshot(testContext(t), 0))
				n.kill()
				c.restart(n, nil)
				if got := catchesUpBySnapshot(c.leader(), c.add(nil)); got != want {
					t.Errorf("with values of %d bytes, a new member has been sent a snapshot: %t", size, got)
				}
			})
		})
	}
}

// TestSnapshotAfterCostlyEntries: a node takes a snapshot as soon as it is quiet, so that a restart need not apply such entries again.
// It does not do that again soon, because an export of an earlier state needs the older snapshots.
func TestSnapshotAfterCostlyEntries(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		n := newTestCluster(t, 1, nil).leader()
		n.putSlowly(time.Second)
		time.Sleep(5 * time.Second)
		n.putSlowly(5 * time.Second)
		if taken := n.Status(0).Snapshots; taken != 0 {
			t.Fatalf("%d snapshots after little work, or while the node was busy", taken)
		}
		redistest.Eventually(t, "a snapshot", func() bool { return n.Status(0).Snapshots == 1 })
		n.putSlowly(5 * time.Second)
		time.Sleep(10 * time.Second)
		if taken := n.Status(0).Snapshots; taken != 1 {
			t.Errorf("%d snapshots within a minute, want 1", taken)
		}
	})
}

// TestNoQuietSnapshotWhileDataMovesOut: the source of a move applies few entries, but it is not quiet. A snapshot would delay the move and
// the clients, and store data that is about to be deleted.
func TestNoQuietSnapshotWhileDataMovesOut(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		n := newTestCluster(t, 1, nil).leader()
		n.putSlowly(5 * time.Second)
		for range 3 {
			n.machine.movingOut.Store(true)
			time.Sleep(3 * time.Second)
			n.machine.movingOut.Store(false)
			time.Sleep(time.Second) // until the next slots leave
		}
		if taken := n.Status(0).Snapshots; taken != 0 {
			t.Fatalf("%d snapshots while data moved out", taken)
		}
		redistest.Eventually(t, "a snapshot", func() bool { return n.Status(0).Snapshots == 1 })
	})
}
