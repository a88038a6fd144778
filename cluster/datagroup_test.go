package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// testGroup is a data group in a testCluster.
type testGroup struct {
	t        testing.TB
	number   int
	ids      []string
	refusing atomic.Bool // Admit returns an error

	mu       sync.Mutex
	machines map[*testNode]*testMachine
}

// newTestGroup creates a data group on the first node, and waits until the others have joined it and have their votes.
func newTestGroup(t testing.TB, number int, nodes ...*testNode) *testGroup {
	g := &testGroup{t: t, number: number, machines: map[*testNode]*testMachine{}}
	for _, n := range nodes {
		g.ids = append(g.ids, n.ID())
	}
	for i, n := range nodes {
		g.mustOpen(n, i == 0)
	}
	for _, n := range nodes {
		g.awaitVote(n)
	}
	return g
}

func (g *testGroup) open(ctx context.Context, n *testNode, create bool) error {
	m := newTestMachine()
	g.mu.Lock()
	g.machines[n] = m
	g.mu.Unlock()
	return n.OpenGroup(ctx, GroupOptions{
		Number:       g.number,
		Create:       create,
		Members:      func() []string { return g.ids },
		Machine:      m,
		InitialItems: func() [][]byte { return [][]byte{fmt.Appendf(nil, "group=%d", g.number)} },
		Admit: func(string) error {
			if g.refusing.Load() {
				return errors.New("the test refuses")
			}
			return nil
		},
	})
}

func (g *testGroup) mustOpen(n *testNode, create bool) {
	g.t.Helper()
	check(g.t, g.open(testContext(g.t), n, create))
}

// mustWait checks that a node does not get into the group for now.
func (g *testGroup) mustWait(n *testNode, create bool) {
	g.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 3*heartbeatDefault)
	defer cancel()
	if err := g.open(ctx, n, create); !errors.Is(err, context.DeadlineExceeded) {
		g.t.Fatalf("OpenGroup returned %v, want it to wait", err)
	}
}

func (g *testGroup) awaitVote(n *testNode) {
	g.t.Helper()
	redistest.Eventually(g.t, "a vote in the data group", func() bool {
		local, err := n.group(g.number)
		check(g.t, err)
		id := local.dir.Identity()
		return n.Status(g.number).Voter && !id.Joining && len(id.Members) == len(n.Members(g.number))
	})
}

// onLeader repeats f on the node that leads until it succeeds, and returns that node.
func (g *testGroup) onLeader(c *testCluster, f func(*testNode) error) (leader *testNode) {
	g.t.Helper()
	redistest.Eventually(g.t, "the leader of the data group", func() bool {
		return slices.ContainsFunc(c.nodes, func(n *testNode) bool {
			leader = n
			return !n.dead && n.Status(g.number).Ready && f(n) == nil
		})
	})
	return leader
}

func (g *testGroup) put(c *testCluster, item string) (leader *testNode) {
	g.t.Helper()
	return g.onLeader(c, func(n *testNode) error {
		_, err := n.Propose(testContext(g.t), g.number, [][]byte{[]byte(item)}, nil)
		return err
	})
}

// expect checks a key with a linearizable read.
func (g *testGroup) expect(n *testNode, key, want string) {
	g.t.Helper()
	check(g.t, n.WaitLinearizable(testContext(g.t), g.number, false))
	g.mu.Lock()
	m := g.machines[n]
	g.mu.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	if got := m.state.Values[key]; got != want {
		g.t.Errorf("group %d has %s=%q, want %q", g.number, key, got, want)
	}
	if errs := n.fatalErrors(); len(errs) > 0 {
		g.t.Errorf("fatal errors: %v", errs)
	}
}

