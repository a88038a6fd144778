package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// settleTime is long enough for every search and election that a test wants to rule out.
const settleTime = 8 * time.Second

// copyOf copies the directory of a node, which is stopped meanwhile. It returns options that start the copy at another address.
func (c *testCluster) copyOf(n *testNode) Options {
	c.t.Helper()
	running := !n.dead
	if running {
		n.kill()
	}
	o := testOptions(c.t)
	copyDir(c.t, n.options.Dir, o.Dir)
	if running {
		c.restart(n, nil)
	}
	return o
}

// copyAll is copyOf for all nodes at the same moment. Each copy knows the address of the next one. The originals stay stopped.
func (c *testCluster) copyAll() []Options {
	c.stopAll()
	c.net.joinWhileRunning = true
	copies := make([]Options, len(c.nodes))
	for i, n := range c.nodes {
		copies[i] = c.copyOf(n)
		copies[i].Join = func(context.Context, AskFunc) (string, error) { return copies[(i+1)%len(copies)].Listen, nil }
	}
	return copies
}

func (c *testCluster) restartAll() {
	for _, n := range c.nodes {
		c.restart(n, nil)
	}
}

// start starts nodes, adds them to the cluster, and returns the last one.
func (c *testCluster) start(all ...Options) *testNode {
	c.t.Helper()
	for _, o := range all {
		n, err := openTestNode(c.t, c.net, o)
		check(c.t, err)
		c.nodes = append(c.nodes, n)
	}
	return c.nodes[len(c.nodes)-1]
}

// sibling returns an empty cluster on the same network.
func (c *testCluster) sibling() *testCluster {
	other := &testCluster{t: c.t, net: c.net}
	c.t.Cleanup(other.close)
	return other
}

// mustRefuse checks that a copy does not start.
func (c *testCluster) mustRefuse(o Options, want error) {
	c.t.Helper()
	n, err := openTestNode(c.t, c.net, o)
	if err == nil {
		n.kill()
	}
	if !errors.Is(err, want) {
		c.t.Fatalf("the copy started with the error %v, want it to be refused", err)
	}
}

// mustStop waits until a node stops with an error, and checks that it has kept its data.
func (n *testNode) mustStop(want error) {
	n.t.Helper()
	redistest.Eventually(n.t, "the node to stop", func() bool { return len(n.fatalErrors()) > 0 })
	if err := n.fatalErrors()[0]; !errors.Is(err, want) || n.dir.Identity().Loss != nil {
		n.t.Fatalf("the node stopped with %v and the loss %v, want %v", err, n.dir.Identity().Loss, want)
	}
	n.kill()
}

// awaitConfirmed waits until a leader has confirmed a node's address in a group.
func (n *testNode) awaitConfirmed(number int) {
	n.t.Helper()
	g, err := n.group(number)
	check(n.t, err)
	redistest.Eventually(n.t, "the address to be confirmed", func() bool { return !g.members.IsNewcomer() && g.gate.IsOpen() })
}

// expect checks a key on all running nodes, none of which may have failed.
func (c *testCluster) expect(key, want string) {
	c.t.Helper()
	c.checkEqual()
	for i, n := range c.nodes {
		if got := n.machine.get(key); !n.dead && (got != want || len(n.fatalErrors()) > 0) {
			c.t.Errorf("node %d has %s=%q and the errors %v, want %q", i, key, got, n.fatalErrors(), want)
		}
	}
}

// expectNoLeader checks that none of the nodes finds a leader in a group.
func expectNoLeader(t testing.TB, number int, nodes ...*testNode) {
	t.Helper()
	time.Sleep(settleTime)
	for _, n := range nodes {
		if leader := n.Status(number).LeaderAddr; leader != "" {
			t.Fatalf("%s leads, although its majority lacks an acknowledged write", leader)
		}
	}
}

