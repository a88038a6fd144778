package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// checkNotApplied waits until the nodes in stored have an entry in their logs. Then it checks for a while that no node in all
// applies the entry.
func checkNotApplied(t testing.TB, index uint64, stored, all []*testNode) {
	t.Helper()
	for _, n := range stored {
		redistest.Eventually(t, "the entry to arrive", func() bool { return n.groups()[0].state.Raft().LastIndex() >= index })
	}
	for range 20 { // nothing must happen, so there is no condition to wait for
		for _, n := range all {
			if n.Status(0).Applied >= index {
				t.Fatalf("an entry was applied before the leader's disk had it")
			}
		}
		time.Sleep(commitDefault)
	}
}

// proposeInBackground proposes an item on a leader whose disk hangs. It returns the index of the entry, and a channel that
// receives the outcome.
func (n *testNode) proposeInBackground(item string) (index uint64, outcome chan error) {
	outcome = make(chan error, 1)
	index = n.groups()[0].state.Raft().LastIndex() + 1
	go func() {
		_, err := n.Propose(testContext(n.t), 0, [][]byte{[]byte(item)}, nil)
		outcome <- err
	}()
	return index, outcome
}

// TestNotAppliedBeforeLeaderSync: all followers have an entry, and the leader's disk hangs. The entry must be neither
// acknowledged nor applied until the leader's disk has it, too. If the disk fails instead, the next leader applies the entry.
func TestNotAppliedBeforeLeaderSync(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newDiskCluster(t, 3, avoidElections)
		old, followers := c.leader(), c.followers()
		old.put("a=0")
		disks[old].Hang()
		index, outcome := old.proposeInBackground("a=1")
		checkNotApplied(t, index, followers, c.nodes)
		select {
		case err := <-outcome:
			t.Errorf("the proposal returned while the leader's disk hung: %v", err)
		default:
		}
		disks[old].Broken.Store(true)
		disks[old].GoOn()
		var un *proposal.UnknownError
		if err := <-outcome; !errors.As(err, &un) {
			t.Errorf("the proposal returned %v, want an unknown outcome", err)
		}
		redistest.Eventually(t, "the old leader to report a fatal error", func() bool { return len(old.fatalErrors()) > 0 })
		old.kill()
		leader := c.leader(old)
		leader.put("b=1")
		if got := leader.machine.get("a"); got != "1" {
			t.Errorf("a = %s on the new leader, want 1", got)
		}
		disks[old].Broken.Store(false)
		c.restart(old, nil)
		c.checkEqual()
	})
}

// TestEntryLostWithTheLeader: an entry reaches one follower, but not the leader's disk. The leader crashes, and the next leader
// replaces the entry. The follower must not have applied it.
func TestEntryLostWithTheLeader(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, disks := newDiskCluster(t, 3, avoidElections)
		old, followers := c.leader(), c.followers()
		has, lacks := followers[0], followers[1]
		old.put("a=0")
		c.net.cut(lacks.Addr())
		disks[old].Hang()
		index, outcome := old.proposeInBackground("a=1")
		checkNotApplied(t, index, []*testNode{has}, c.nodes)
		c.net.cut(has.Addr())
		disks[old].Broken.Store(true)
		disks[old].GoOn()
		var un *proposal.UnknownError
		if err := <-outcome; !errors.As(err, &un) {
			t.Errorf("the proposal returned %v, want an unknown outcome", err)
		}
		old.kill()
		disks[old].Broken.Store(false)
		c.restart(old, nil)
		c.net.heal(lacks.Addr())
		leader := c.leader(has)
		leader.put("a=2")
		c.net.heal(has.Addr())
		c.checkEqual()
		for _, n := range c.nodes {
			if got := n.machine.get("a"); got != "2" {
				t.Errorf("a = %s on a node, want 2", got)
			}
		}
	})
}
