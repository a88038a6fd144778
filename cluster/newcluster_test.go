package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// untilClaimed is an Options.FirstWait for tests in which a leader must claim the node, and shortWait one for those in which none does.
const untilClaimed, shortWait = testWait, 200 * time.Millisecond

// startWithoutJoin kills a node, removes its directory, and starts it without Options.Join. id is its Options.NodeID.
func (c *testCluster) startWithoutJoin(n *testNode, id string, tune func(*Options)) <-chan reopened {
	c.t.Helper()
	if !n.dead {
		n.kill()
	}
	losses()["everything"](c.t, n)
	return c.reopen(n, func(o *Options) {
		o.NodeID, o.FirstWait = id, untilClaimed
		if tune != nil {
			tune(o)
		}
	})
}

// TestRecall: an emptied member is started without Options.Join. With its id or without, as a follower or as the leader, it must come back
// as that member.
func TestRecall(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		c.put("a=1")
		for _, keepsID := range []bool{false, true} {
			for _, pick := range []func() *testNode{func() *testNode { return c.followers()[0] }, func() *testNode { return c.leader() }} {
				n := pick()
				id, clusterID, given := n.ID(), n.ClusterID(), ""
				if keepsID {
					given = id
				}
				c.replaceNode(n, <-c.startWithoutJoin(n, given, nil))
				if n.ID() != id || n.ClusterID() != clusterID {
					t.Fatalf("it is node %s of cluster %s, and was node %s of %s", n.ID(), n.ClusterID(), id, clusterID)
				}
				if n.dir.Identity().Confirmed.Index == 0 {
					t.Error("the node takes part without the confirmation of a majority")
				}
				if got := c.readFrom(n, "a"); got != "1" {
					t.Fatalf("a = %q, want 1", got)
				}
			}
		}
		c.checkEqual()
	})
}

// TestRecallAfterUnfinishedStart: the leader waits for a member that has opened its port, and has not started Raft. That start never ends.
// The member is emptied and started again. The leader must claim it.
func TestRecallAfterUnfinishedStart(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		n := c.followers()[0]
		clusterID := n.ClusterID()
		n.kill()
		var refused atomic.Int32
		o := n.portOptions()
		o.Listen, o.ClusterID = n.Addr(), n.ClusterID
		o.Handle = func(context.Context, string, byte, int, []byte) ([]byte, error) {
			refused.Add(1)
			return nil, errors.New("this node is starting")
		}
		starting, err := link.Listen(o)
		check(t, err)
		redistest.Eventually(t, "the leader to wait for the node", func() bool { return refused.Load() > 30 })
		starting.Close()
		c.replaceNode(n, <-c.startWithoutJoin(n, n.ID(), func(o *Options) { o.FirstWait = 5 * time.Second }))
		if n.ClusterID() != clusterID {
			t.Error("the node has begun a cluster of its own")
		}
	})
}

// TestRecallSurvivesCrash: a node that was claimed and has crashed must join at its next start, although it hears no call then.
func TestRecallSurvivesCrash(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		c.put("a=1")
		n, crash := c.followers()[0], errors.New("crash")
		r := <-c.startWithoutJoin(n, "", func(o *Options) { o.onRecoveryStep = func(string) error { return crash } })
		if !errors.Is(r.err, crash) {
			t.Fatalf("the start ends with %v", r.err)
		}
		c.replaceNode(n, <-c.reopen(n, func(o *Options) { o.NodeID, o.FirstWait = "", time.Nanosecond }))
		if got := c.readFrom(n, "a"); got != "1" {
			t.Errorf("a = %q, want 1", got)
		}
	})
}

// TestRecallWithAnotherID: a node that is given another id than that of the member must not start, and must name that id.
func TestRecallWithAnotherID(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		n := c.followers()[0]
		if r := <-c.startWithoutJoin(n, "another", nil); r.err == nil || !strings.Contains(r.err.Error(), n.ID()) {
			t.Fatalf("the start ends with %v", r.err)
		}
		c.replaceNode(n, <-c.reopen(n, nil))
		c.checkEqual()
	})
}

// TestJoinDuringRecall: a node that asks the emptied one meanwhile must end up in the cluster that runs.
func TestJoinDuringRecall(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		n := c.leader()
		addr, clusterID := n.Addr(), n.ClusterID()
		result := c.startWithoutJoin(n, "", nil)
		added := c.add(func(o *Options) { o.Join = func(context.Context, AskFunc) (string, error) { return addr, nil } })
		c.replaceNode(n, <-result)
		if added.ClusterID() != clusterID {
			t.Errorf("the node has joined cluster %s, want %s", added.ClusterID(), clusterID)
		}
	})
}

// errorSignal is a log that closes a channel at its first error.
type errorSignal struct {
	slog.Handler
	logged chan struct{}
	once   atomic.Bool
}

func (h *errorSignal) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelError }

func (h *errorSignal) Handle(context.Context, slog.Record) error {
	if !h.once.Swap(true) {
		close(h.logged)
	}
	return nil
}

// membersCounter counts the lists of members that arrive on a connection.
type membersCounter struct {
	net.Conn
	count *atomic.Int32
}

func (c membersCounter) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if bytes.Contains(b[:n], []byte(`"members"`)) {
		c.count.Add(1)
	}
	return n, err
}