// TestCopyIsRefused: a copy stops if it or the leader reaches the original. It stays out until an operator confirms the move.
func TestCopyIsRefused(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		original := c.followers()[0]
		near, far := c.copyOf(original), c.copyOf(original)
		c.put("a=1")
		c.mustRefuse(near, errCopy)
		c.net.separate(far.Listen, original.Addr())
		c.start(far).mustStop(errCopy)
		c.expect("a", "1")

		original.kill()
		c.mustRefuse(near, errCopy)
		far.Listen = original.Addr() // a container gets the address that has become free
		c.mustRefuse(far, errCopy)
		changesAddresses(t)
		check(t, datadir.ConfirmMove(near.Dir, false))
		c.start(near)
		c.expect("a", "1")
	})
}

// TestCopyAnnouncesSameAddress: a cloned machine has the announced address of the original in its configuration.
func TestCopyAnnouncesSameAddress(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		original := c.followers()[0]
		o := c.copyOf(original)
		o.Advertise = original.Addr()
		c.put("a=1")
		c.start(o).mustStop(errCopy)
		c.expect("a", "1")
		original.kill()
		o.Advertise = ""
		c.mustRefuse(o, errCopy)
	})
}

// TestLeadingCopyAnnouncesSameAddress: the same, but the original starts only after the copy has been elected.
func TestLeadingCopyAnnouncesSameAddress(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		original, voter := c.leader(), c.followers()[0]
		c.stopAll()
		o := c.copyOf(original)
		o.Advertise = original.Addr()
		c.restart(voter, nil)
		clone := c.start(o)
		c.leader(voter)
		c.restart(original, nil)
		clone.mustStop(errCopy)
	})
}

// TestOriginalIsFenced: an old copy takes over while the original is paused with its connections open. From then on the original must
// not complete a majority. It can take its place back when the copy is gone.
func TestOriginalIsFenced(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 3, nil)
		leader, original, third := c.leader(), c.followers()[0], c.followers()[1]
		o := c.copyOf(original)
		original.awaitPut(leader, "a=1")
		c.net.holdBack(original.Addr(), holdAll)
		successor := c.start(o)
		successor.awaitConfirmed(0)

		successor.kill()
		third.kill()
		c.net.holdBack(original.Addr(), holdNothing)
		if _, err := leader.Propose(testContext(t), 0, [][]byte{[]byte("b=1")}, nil); err == nil {
			t.Fatal("the fenced original has completed a majority")
		}
		original.mustStop(errReplaced)
		c.restart(third, nil)
		c.mustRefuse(original.options, errReplaced)

		check(t, datadir.ConfirmMove(original.options.Dir, false))
		c.restart(original, nil)
		c.expect("a", "1")
	})
}

// TestCopyElectsNobody: only the leader and the original have a write, and both are cut off. The copy and the third node must wait.
func TestCopyElectsNobody(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 3, nil)
		leader, original, third := c.leader(), c.followers()[0], c.followers()[1]
		o := c.copyOf(original)
		original.awaitPut(leader, "a=0")
		third.kill()
		leader.put("a=1")
		leader.kill()
		c.net.cut(original.Addr())
		c.restart(third, nil)
		successor := c.start(o)
		expectNoLeader(t, 0, third, successor)
		if third.dir.LockID() != "" { // a container that restarts with another address is not a second copy
			third.kill()
			c.restart(third, func(o *Options) { o.Listen = t.FreeAddr() })
			third.groups()[0].search.Remember(successor.Addr())
			expectNoLeader(t, 0, third, successor)
		}

		c.restart(leader, nil)
		successor.awaitConfirmed(0)
		c.net.heal(original.Addr())
		original.mustStop(errReplaced)
		c.expect("a", "1")
	})
}

// TestOutdatedAcceptance: a fenced original returns at a new address, and a node that has missed the move accepts it. That must not
// convince the third voter, because only the leader and the successor have a write.
func TestOutdatedAcceptance(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 3, nil)
		leader, original, third := c.leader(), c.followers()[0], c.followers()[1]
		outdated := c.add(func(o *Options) { o.Replica = true })
		c.checkEqual()
		outdated.kill()
		original.kill()
		successor := c.start(c.copyOf(original))
		successor.awaitConfirmed(0)
		third.kill()
		c.put("a=1")
		leader.kill()
		successor.kill()

		c.restart(outdated, nil)
		c.restart(third, nil)
		c.restart(original, func(o *Options) { o.Listen = t.FreeAddr() })
		expectNoLeader(t, 0, third, original)
	})
}

