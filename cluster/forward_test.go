package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/forwarding"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// newRequestCluster starts a cluster whose feature level has requests. A forwarded frame consists of one item. handle gets the frame and
// a function that proposes the item on the node that has received it; nil means that it is just proposed.
func newRequestCluster(t *simtest.T, n int, tune func(*Options), handle func(propose func() error) error) *testCluster {
	if handle == nil {
		handle = func(propose func() error) error { return propose() }
	}
	var c *testCluster
	c = newTestCluster(t, n, func(o *Options) {
		m := newTestMachine()
		o.Machine = m
		o.HandleForward = func(ctx context.Context, _ int, _ string, frame []byte) []byte {
			propose := func() error {
				for _, n := range c.nodes {
					if n.machine == m {
						_, err := n.Propose(ctx, 0, [][]byte{frame}, nil)
						return err
					}
				}
				return errors.New("the node has just started")
			}
			err := handle(propose)
			var u *proposal.UnknownError
			switch {
			case err == nil:
				return []byte("applied")
			case errors.As(err, &u):
				return nil
			default:
				return []byte("refused")
			}
		}
		if tune != nil {
			tune(o)
		}
	})
	c.raiseToRequests()
	return c
}

// raiseToRequests raises the feature level of the cluster to levelRequests.
func (c *testCluster) raiseToRequests() {
	c.t.Helper()
	c.put(string(testLevelItem(levelRequests)))
	for _, n := range c.nodes {
		redistest.Eventually(c.t, "the feature level to rise", n.groups()[0].route.KnowsRequests)
	}
}

// write has an item applied, through whichever node leads. It repeats what was certainly not applied, as a session does. It returns an
// error if the outcome is unknown.
func (n *testNode) write(ctx context.Context, item string) error {
	for attempt := 0; ; attempt++ {
		items := [][]byte{[]byte(item)}
		var answer []byte
		var err error
		if n.Leads(0) {
			_, err = n.Propose(ctx, 0, items, nil)
		} else {
			answer, _, err = n.Forward(ctx, 0, items[0], 1, nil)
		}
		var u *proposal.UnknownError
		if err == nil && string(answer) != "refused" || errors.As(err, &u) {
			return err
		}
		if err := n.AwaitRetry(ctx, 0, attempt); err != nil {
			return nil // certainly not applied
		}
	}
}

// times returns how often an item was applied.
func (n *testNode) times(item string) int {
	times := 0
	for _, e := range n.machine.history() {
		if e.Item == item {
			times++
		}
	}
	return times
}

// TestLostAnswer: the leader applies a forwarded item, and cannot answer. The sender must learn from its log that it was applied, and get
// the replies from its own machine.
func TestLostAnswer(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		unknown := &proposal.UnknownError{Cause: errors.New("the answer is too long")}
		c := newRequestCluster(t, 2, avoidElections, func(propose func() error) error {
			return errors.Join(propose(), unknown)
		})
		sink := &testSink{}
		answer, index, err := c.followers()[0].Forward(testContext(t), 0, []byte("a=1"), 1, []any{sink})
		if err != nil || answer != nil || index == 0 || len(sink.applied()) != 1 {
			t.Errorf("Forward returned %q, %d, %v, and the sink got %q", answer, index, err, sink.applied())
		}
		if n := c.leader().times("a=1"); n != 1 {
			t.Errorf("the item was applied %d times", n)
		}
	})
}

