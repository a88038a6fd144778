package cluster

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// faultyCallbacks are the callbacks of a node. One of them panics as soon as the test names it.
type faultyCallbacks struct {
	*testMachine
	broken atomic.Pointer[string]
	stacks atomic.Int64 // lines of the log with the stack of that panic
}

func (f *faultyCallbacks) call(name string) {
	if broken := f.broken.Load(); broken != nil && *broken == name {
		panic("broken " + name)
	}
}

// Write receives a line of the log.
func (f *faultyCallbacks) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("(*faultyCallbacks).call")) {
		f.stacks.Add(1)
	}
	return len(line), nil
}

func (f *faultyCallbacks) Due() int64 { f.call("Due"); return f.testMachine.Due() }

func (f *faultyCallbacks) Restore(r io.Reader) error {
	f.call("Restore")
	return f.testMachine.Restore(r)
}

func (f *faultyCallbacks) Snapshot() (func(io.Writer) error, func(), error) {
	f.call("Snapshot")
	write, _, err := f.testMachine.Snapshot()
	return func(w io.Writer) error { f.call("Persist"); return write(w) }, func() { f.call("Release") }, err
}

// addTo gives a node the callbacks.
func (f *faultyCallbacks) addTo(o *Options) {
	o.Machine, o.Log = f, slog.New(slog.NewTextHandler(f, nil))
	o.HandleForward = func(context.Context, int, string, []byte) []byte { f.call("HandleForward"); return nil }
	o.HandleAsk = func(context.Context, string, []byte) ([]byte, error) { f.call("HandleAsk"); return nil, nil }
	o.HandleSession = func(string, net.Conn) { f.call("HandleSession") }
	o.WrapConn = func(c net.Conn) net.Conn { f.call("WrapConn"); return c }
	o.VerifySnapshot = func(io.Reader) error { f.call("VerifySnapshot"); return nil }
	o.OnReceive = func(*meter.Meter) func() { f.call("OnReceive"); return func() {} }
	o.OnSnapshot = func(string) { f.call("OnSnapshot") }
	o.OnLogWrite = func(time.Duration) { f.call("OnLogWrite") }
	o.OnCommit = func(time.Duration, int, int) { f.call("OnCommit") }
	clock := o.LeaseClock
	o.LeaseClock = func() time.Duration { f.call("LeaseClock"); return clock() }
}

// TestPanicEndsOnlyTheNode: a panic in a callback must reach Options.Fatal and the log. The other nodes must go on, and the node must be
// able to stop, and to start again in this process.
func TestPanicEndsOnlyTheNode(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		role      string
		callbacks string
		provoke   func(ctx context.Context, c *testCluster, n, other *testNode)
	}{
		{"leader", "Due OnLogWrite OnCommit", func(ctx context.Context, _ *testCluster, n, _ *testNode) {
			_, _ = n.Propose(ctx, 0, [][]byte{[]byte("b=1")}, nil)
		}},
		{"leader", "Snapshot Persist Release OnSnapshot", func(ctx context.Context, _ *testCluster, n, _ *testNode) {
			_ = n.TakeSnapshot(ctx, 0)
		}},
		{"leader", "HandleForward", func(ctx context.Context, c *testCluster, _, other *testNode) {
			_, _, err := other.Forward(ctx, 0, []byte("frame"), 1, nil)
			if !errors.As(err, new(interface{ Unknown() bool })) {
				c.t.Errorf("Forward returns %v, want an unknown outcome", err)
			}
		}},
		{"leader", "LeaseClock", func(ctx context.Context, _ *testCluster, _, other *testNode) {
			_ = other.WaitLinearizable(ctx, 0, true)
		}},
		{"leader", "WrapConn", func(_ context.Context, c *testCluster, n, _ *testNode) {
			c.net.cut(n.Addr())
			c.net.heal(n.Addr())
		}},
		{"follower", "HandleAsk HandleSession", func(ctx context.Context, _ *testCluster, n, other *testNode) {
			_, _ = other.Ask(ctx, 0, n.ID(), nil)
			_, _ = other.DialSession(ctx, n.ID())
		}},
		{"follower", "OnLogWrite", func(_ context.Context, _ *testCluster, _, other *testNode) { other.put("b=1") }},
		{"follower", "OnReceive VerifySnapshot OnSnapshot Restore", func(_ context.Context, c *testCluster, n, _ *testNode) {
			c.requireSnapshot(n)
			c.net.heal(n.Addr())
		}},
	} {
		for name := range strings.FieldsSeq(test.callbacks) {
			t.Run(test.role+" "+name, func(t *testing.T) {
				simtest.Run(t, func(t *simtest.T) { testPanic(t, name, test.role == "leader", test.provoke) })
			})
		}
	}
}