func (g *testGroup) path(n *testNode, elems ...string) string {
	return filepath.Join(n.options.Dir, fmt.Sprint("group-", g.number), filepath.Join(elems...))
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestDataGroups: two data groups have their own logs and members, and go on after all nodes have got new addresses one by one.
func TestDataGroups(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		var snapshots atomic.Int32
		c := newTestCluster(t, 3, func(o *Options) { o.OnSnapshot = func(string) { snapshots.Add(1) } })
		one, two := newTestGroup(t, 1, c.nodes...), newTestGroup(t, 2, c.nodes[1])
		one.put(c, "k=one")
		two.put(c, "k=two")
		two.expect(c.nodes[1], "group", "2")
		check(t, c.nodes[1].TakeSnapshot(testContext(t), 2))
		if got := c.nodes[1].StoredGroups(); !slices.Equal(got, []int{1, 2}) || valueOf(c.nodes[1], "k") != "" || snapshots.Load() > 0 {
			t.Errorf("stored groups %v; group 0 has k=%q, and %d snapshots", got, valueOf(c.nodes[1], "k"), snapshots.Load())
		}
		if err := c.nodes[1].OpenGroup(testContext(t), GroupOptions{Number: 2, Machine: newTestMachine()}); !errors.Is(err, errGroupOpen) {
			t.Errorf("a second OpenGroup returned %v", err)
		}
		one.onLeader(c, func(leader *testNode) error {
			if leader == c.nodes[2] {
				return nil
			}
			err := c.nodes[2].RequestTransfer(testContext(t), 1, leader.Status(1).Term, c.nodes[2].ID())
			return errors.Join(err, errors.New("another node led"))
		})
		for _, n := range c.nodes {
			n.kill()
			c.restart(n, func(o *Options) { o.Listen = t.FreeAddr() })
			one.mustOpen(n, true)
			one.expect(n, "k", "one")
			redistest.Eventually(t, "the membership to have the new address", func() bool {
				self, _ := n.groups()[1].members.Find(n.ID())
				return string(self.Address) == n.Addr() && n.dir.Identity().ClusterAddr == n.Addr()
			})
		}
		two.mustOpen(c.nodes[1], true)
		two.expect(c.nodes[1], "k", "two")
	})
}

// TestDataGroupLosses: a voter that has lost its copy takes no part until a majority without it has confirmed, and then has everything.
func TestDataGroupLosses(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		g := newTestGroup(t, 1, c.nodes...)
		n, other := c.nodes[0], c.nodes[1]
		for _, loss := range []struct {
			name   string
			create bool // is ignored, because there is a directory
			do     func() error
		}{
			{"stores", true, func() error { return os.RemoveAll(g.path(n, "raft")) }},
			{"identity", true, func() error { return os.WriteFile(g.path(n, "node.json"), []byte("{"), 0o600) }},
			{"directory", false, func() error { return os.RemoveAll(g.path(n)) }}, // and the node gets a new address
			{"everything", false, func() error { return os.RemoveAll(n.options.Dir) }},
		} {
			g.put(c, "lost="+loss.name)
			id := n.ID()
			n.kill()
			check(t, loss.do())
			c.restart(n, func(o *Options) {
				o.NodeID, o.Join = id, c.joinAddr
				if loss.name == "directory" && !raceDetector { // see changesAddresses
					o.Listen = t.FreeAddr()
				}
			})
			other.kill()
			g.mustWait(n, loss.create)
			c.restart(other, nil)
			g.mustOpen(other, false)
			g.mustOpen(n, loss.create)
			g.expect(n, "lost", loss.name)
			g.awaitVote(n)
		}
	})
}

// TestDataGroupRemoval: a node that is removed while it is down learns of it, and gets in again only with the leader's consent.
func TestDataGroupRemoval(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		g := newTestGroup(t, 1, c.nodes...)
		n := c.nodes[2]
		n.kill()
		g.onLeader(c, func(leader *testNode) error { return leader.RemoveMember(testContext(t), 1, n.ID()) })
		c.restart(n, nil)
		g.mustOpen(n, false)
		redistest.Eventually(t, "the node to learn of its removal", func() bool { return n.Removed(1) })
		if n.Removed(0) {
			t.Error("the node takes itself for removed from the cluster")
		}

		n.kill()
		check(t, os.RemoveAll(g.path(n, "raft"))) // the leader refuses a recovery for good
		c.restart(n, nil)
		g.refusing.Store(true)
		g.mustWait(n, false)
		g.refusing.Store(false)
		g.put(c, "k=v")
		g.mustOpen(n, false)
		g.expect(n, "k", "v")
		g.awaitVote(n)
	})
}

// TestDropGroupInUse drops a group on its leader while proposals, reads and calls are in flight, and opens it again.
func TestDropGroupInUse(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		g := newTestGroup(t, 1, c.nodes...)
		ctx, cancel := context.WithCancel(context.Background())
		var users sync.WaitGroup
		defer users.Wait()
		defer cancel()
		for _, n := range c.nodes {
			for _, use := range []func(){
				func() { _, _ = n.Propose(ctx, 1, [][]byte{[]byte("load=1")}, nil) },
				func() { _ = n.WaitLinearizable(ctx, 1, true) },
				func() { n.Status(1); n.Disk(1); n.LogBytes(1); n.AskMembers(ctx, 1) },
			} {
				users.Go(func() {
					for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
						use()
					}
				})
			}
		}
		for round := range 2 {
			n := g.put(c, fmt.Sprint("round=", round))
			waited := make(chan error)
			go func() { waited <- n.WaitApplied(testContext(t), 1, 1<<40) }()
			check(t, n.DropGroup(1))
			if err := <-waited; !protocol.IsNotLeader(err) || len(n.StoredGroups()) > 0 {
				t.Errorf("the wait has ended with %v; stored groups: %v", err, n.StoredGroups())
			}
			g.mustOpen(n, false)
			g.expect(n, "round", fmt.Sprint(round))
			g.awaitVote(n)
		}
	})
}