// TestLateAnswer: the sender applies a forwarded item before the leader answers. It must wait for the answer only while one can be
// expected, and must report the item as applied in any case.
func TestLateAnswer(t *testing.T) {
	t.Parallel()
	const late = 20 * time.Second
	for _, test := range []struct {
		name           string
		timeout        time.Duration
		cut            bool // the leader is cut off while the sender waits
		least, longest time.Duration
	}{
		{"the leader answers", 2 * late, false, late, late + time.Second},
		{"the time is up", 2 * time.Second, false, 2 * time.Second, 3 * time.Second},
		{"the leader is lost", 2 * late, true, time.Second, 5 * time.Second},
	} {
		t.Run(test.name, func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				c := newRequestCluster(t, 3, nil, func(propose func() error) error {
					defer time.Sleep(late)
					return propose()
				})
				defer time.Sleep(late) // lets the handler end
				leader, follower, sink := c.leader(), c.followers()[0], &testSink{}
				if test.cut {
					time.AfterFunc(time.Second, func() { c.net.cut(leader.Addr()) })
				}
				ctx, cancel := context.WithTimeout(t.Context(), test.timeout)
				defer cancel()
				began := time.Now()
				if _, _, err := follower.Forward(ctx, 0, []byte("a=1"), 1, []any{sink}); err != nil || len(sink.applied()) != 1 {
					t.Errorf("Forward returned %v, and the sink got %q", err, sink.applied())
				}
				if took := time.Since(began); took < test.least || took > test.longest {
					t.Errorf("Forward took %v, want %v to %v", took, test.least, test.longest)
				}
			})
		})
	}
}

// TestTimeoutDuringApply: the time of a request ends while the sender's machine applies it. The sender must return the replies.
func TestTimeoutDuringApply(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newRequestCluster(t, 2, avoidElections, func(propose func() error) error {
			return errors.Join(propose(), &proposal.UnknownError{Cause: errNoOutcome})
		})
		follower, sink := c.followers()[0], &testSink{}
		follower.machine.applying.Lock()
		time.AfterFunc(2*time.Second, follower.machine.applying.Unlock)
		ctx, cancel := context.WithTimeout(testContext(t), time.Second)
		defer cancel()
		if _, _, err := follower.Forward(ctx, 0, []byte("a=1"), 1, []any{sink}); err != nil || len(sink.applied()) != 1 {
			t.Errorf("Forward returned %v, and the sink got %q", err, sink.applied())
		}
	})
}

// TestLostRefusal: the leader refuses a request, and the answer is lost. It must refuse each later copy too, although the reason is gone.
func TestLostRefusal(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var refused atomic.Bool
		c := newRequestCluster(t, 2, avoidElections, func(propose func() error) error {
			if !refused.Swap(true) {
				return proposal.ErrDisksFull
			}
			return propose()
		})
		leader, g := c.leader(), c.followers()[0].groups()[0]
		r, id := g.proposer.Requests().Begin(g.state.CurrentTerm(), 1, nil)
		defer r.End()
		for i := range 3 {
			got, err := g.reads.CallLeader(testContext(t), leader.ID(), leader.Addr(), protocol.CallRequest, forwarding.AppendRequest(nil, id, []byte("a=1")))
			if err != nil || string(got) != "\x00refused" {
				t.Errorf("copy %d has the result %q, %v, want a refusal", i+1, got, err)
			}
		}
		if err := c.followers()[0].write(testContext(t), "a=1"); err != nil || leader.times("a=1") != 1 {
			t.Errorf("a new request returned %v, and the item was applied %d times", err, leader.times("a=1"))
		}
	})
}

// TestLostRequest: the leader receives a request and does nothing. After that it ends. The sender must find out that the item was not
// applied, so that it can be sent to the next leader.
func TestLostRequest(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var hang atomic.Bool
		hang.Store(true)
		c := newRequestCluster(t, 3, nil, func(propose func() error) error {
			if hang.Load() {
				return &proposal.UnknownError{Cause: errors.New("nothing was proposed")}
			}
			return propose()
		})
		old, f := c.leader(), c.followers()[0]
		failed := make(chan error, 1)
		go func() {
			_, _, err := f.Forward(testContext(t), 0, []byte("a=1"), 1, nil)
			failed <- err
		}()
		time.Sleep(10 * time.Millisecond) // the test is right, but pointless, if the request is sent later
		hang.Store(false)
		old.kill()
		if err := <-failed; !protocol.IsNotLeader(err) {
			t.Errorf("Forward returned %v, want a certain failure", err)
		}
		if err := f.write(testContext(t), "a=1"); err != nil || c.leader().times("a=1") != 1 {
			t.Errorf("the second attempt returned %v, and the item was applied %d times", err, c.leader().times("a=1"))
		}
	})
}

