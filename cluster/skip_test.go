package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// countStopped returns how many nodes have reported a fatal error.
func (c *testCluster) countStopped() int {
	n := 0
	for _, node := range c.nodes {
		if len(node.fatalErrors()) > 0 {
			n++
		}
	}
	return n
}

// stopMajority proposes an entry that makes the machine of every node panic, and waits until a majority has stopped. It returns
// the name of the entry.
func stopMajority(t testing.TB, c *testCluster) string {
	t.Helper()
	leader := c.leader()
	leader.put("a=1")
	if _, err := leader.Propose(testContext(t), 0, [][]byte{[]byte("!boom")}, nil); err == nil && !leader.machine.neverPanics {
		t.Fatal("the entry that makes machines panic was applied")
	}
	l, ok, err := leader.groups()[0].stores.Log.LastCommand()
	if !ok || err != nil {
		t.Fatalf("no entry in the log: %v", err)
	}
	redistest.Eventually(t, "a majority to report fatal errors", func() bool { return c.countStopped() >= 2 })
	return entry.Name(l.Index, l.Data)
}

// state returns a machine's values and the names of the entries that it has skipped, as text.
func (n *testNode) state() string {
	n.machine.mu.Lock()
	defer n.machine.mu.Unlock()
	return fmt.Sprint(n.machine.state.Values, n.machine.state.Skipped)
}

// skip returns options for a node that was told to skip an entry.
func skip(name string) func(*Options) { return func(o *Options) { o.SkipEntries = []string{name} } }

// TestSkippedEntry: an entry stops all nodes, and stops them again after a restart. Two of three nodes are then told to skip it.
// The third node and a new node must skip it, too.
func TestSkippedEntry(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		name := stopMajority(t, c)
		for _, n := range c.nodes {
			n.kill()
		}
		c.restart(c.nodes[0], nil)
		c.restart(c.nodes[1], nil)
		// The other node may not know yet that the entry is committed.
		redistest.Eventually(t, "the entry to stop a node again", func() bool {
			return len(c.nodes[0].fatalErrors())+len(c.nodes[1].fatalErrors()) > 0
		})
		c.nodes[0].kill()
		c.nodes[1].kill()

		c.restart(c.nodes[0], skip(name))
		c.restart(c.nodes[1], skip(name))
		c.restart(c.nodes[2], nil)
		c.put("b=2")
		c.add(nil)
		for _, n := range c.nodes {
			redistest.Eventually(t, "every node to skip the entry", func() bool { return n.state() == "map[a:1 b:2] ["+name+"]" })
			if ends := n.fatalErrors(); len(ends) > 0 {
				t.Errorf("a node reported fatal errors: %v", ends)
			}
		}
		for _, n := range c.nodes { // from now on, the nodes must know the names from the state or from node.json
			n.kill()
		}
		for _, n := range c.nodes {
			c.restart(n, func(o *Options) { o.SkipEntries = nil })
		}
		c.put("c=3")
	})
}

// TestFollowerReachesOnlyLeader: a follower that cannot ask a majority for their lists must apply entries all the same, and skip what the
// majority skips.
func TestFollowerReachesOnlyLeader(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 5, nil)
		name := stopMajority(t, c)
		c.stopAll()
		remote := c.nodes[4]
		for _, n := range c.nodes[:4] {
			c.restart(n, skip(name))
		}
		for _, n := range c.followers() {
			c.net.separate(remote.Addr(), n.Addr())
		}
		c.restart(remote, nil)
		c.put("b=2")
		redistest.Eventually(t, "the follower to catch up", func() bool { return remote.state() == "map[a:1 b:2] ["+name+"]" })
	})
}

// TestFollowerMissesDecidingVoters: a follower reaches a majority, but too few of those that list an entry. It must skip the entry all the
// same.
func TestFollowerMissesDecidingVoters(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 5, nil)
		name := stopMajority(t, c)
		c.stopAll()
		near, remote := c.nodes[3], c.nodes[4]
		for _, n := range c.nodes[:3] {
			c.restart(n, skip(name))
		}
		for _, n := range c.followers() {
			c.net.separate(remote.Addr(), n.Addr())
		}
		c.restart(near, nil)
		c.restart(remote, nil)
		c.put("b=2")
		redistest.Eventually(t, "the follower to catch up", func() bool { return remote.state() == "map[a:1 b:2] ["+name+"]" })
	})
}

// TestSkipNeedsMajority: only one of three nodes is told to skip an entry. The entry must not be skipped.
func TestSkipNeedsMajority(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		name := stopMajority(t, c)
		for _, n := range c.nodes {
			n.kill()
		}
		c.restart(c.nodes[0], skip(name))
		c.restart(c.nodes[1], nil)
		redistest.Eventually(t, "two nodes to wait for the answer of the third", func() bool {
			a, b := c.nodes[0].groups()[0], c.nodes[1].groups()[0]
			return a.skipper.IsWaitingForVoters() && b.skipper.IsWaitingForVoters()
		})
		if slices.ContainsFunc(c.nodes[:2], func(n *testNode) bool { return len(n.fatalErrors()) > 0 || len(n.machine.Skipped()) > 0 }) {
			t.Error("the entry was applied or skipped before a majority had decided")
		}
		c.restart(c.nodes[2], nil)
		redistest.Eventually(t, "the entry to stop a majority again", func() bool { return c.countStopped() >= 2 })
	})
}

