package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// load proposes items in several sessions until it is stopped, and records the outcome of each item.
type load struct {
	c    *testCluster
	stop chan struct{}
	all  sync.WaitGroup

	mu      sync.Mutex
	applied []string // acknowledged
	refused []string // certainly not applied
	unknown []string
}

func newLoad(c *testCluster, sessions int) *load {
	l := &load{c: c, stop: make(chan struct{})}
	for s := range sessions {
		l.all.Go(func() { l.session(s) })
	}
	return l
}

func (l *load) session(s int) {
	for i := 0; ; i++ {
		select {
		case <-l.stop:
			return
		default:
		}
		n := l.c.nodes[i%len(l.c.nodes)]
		item := fmt.Sprintf("s%d-%d=%d", s, i, i)
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		_, err := n.Propose(ctx, 0, [][]byte{[]byte(item)}, nil)
		cancel()
		var un *proposal.UnknownError
		l.mu.Lock()
		switch {
		case err == nil:
			l.applied = append(l.applied, item)
		case errors.As(err, &un):
			l.unknown = append(l.unknown, item)
		default:
			l.refused = append(l.refused, item)
		}
		l.mu.Unlock()
		if err != nil {
			time.Sleep(time.Millisecond)
		}
	}
}

func (l *load) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.applied)
}

// check compares the recorded outcomes with the history of a node.
func (l *load) check(t testing.TB, n *testNode) {
	t.Helper()
	times := map[string]int{}
	for _, e := range n.machine.history() {
		times[e.Item]++
	}
	for _, item := range l.applied {
		if times[item] != 1 {
			t.Errorf("%s was acknowledged and applied %d times, want once", item, times[item])
		}
	}
	for _, item := range l.unknown {
		if times[item] > 1 {
			t.Errorf("%s was applied %d times, want at most once", item, times[item])
		}
	}
	for _, item := range l.refused {
		if times[item] != 0 {
			t.Errorf("%s was refused, but applied", item)
		}
	}
}

// checkEqual waits until all running nodes have applied the same entries, and checks that they have the same history and values.
func (c *testCluster) checkEqual() {
	c.t.Helper()
	var index uint64
	redistest.Eventually(c.t, "a leader that accepts a write", func() bool { // the leader may just have changed
		var err error
		index, err = c.leader().Propose(testContext(c.t), 0, [][]byte{[]byte("last=1")}, nil)
		return err == nil
	})
	var want []testEvent
	var values map[string]string
	for _, n := range c.nodes {
		if n.dead {
			continue
		}
		if err := n.WaitApplied(testContext(c.t), 0, index); err != nil {
			c.t.Fatal(err)
		}
		got := n.machine.history()
		if values == nil {
			want, values = got, n.machine.values()
		}
		if !maps.Equal(values, n.machine.values()) {
			c.t.Fatal("two nodes applied the same entries and have different values")
		}
		if len(got) != len(want) {
			c.t.Fatalf("%d events on one node, %d on another", len(want), len(got))
		}
		for i := range got {
			if got[i] != want[i] {
				c.t.Fatalf("event %d: %v on one node, %v on another", i, want[i], got[i])
			}
		}
	}
}

func TestKillTheLeader(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		l := newLoad(c, 8)
		for range 2 {
			old := c.leader()
			from := l.count()
			redistest.Eventually(t, "200 writes", func() bool { return l.count() > from+200 })
			c.net.cut(old.Addr())
			fresh := c.leader(old)
			from = l.count()
			redistest.Eventually(t, "100 writes under the new leader", func() bool { return l.count() > from+100 })
			c.net.heal(old.Addr())
			redistest.Eventually(t, "the old leader to follow", func() bool { return old.Status(0).LeaderID == fresh.ID() })
		}
		close(l.stop)
		l.all.Wait()
		victim := c.leader()
		victim.kill()
		c.leader(victim)
		c.restart(victim, nil)
		c.checkEqual()
		for _, n := range c.nodes {
			l.check(t, n)
		}
		t.Logf("%d writes acknowledged, %d refused, %d with unknown outcome", len(l.applied), len(l.refused), len(l.unknown))
	})
}

