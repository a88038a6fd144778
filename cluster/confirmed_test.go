package cluster

import (
	"context"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// watchedLog calls stored after each write of entries.
type watchedLog struct {
	storage.Backend
	stored func()
}

func (l watchedLog) StoreLogs(entries []*raft.Log) error {
	defer l.stored()
	return l.Backend.StoreLogs(entries)
}

// empty stops a node, and removes its directory.
func (n *testNode) empty() {
	n.t.Helper()
	n.kill()
	if err := os.RemoveAll(n.options.Dir); err != nil {
		n.t.Fatal(err)
	}
}

// acknowledgeNothing fails the test if one of the nodes acknowledges a write in the time of several elections.
func acknowledgeNothing(t testing.TB, nodes ...*testNode) {
	t.Helper()
	for end := time.Now().Add(7 * heartbeatDefault); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		for _, n := range nodes {
			ctx, cancel := context.WithDeadline(context.Background(), end)
			_, err := n.Propose(ctx, 0, [][]byte{[]byte("a=lost")}, nil)
			cancel()
			if err == nil {
				t.Fatal("a node that lacks acknowledged writes leads, and has acknowledged another")
			}
		}
	}
}

// TestEmptiedFounder: the first node of a cluster loses its directory, and joins with its old id. It gets only the beginning of the log,
// in which it is the only voter. It must not lead, neither when it loses contact nor after a restart.
func TestEmptiedFounder(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		first := c.leader()
		for range 2 * maxAppendEntries {
			first.put("b=1")
		}
		for _, n := range []*testNode{c.add(nil), c.add(nil)} {
			redistest.Eventually(t, "the vote of a new node", func() bool { return n.Status(0).Voter })
		}
		c.put("a=1")
		addr, id := first.Addr(), first.ID()
		first.empty()
		c.restart(first, func(o *Options) {
			o.NodeID, o.Join = id, c.joinAddr
			o.wrapLog = func(l storage.Backend) storage.Backend { return watchedLog{l, func() { c.net.cut(addr) }} }
		})
		redistest.Eventually(t, "the beginning of the log", first.groups()[0].members.IsOnlyVoter)
		acknowledgeNothing(t, first)
		g := first.groups()[0]
		for range 2 * cap(g.leadershipNotices) { // as in the moment between an election and its first entry
			g.leadershipNotices <- true
			if g.ownStatus("other").IsLeader {
				t.Fatal("the node says that it leads, so a member that asks would take itself for removed")
			}
		}
		first.kill()
		c.restart(first, func(o *Options) { o.wrapLog = nil })
		acknowledgeNothing(t, first)
		c.net.heal(addr)
		redistest.Eventually(t, "the node to catch up", func() bool { return first.machine.get("a") == "1" })
	})
}

// TestEmptiedVoterWithRemovedNodes: a cluster shrinks from five nodes to three. One of these loses its directory, joins with its old id,
// and has no entry yet when the two removed nodes come back. The three are a majority of the old five, and must not elect a leader.
func TestEmptiedVoterWithRemovedNodes(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 5, nil)
		followers := c.followers()
		removed, emptied := followers[:2], followers[2]
		rest := []*testNode{c.leader(), followers[3]}
		for _, n := range removed {
			redistest.Eventually(t, "a node to know all voters", func() bool { return len(n.groups()[0].members.Voters()) == 5 })
			n.kill()
		}
		for _, n := range removed {
			redistest.Eventually(t, "the removal of a node", func() bool {
				g := c.leader().groups()[0]
				_ = g.changes.Remove(testContext(t), n.ID())
				_, member := g.members.Find(n.ID())
				return !member
			})
		}
		c.put("a=1")
		id := emptied.ID()
		emptied.empty()
		c.restart(emptied, func(o *Options) {
			o.NodeID, o.Join = id, c.joinAddr
			o.onRecoveryStep = func(string) error {
				for _, n := range rest {
					c.net.cut(n.Addr())
				}
				return nil
			}
		})
		for _, n := range removed {
			c.restart(n, nil)
		}
		last := []uint64{removed[0].Status(0).Last, removed[1].Status(0).Last}
		acknowledgeNothing(t, removed...)
		if max(removed[0].Status(0).Last, removed[1].Status(0).Last) > slices.Max(last) {
			t.Fatal("a removed node was elected")
		}
		for _, n := range rest {
			c.net.heal(n.Addr())
		}
		redistest.Eventually(t, "the node to catch up", func() bool { return emptied.machine.get("a") == "1" })
	})
}

// TestRemovedVoterJoinsWithOldID: a voter is removed, and joins again with its id. While it catches up, it sees the membership in which it
// had a vote. It must still ask for a new one.
func TestRemovedVoterJoinsWithOldID(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		n := c.followers()[0]
		addr, id := n.Addr(), n.ID()
		for range 2 * maxAppendEntries {
			c.put("b=1")
		}
		n.empty()
		redistest.Eventually(t, "the removal of the node", func() bool {
			g := c.leader().groups()[0]
			_ = g.changes.Remove(testContext(t), id)
			_, member := g.members.Find(id)
			return !member
		})
		var cut sync.Once
		c.restart(n, func(o *Options) {
			o.NodeID, o.Join = id, c.joinAddr
			o.wrapLog = func(l storage.Backend) storage.Backend {
				return watchedLog{l, func() { cut.Do(func() { c.net.cut(addr) }) }}
			}
		})
		redistest.Eventually(t, "the old membership", func() bool { return len(n.groups()[0].members.Voters()) == 3 })
		n.groups()[0].registration.Step()
		if !n.dir.Identity().Joining {
			t.Fatal("the node takes its old vote for a new one, and will never ask")
		}
		c.net.heal(addr)
		redistest.Eventually(t, "the new vote", func() bool { return len(c.leader().groups()[0].members.Voters()) == 3 })
	})
}