// TestOpenGroupIsCancelled: DropGroup and Close end an attempt to join. Its directory does not keep the node from creating the group.
func TestOpenGroupIsCancelled(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n, opened := c.nodes[0], make(chan error)
		g := &testGroup{t: t, number: 7, machines: map[*testNode]*testMachine{}}
		for _, end := range []struct {
			do   func()
			want error
		}{{func() { check(t, n.DropGroup(7)) }, errGroupDropped}, {n.kill, proposal.ErrStopping}} {
			go func() { opened <- g.open(testContext(t), n, false) }()
			redistest.Eventually(t, "the directory", func() bool { return len(n.StoredGroups()) == 1 })
			end.do()
			if err := <-opened; !errors.Is(err, end.want) {
				t.Errorf("OpenGroup returned %v, want %v", err, end.want)
			}
		}
		c.restart(n, nil)
		g.mustOpen(n, true)
		g.expect(n, "group", "7")
		if n.DropGroup(0) == nil {
			t.Error("group 0 was dropped")
		}
	})
}

// TestForeignGroupIsKept: the data groups of a cluster that was replaced are moved aside, and what a crash has left of a drop is deleted.
func TestForeignGroupIsKept(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.nodes[0]
		g := newTestGroup(t, 1, n)
		g.put(c, "k=v")
		old := n.ClusterID()
		n.kill()
		dropped := filepath.Join(n.options.Dir, "group-2.dropped")
		check(t, os.Mkdir(dropped, 0o700))
		c.restart(n, func(o *Options) { o.ForceNewCluster = old })
		kept, _ := filepath.Glob(g.path(n) + ".foreign-*/raft/log")
		if _, err := os.Stat(dropped); len(kept) != 1 || len(n.StoredGroups()) > 0 || err == nil {
			t.Errorf("kept: %v; stored groups: %v; the rest of a drop: %v", kept, n.StoredGroups(), err)
		}
		g.mustOpen(n, true)
		g.expect(n, "k", "")
	})
}

// TestForwardTo: a node that is not a member of a group writes to it.
func TestForwardTo(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var host atomic.Pointer[Node]
		c := newTestCluster(t, 2, func(o *Options) {
			o.HandleForward = func(ctx context.Context, group int, _ string, frame []byte) []byte {
				if _, err := host.Load().Propose(ctx, group, [][]byte{frame}, nil); err != nil || string(frame) == "lost=answer" {
					return nil
				}
				return []byte("applied")
			}
		})
		member, other, ctx := c.nodes[0], c.nodes[1], testContext(t)
		host.Store(member.Node)
		g := newTestGroup(t, 1, member)
		g.put(c, "k=0")
		for i, n := range c.nodes {
			if answer, err := n.ForwardTo(ctx, 1, member.ID(), fmt.Append(nil, "k=from", i)); err != nil || string(answer) != "applied" {
				t.Errorf("answer %q, error %v", answer, err)
			}
			g.expect(member, "k", fmt.Sprint("from", i))
		}
		var unknown *proposal.UnknownError
		if _, err := other.ForwardTo(ctx, 1, member.ID(), []byte("lost=answer")); !errors.As(err, &unknown) {
			t.Errorf("without an answer the error is %v", err)
		}
		_, toNonMember := member.ForwardTo(ctx, 1, other.ID(), []byte("k=x"))
		_, toStranger := member.ForwardTo(ctx, 1, "nobody", []byte("k=x"))
		_, proposed := other.Propose(ctx, 1, [][]byte{[]byte("k=x")}, nil)
		_, _, forwarded := other.Forward(ctx, 1, []byte("k=x"), 1, nil)
		for i, err := range []error{toNonMember, toStranger, proposed, forwarded, other.WaitLinearizable(ctx, 1, false)} {
			if !protocol.IsNotLeader(err) || errors.As(err, &unknown) {
				t.Errorf("call %d returned %v", i, err)
			}
		}
	})
}