// TestClaimWhileLoading: the leader reaches a node only while that loads its first data. Neither this start nor the next one may succeed.
func TestClaimWhileLoading(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		n := c.followers()[0]
		n.kill()
		losses()["everything"](t, n)
		c.net.cut(n.Addr())
		expectRefusal := func(o Options) {
			t.Helper()
			log := &errorSignal{Handler: slog.DiscardHandler, logged: make(chan struct{})}
			o.Log, o.Join = slog.New(log), nil
			ctx, cancel := context.WithCancel(testContext(t))
			defer cancel()
			go func() {
				select {
				case <-log.logged:
					cancel()
				case <-ctx.Done():
				}
			}()
			node, err := Open(ctx, o)
			if err == nil {
				t.Fatalf("the node has started (%v)", node.stop())
			}
			if !log.once.Load() || !strings.Contains(err.Error(), "a running cluster has a member at this address") {
				t.Fatalf("the start ends with %v", err)
			}
		}
		var answers atomic.Int32 // that the node gets from the leader
		o := withFirstData(n.options, func() error {
			c.net.heal(n.Addr())
			redistest.Eventually(t, "the node to ask the leader", func() bool { return answers.Load() > 0 })
			return nil
		})
		o.FirstWait = time.Nanosecond
		o.WrapConn = func(conn net.Conn) net.Conn { return membersCounter{conn, &answers} }
		expectRefusal(o)
		if _, err := os.Stat(filepath.Join(o.Dir, "group-0")); !os.IsNotExist(err) {
			t.Errorf("the node has kept the stores of its new cluster (%v)", err)
		}
		o = withFirstData(n.options, loads)
		o.Machine, o.FirstWait = newTestMachine(), untilClaimed
		expectRefusal(o)
	})
}

// TestMinorityRecalls: one other member is down, and the third has no leader. The emptied node must wait for them, with its ID or without,
// even if the member that has contacted it goes down as well.
func TestMinorityRecalls(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		c.put("a=old")
		for _, keepsID := range []bool{false, true} {
			n, followers := c.leader(), c.followers()
			id, given := n.ID(), ""
			if keepsID {
				given = id
			}
			followers[0].kill()
			result := c.startWithoutJoin(n, given, func(o *Options) { o.FirstWait = time.Second })
			time.Sleep(2 * time.Second)
			followers[1].kill()
			select {
			case r := <-result:
				t.Fatalf("the start has ended without a majority (error %v)", r.err)
			case <-time.After(5 * time.Second): // the longest wait for a claim is over
			}
			c.restart(followers[0], nil)
			c.restart(followers[1], nil)
			c.replaceNode(n, <-result)
			if got := c.readFrom(n, "a"); got != "old" || n.ID() != id {
				t.Fatalf("a = %q on node %s, want old on node %s", got, n.ID(), id)
			}
			c.checkEqual()
		}
	})
}

// TestJoinedClusterIgnoresRecall: the emptied node has created a cluster while the others were down, and a new node has joined it. When
// the old cluster has a leader again, that must have no effect on the node, although it has the id of the member.
func TestJoinedClusterIgnoresRecall(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		c.put("a=old")
		n, others := c.leader(), c.followers()
		others[0].kill()
		others[1].kill()
		c.replaceNode(n, <-c.startWithoutJoin(n, n.ID(), func(o *Options) { o.FirstWait = shortWait }))
		redistest.Eventually(t, "the node to lead", func() bool { return n.Leads(0) })
		n.put("a=new")
		added := c.add(func(o *Options) { o.Join = func(context.Context, AskFunc) (string, error) { return n.Addr(), nil } })

		for _, other := range others {
			c.restart(other, func(o *Options) { o.Join = nil })
		}
		g, _ := c.leader(n, added).group(0)
		redistest.Eventually(t, "the old leader to be refused", func() bool {
			return errors.Is(g.peers.Failure(n.ID()), link.ErrCluster)
		})
		time.Sleep(3 * time.Second)
		c.leader(others...).put("b=new")
		if errs := n.fatalErrors(); len(errs) > 0 || valueOf(n, "a") != "new" || n.dir.Identity().Provisional {
			t.Errorf("a = %q, fatal errors: %v, identity: %+v", valueOf(n, "a"), errs, n.dir.Identity())
		}
	})
}

// TestOtherSecretDoesNotRecall: the calls of a member count only if it has the node's secret.
func TestOtherSecretDoesNotRecall(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		n := c.followers()[0]
		old := n.ClusterID()
		c.replaceNode(n, <-c.startWithoutJoin(n, n.ID(), func(o *Options) { o.FirstWait, o.Secret = shortWait, []byte("another") }))
		if n.ClusterID() == old {
			t.Error("the node has joined the old cluster")
		}
	})
}

// TestOnlyFirstStartWaits: a node waits before the first use of a cluster that was created from data, and never afterwards.
func TestOnlyFirstStartWaits(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 0, nil)
		n := c.add(func(o *Options) { *o = withFirstData(*o, loads) })
		n.kill()
		began := time.Now()
		c.restart(n, func(o *Options) { o.FirstWait = shortWait })
		if took := time.Since(began); took < shortWait {
			t.Errorf("the first start has taken only %v", took)
		}
		n.kill()
		c.restart(n, func(o *Options) { o.FirstWait = 2 * testWait })
	})
}

// TestLoadWhileListening: the wait for a running cluster passes while the first data is loaded, and is never cut short.
func TestLoadWhileListening(t *testing.T) {
	t.Parallel()
	for _, loading := range []time.Duration{0, 2 * time.Second, 5 * time.Second} {
		t.Run(fmt.Sprint(loading), func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				const wait = 3 * time.Second
				c := newTestCluster(t, 1, nil)
				n := c.leader()
				n.kill()
				losses()["everything"](t, n)
				began := time.Now()
				c.restart(n, func(o *Options) {
					*o = withFirstData(*o, func() error {
						time.Sleep(loading)
						return nil
					})
					o.FirstWait = wait
				})
				if took, least := time.Since(began), max(wait, loading); took < least || took > least+time.Second {
					t.Errorf("with a wait of %v and a load of %v, the start has taken %v", wait, loading, took)
				}
			})
		})
	}
}