// TestCopyInDataGroup is TestCopyElectsNobody in a data group, after group 0 has confirmed the move.
func TestCopyInDataGroup(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 5, nil)
		leader, original, third := c.nodes[2], c.nodes[3], c.nodes[4]
		g := newTestGroup(t, 1, leader, original, third)
		o := c.copyOf(original)
		g.mustOpen(original, false)
		g.expect(original, "group", "1")
		third.kill()
		g.put(c, "a=1")
		leader.kill()
		original.kill()
		c.restart(third, nil)
		successor := c.start(o)
		successor.awaitConfirmed(0)
		g.mustOpen(third, false)
		g.mustOpen(successor, false)
		expectNoLeader(t, 1, third, successor)
		if root, data := successor.Status(0).Moving, successor.Status(1).Moving; root || !data {
			t.Errorf("Moving is %v in group 0 and %v in the data group, want false and true", root, data)
		}

		c.restart(leader, nil)
		g.mustOpen(leader, false)
		successor.awaitConfirmed(1)
		g.expect(successor, "a", "1")
	})
}

// TestMoveWithoutMajority: one voter is gone, and another moves. That works if its directory is known not to be a copy.
func TestMoveWithoutMajority(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 3, nil)
		c.put("a=1")
		c.nodes[0].kill()
		n := c.nodes[1]
		if n.dir.LockID() != "" {
			n.kill()
			c.restart(n, func(o *Options) { o.Listen = t.FreeAddr() })
			n.awaitConfirmed(0)
			c.expect("a", "1")
		}
		n.kill()
		o := c.copyOf(n)
		check(t, datadir.ConfirmMove(o.Dir, true))
		c.start(o).awaitConfirmed(0)
		c.expect("a", "1")
	})
}

// TestManyDirectoriesMove: half of the voters or more move to other disks, so the rest cannot confirm that.
func TestManyDirectoriesMove(t *testing.T) {
	t.Parallel()
	changesAddresses(t)
	for _, size := range []struct{ moved, voters int }{{1, 1}, {1, 2}, {2, 3}, {3, 3}, {5, 5}} {
		t.Run(fmt.Sprint(size.moved, " of ", size.voters), func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				c := newTestCluster(t, size.voters, nil)
				g := newTestGroup(t, 1, c.nodes...)
				c.put("a=1")
				g.put(c, "b=2")
				copies := c.copyAll()
				c.nodes = c.nodes[size.moved:]
				c.restartAll()
				c.start(copies[:size.moved]...)
				for _, n := range c.nodes {
					g.mustOpen(n, false)
				}
				c.expect("a", "1")
				for _, n := range c.nodes {
					n.awaitConfirmed(1)
					g.expect(n, "b", "2")
				}
			})
		})
	}
}

// TestAcceptanceSurvivesRestart: two of three directories move, and both nodes restart when only one of the addresses is confirmed. The
// other node is then the only possible copy, which no longer suffices to accept it.
func TestAcceptanceSurvivesRestart(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 3, nil)
		leader, behind, gone := c.leader(), c.followers()[0], c.followers()[1]
		behind.kill()
		c.put("a=1") // so only the leader's directory can win the election
		leader.kill()
		gone.kill()
		c.net.joinWhileRunning = true
		moved := c.sibling()
		unconfirmed := moved.start(c.copyOf(behind))
		unconfirmed.calls = withoutAnnouncements{unconfirmed.calls}
		o := c.copyOf(leader)
		o.Join = unconfirmed.contact
		moved.start(o).awaitConfirmed(0)
		if !unconfirmed.groups()[0].members.IsNewcomer() {
			t.Fatal("both addresses are confirmed")
		}
		moved.stopAll()
		moved.restart(moved.nodes[1], nil)
		moved.restart(unconfirmed, func(o *Options) { o.Join = moved.nodes[1].contact })
		unconfirmed.awaitConfirmed(0)
		moved.expect("a", "1")
	})
}

// contact is a function for Options.Join that finds this node.
func (n *testNode) contact(context.Context, AskFunc) (string, error) { return n.Addr(), nil }

// withoutAnnouncements loses the requests with which a node asks the leader for its address.
type withoutAnnouncements struct{ caller }