// withdrawable is a context for Forward whose request is withdrawn once the flag is set.
type withdrawable struct {
	context.Context
	withdrawn *atomic.Bool
}

func (w withdrawable) Withdrawn() bool { return w.withdrawn.Load() }

// TestWithdrawnRequest: the first copy of a request is lost, and its client leaves. The request must not be sent again.
func TestWithdrawnRequest(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var withdrawn atomic.Bool
		c := newRequestCluster(t, 2, avoidElections, func(propose func() error) error {
			if !withdrawn.Swap(true) {
				return &proposal.UnknownError{Cause: errors.New("nothing was proposed")}
			}
			return propose()
		})
		_, _, err := c.followers()[0].Forward(withdrawable{testContext(t), &withdrawn}, 0, []byte("a=1"), 1, nil)
		if n := c.leader().times("a=1"); !errors.Is(err, forwarding.ErrWithdrawn) || n != 0 {
			t.Errorf("Forward returned %v, and the item was applied %d times", err, n)
		}
	})
}

// TestEntryOfAnotherTerm: Raft puts an entry into the log in a later term than that in which it was proposed. No node may apply its items.
func TestEntryOfAnotherTerm(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newRequestCluster(t, 3, avoidElections, nil)
		leader := c.leader()
		g := leader.groups()[0]
		for _, late := range []uint64{1, 0} {
			term := g.state.Leadership().Term() - late
			data := entry.Append(nil, entry.Head{Origin: 1, Sequence: 1, Term: term}, [][]byte{fmt.Appendf(nil, "late%d=1", late)})
			if err := g.state.Raft().Apply(data, testWait).Error(); err != nil {
				t.Fatal(err)
			}
		}
		c.checkEqual()
		if leader.machine.get("late1") != "" || leader.machine.get("late0") != "1" {
			t.Errorf("the items of an earlier term were applied, or those of this term were not: %v", leader.machine.history())
		}
	})
}

// TestExactlyOnce writes through all nodes while the leader changes and connections break or are held back. Every item must be applied
// once, and no outcome may be unknown.
func TestExactlyOnce(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		seed := rand.Uint64()
		t.Logf("seed %d", seed)
		rnd := rand.New(rand.NewPCG(seed, 1))
		c := newRequestCluster(t, 3, nil, nil)
		end := time.Now().Add(shortOrLong(3*time.Second, 5*time.Second))
		var clients sync.WaitGroup
		var mu sync.Mutex
		var done []string
		for i := range 9 {
			n := c.nodes[i%len(c.nodes)]
			clients.Go(func() {
				for j := 0; time.Now().Before(end); j++ {
					item := fmt.Sprintf("%d.%d=1", i, j)
					err := n.write(testContext(t), item)
					mu.Lock()
					done = append(done, item)
					if err != nil {
						t.Errorf("%s: %v", item, err)
					}
					mu.Unlock()
				}
			})
		}
		for time.Now().Before(end) {
			n := c.nodes[rnd.IntN(len(c.nodes))]
			pause := time.Duration(rnd.IntN(600)) * time.Millisecond
			switch rnd.IntN(4) {
			case 0:
				_ = c.leader().TransferLeadership(testContext(t), 0, "")
			case 1:
				c.net.cut(n.Addr())
				time.Sleep(pause)
				c.net.heal(n.Addr())
			case 2:
				c.net.holdBack(n.Addr(), holdAll)
				time.Sleep(pause)
				c.net.holdBack(n.Addr(), holdNothing)
			case 3:
				c.net.holdBack(n.Addr(), holdAnswers)
				time.Sleep(pause)
				c.net.holdBack(n.Addr(), holdNothing)
			}
			time.Sleep(time.Duration(rnd.IntN(100)) * time.Millisecond)
		}
		clients.Wait()
		c.checkEqual()
		applied := map[string]int{}
		for _, e := range c.leader().machine.history() {
			applied[e.Item]++
		}
		for _, item := range done {
			if applied[item] != 1 {
				t.Errorf("%s was applied %d times", item, applied[item])
			}
		}
		t.Logf("%d items, in term %d at the end", len(done), c.leader().Status(0).Term)
	})
}