// TestSkippedElsewhere: a node has applied an entry that the other two skip later. It must discard its state, and get the state
// of the others.
func TestSkippedElsewhere(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 2, nil)
		third := c.add(func(o *Options) {
			m := newTestMachine()
			m.neverPanics = true
			o.Machine = m
		})
		redistest.Eventually(t, "the third node to become a voter", func() bool { return third.Status(0).Voter })
		if leader := c.leader(); leader != third {
			if err := leader.TransferLeadership(testContext(t), 0, third.ID()); err != nil {
				t.Fatal(err)
			}
			redistest.Eventually(t, "the third node to lead", func() bool { return c.leader() == third })
		}
		name := stopMajority(t, c)
		redistest.Eventually(t, "the third node to apply the entry", func() bool { return strings.Contains(third.state(), "!boom") })
		c.nodes[0].kill()
		c.nodes[1].kill()
		c.restart(c.nodes[0], skip(name))
		c.restart(c.nodes[1], skip(name))
		redistest.Eventually(t, "the third node to report a fatal error", func() bool { return len(third.fatalErrors()) > 0 })
		var again interface{ StartAgain() bool }
		if err := third.fatalErrors()[0]; !errors.As(err, &again) || !strings.Contains(err.Error(), name) {
			t.Errorf("the third node stopped with %v, want an error that names the entry and asks for a restart", err)
		}
		third.kill()
		c.put("b=2")
		c.restart(third, nil)
		for _, n := range c.nodes {
			redistest.Eventually(t, "every node to have the state without the entry", func() bool {
				return n.state() == "map[a:1 b:2] ["+name+"]"
			})
		}
	})
}

func TestEntryName(t *testing.T) {
	t.Parallel()
	data := entry.Append(nil, entry.Head{}, [][]byte{[]byte("a=b")})
	name := entry.Name(17, data)
	if index, err := entry.ParseName(name); index != 17 || err != nil {
		t.Errorf("ParseName(%q) = %d, %v, want 17", name, index, err)
	}
	for _, bad := range []string{"", "17", "17:", "17:123", ":12345678", "x:12345678", "17:1234567g", "17:123456789"} {
		if _, err := entry.ParseName(bad); err == nil {
			t.Errorf("ParseName(%q) returned no error", bad)
		}
	}
}

// TestSkippedInNewCluster: a node creates a new cluster from its data, and skips an entry that it cannot apply.
func TestSkippedInNewCluster(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.leader()
		n.put("a=1")
		if _, err := n.Propose(testContext(t), 0, [][]byte{[]byte("!boom")}, nil); err == nil {
			t.Fatal("the entry that makes the machine panic was applied")
		}
		l, ok, err := n.groups()[0].stores.Log.LastCommand()
		if !ok || err != nil {
			t.Fatalf("no entry in the log: %v", err)
		}
		name, old := entry.Name(l.Index, l.Data), n.ClusterID()
		n.kill()
		c.restart(n, func(o *Options) { o.ForceNewCluster, o.SkipEntries = old, []string{name} })
		if got := n.state(); got != "map[a:1] ["+name+"]" || n.ClusterID() == old {
			t.Errorf("the state is %s in cluster %s, want a new cluster without the skipped entry", got, n.ClusterID())
		}
	})
}

// TestJoinAfterAllVotersWereReplaced: a node that joins must not wait for the voters at the beginning of the log, who are gone. The
// log is so long that Raft stops receiving while the applier waits.
func TestJoinAfterAllVotersWereReplaced(t *testing.T) {
	t.Parallel()
	for name, newestCall := range map[string]byte{"this version": 0, "earlier version": protocol.CallAskSlow} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) { testJoinAfterAllVotersWereReplaced(t, newestCall) })
		})
	}
}

func testJoinAfterAllVotersWereReplaced(t *simtest.T, newestCall byte) {
	c := newTestCluster(t, 1, func(o *Options) { avoidElections(o); o.newestCall = newestCall })
	first := c.leader()
	first.put("early=1")
	var writers sync.WaitGroup
	for range maxAppendEntries {
		writers.Go(func() {
			for range 140 { // Raft queues 128 messages for the applier
				_ = first.groups()[0].state.Raft().Barrier(0).Error() // unlike proposals, barriers are not combined into one entry
			}
		})
	}
	writers.Wait()
	second := c.add(nil)
	redistest.Eventually(t, "the second node to be a voter", func() bool { return second.Status(0).Voter })
	if err := first.RemoveMember(testContext(t), 0, first.ID()); err != nil {
		t.Fatal(err)
	}
	first.kill()
	c.put("late=1")
	third := c.add(nil)
	redistest.Eventually(t, "the third node to catch up", func() bool { return third.machine.get("late") == "1" })
}