func TestDeposedLeaderServesNoReads(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		old := c.leader()
		old.put("a=1")
		stop := make(chan struct{})
		var reads sync.WaitGroup
		var mu sync.Mutex
		var begun []time.Time // the start times of the reads that the old leader answered
		reads.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				start := time.Now()
				ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
				err := old.WaitLinearizable(ctx, 0, true)
				cancel()
				if err == nil {
					mu.Lock()
					begun = append(begun, start)
					mu.Unlock()
				}
			}
		})
		c.net.cut(old.Addr())
		cut := time.Now()
		fresh := c.leader(old)
		fresh.put("a=2")
		written := time.Now()
		close(stop)
		reads.Wait()
		for _, at := range begun {
			if at.After(cut) {
				t.Errorf("the disconnected leader answered a read that began %v after the disconnection (the new leader's write completed after %v)",
					at.Sub(cut), written.Sub(cut))
			}
		}
		c.net.heal(old.Addr())
		redistest.Eventually(t, "the old leader to answer reads as a follower", func() bool {
			return old.WaitLinearizable(testContext(t), 0, false) == nil
		})
		if got := old.machine.get("a"); got != "2" {
			t.Errorf("a = %q on the old leader, want 2", got)
		}
	})
}

func TestReadsOnFollowers(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader := c.leader()
		for i := range 50 {
			want := fmt.Sprint(i)
			leader.put("a=" + want)
			for _, f := range c.followers() {
				if err := f.WaitLinearizable(testContext(t), 0, i%2 == 0); err != nil {
					t.Fatal(err)
				}
				if got := f.machine.get("a"); got != want {
					t.Fatalf("a = %q, want %q", got, want)
				}
			}
		}
		f := c.followers()[0]
		if err := f.WaitFresh(testContext(t), 0, time.Minute); err != nil {
			t.Error(err)
		}
		c.net.cut(f.Addr())
		if err := f.WaitFresh(testContext(t), 0, time.Minute); err != nil {
			t.Errorf("a bounded read right after the disconnection: %v", err)
		}
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		if err := f.WaitFresh(ctx, 0, 0); err == nil {
			t.Error("a disconnected node answered a read that allows no staleness")
		}
	})
}

func TestForward(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var c *testCluster
		c = newTestCluster(t, 3, func(o *Options) {
			avoidElections(o)
			o.HandleForward = func(ctx context.Context, _ int, _ string, frame []byte) []byte {
				if _, err := c.nodes[0].Propose(ctx, 0, [][]byte{frame}, nil); err != nil {
					return []byte(err.Error())
				}
				return append([]byte("did "), frame...)
			}
		})
		leader := c.leader()
		for i, n := range c.nodes {
			got, _, err := n.Forward(testContext(t), 0, fmt.Appendf(nil, "f%d=1", i), 1, nil)
			if err != nil || string(got) != fmt.Sprintf("did f%d=1", i) {
				t.Errorf("forwarding from node %d returned %q, %v", i, got, err)
			}
		}
		f := c.followers()[0]
		if b := f.groups()[0].handleForward(testContext(t), "x", nil); len(b) == 0 || b[0] != protocol.ReplyNotLeader {
			t.Errorf("a follower answered a forwarded write with %q, want replyNotLeader", b)
		}
		var nl interface{ NotLeader() string }
		_, err := f.Propose(testContext(t), 0, [][]byte{[]byte("a=1")}, nil)
		if !errors.As(err, &nl) || nl.NotLeader() != leader.Addr() {
			t.Errorf("a proposal on a follower: %v, want an error that names the leader", err)
		}
		c.net.cut(f.Addr())
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_, _, err = f.Forward(ctx, 0, []byte("g=1"), 1, nil)
		if !errors.As(err, &nl) {
			t.Errorf("forwarding without a connection: %v, want a certain failure", err)
		}
	})
}

// TestForwardLongAnswer: the leader applies a forwarded write, but its answer is too long to be sent. The sender must report an
// unknown outcome, not a refusal.
func TestForwardLongAnswer(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var leader *testNode
		c := newTestCluster(t, 2, func(o *Options) {
			avoidElections(o)
			o.HandleForward = func(ctx context.Context, _ int, _ string, frame []byte) []byte {
				_, _ = leader.Propose(ctx, 0, [][]byte{frame}, nil)
				return make([]byte, 64<<20)
			}
		})
		leader = c.leader()
		_, _, err := c.followers()[0].Forward(testContext(t), 0, []byte("a=1"), 1, nil)
		if u := (*proposal.UnknownError)(nil); !errors.As(err, &u) || leader.machine.get("a") != "1" {
			t.Errorf("a = %q and the sender got %v, want 1 and an unknown outcome", leader.machine.get("a"), err)
		}
	})
}