func testPanic(t *simtest.T, name string, leads bool, provoke func(ctx context.Context, c *testCluster, n, other *testNode)) {
	c, callbacks := newTestCluster(t, 2, nil), &faultyCallbacks{testMachine: newTestMachine()}
	other, n := c.leader(), c.add(callbacks.addTo)
	redistest.Eventually(t, "the third vote", func() bool { return n.Status(0).Voter })
	c.put("a=1")
	if leads {
		check(t, other.TransferLeadership(testContext(t), 0, n.ID()))
		c.leader(other)
	}
	callbacks.broken.Store(&name)
	provoke(testContext(t), c, n, other)
	c.checkEndsAlone(n, "broken "+name, func() { callbacks.broken.Store(nil) })
	if callbacks.stacks.Load() == 0 {
		t.Error("the log lacks the stack")
	}
}

// checkEndsAlone checks that a node reports one fatal error with a text, that the others go on, and that it catches up after Abort, repair,
// and another start.
func (c *testCluster) checkEndsAlone(n *testNode, text string, repair func()) {
	c.t.Helper()
	redistest.Eventually(c.t, "a fatal error", func() bool { return len(n.fatalErrors()) > 0 })
	c.leader(n).put("a=2")
	n.Abort()
	if errs := n.fatalErrors(); len(errs) != 1 || !strings.Contains(errs[0].Error(), text) {
		c.t.Errorf("the fatal errors are %v, want one with %q", errs, text)
	}
	repair()
	c.restart(n, nil)
	c.checkEqual()
}

// TestTermCannotBeWritten: Raft would panic if it learned that a term is not on the disk. Only the node must end, in its old term.
func TestTermCannotBeWritten(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		for _, leads := range []bool{true, false} {
			leader, f := c.leaderWithLease(), c.followers()
			n := f[0]
			if leads {
				n = leader
			}
			g, term := n.groups()[0], leader.Status(0).Term
			check(t, g.stores.Stable.Close())
			_ = leader.TransferLeadership(testContext(t), 0, f[1].ID())
			c.leader(leader)
			c.checkEndsAlone(n, "writing CurrentTerm", func() {})
			if got := g.state.CurrentTerm(); got != term {
				t.Errorf("the node has gone from term %d to %d without its disk", term, got)
			}
		}
	})
}

// TestPanicInOpen: Open must return a panic as an error, and free the directory.
func TestPanicInOpen(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		for _, name := range []string{"Persist", "OnSnapshot", "LeaseClock"} {
			o := testOptions(t)
			faulty := withFirstData(o, loads)
			callbacks := &faultyCallbacks{testMachine: faulty.Machine.(*testMachine)}
			callbacks.addTo(&faulty)
			callbacks.broken.Store(&name)
			if _, err := Open(testContext(t), faulty); err == nil || callbacks.stacks.Load() == 0 {
				t.Fatalf("%s: Open returns %v, and logs %d stacks", name, err, callbacks.stacks.Load())
			}
			n, err := openTestNode(t, nil, withFirstData(o, loads))
			check(t, err)
			n.kill()
		}
	})
}