func (c withoutAnnouncements) Call(ctx context.Context, addr string, kind byte, group int, body []byte) ([]byte, error) {
	if kind == protocol.CallMember && bytes.Contains(body, []byte(`"`+join.KindAnnounce+`"`)) {
		return nil, errors.New("the test has lost the request")
	}
	return c.caller.Call(ctx, addr, kind, group, body)
}

// TestDisplacedMember: while a member is down, another one has its address for a while. The membership then has no address for the
// member, which has to ask for its old one again.
func TestDisplacedMember(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 3, nil)
		mover := c.followers()[0]
		displaced := c.add(func(o *Options) { o.Replica = true })
		c.checkEqual()
		displaced.kill()
		for _, addr := range []string{displaced.Addr(), mover.Addr()} {
			mover.kill()
			c.restart(mover, func(o *Options) { o.Listen = addr })
			mover.awaitConfirmed(0)
		}
		leader := c.leader() // it remembers the address until it restarts
		leader.kill()
		c.restart(leader, nil)
		c.put("a=1")
		c.restart(displaced, nil)
		c.checkAddresses()
	})
}

// TestMissedMoves: a node returns after both others have moved, one of them twice.
func TestMissedMoves(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 2, nil)
		absent := c.add(func(o *Options) { o.Replica = true })
		c.checkEqual()
		absent.kill()
		for _, n := range []*testNode{c.nodes[0], c.nodes[1], c.nodes[0]} {
			n.kill()
			c.restart(n, func(o *Options) { o.Listen = t.FreeAddr() })
			n.awaitConfirmed(0)
		}
		c.put("a=1")
		c.restart(absent, nil)
		c.expect("a", "1")
	})
}

// TestNewNameForSamePort: the old address still leads to the node, which must not be taken for its own original.
func TestNewNameForSamePort(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 3, nil)
		n := c.followers()[0]
		_, port, _ := net.SplitHostPort(n.Addr())
		n.kill()
		c.restart(n, func(o *Options) { o.Advertise = "localhost:" + port })
		c.checkAddresses()
	})
}

// TestCopiedClusterRecruitsNobody: two copies elect a leader out of the originals' reach, and then reach the third original.
func TestCopiedClusterRecruitsNobody(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 3, nil)
		copies := c.copyAll()[:2]
		c.restartAll()
		c.put("a=original")
		var reunions []func()
		for _, n := range c.nodes {
			for _, o := range copies {
				reunions = append(reunions, c.net.separate(n.Addr(), o.Listen))
			}
		}
		other := c.sibling()
		other.start(copies...)
		for range 3 { // their log gets longer and their term higher
			other.put("a=copy")
			other.checkAddresses()
			check(t, other.leader().TransferLeadership(testContext(t), 0, ""))
		}
		term, leader := c.leader().Status(0).Term, other.leader()
		for _, reunite := range reunions {
			reunite()
		}
		leader.mustStop(errReplaced)
		time.Sleep(settleTime)
		c.expect("a", "original")
		if now := c.leader().Status(0).Term; now != term {
			t.Errorf("the copies have raised the term from %d to %d", term, now)
		}
	})
}

// TestFork: copies of all directories are refused beside the originals. After a fork they are a separate cluster.
func TestFork(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 3, nil)
		g := newTestGroup(t, 1, c.nodes...)
		c.put("a=original")
		g.put(c, "b=2")
		copies := c.copyAll()
		c.restartAll()
		if _, err := datadir.Fork(c.nodes[0].options.Dir, "test"); !errors.Is(err, datadir.ErrInUse) {
			t.Errorf("forking a running node returned %v", err)
		}
		for i, o := range copies {
			c.mustRefuse(o, errCopy)
			for range i + 1 {
				_, err := datadir.Fork(o.Dir, "test")
				check(t, err)
			}
		}
		fork := c.sibling()
		fork.start(copies...)
		fork.expect("a", "original")
		for _, n := range fork.nodes {
			g.mustOpen(n, false)
		}
		g.expect(g.put(fork, "c=3"), "b", "2")
		fork.put("a=fork")
		fork.expect("a", "fork")
		c.expect("a", "original")
	})
}
