package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// testWait is how long a test waits for something that must happen.
const testWait = 20 * time.Second

// testNode is a node, its machine, and the options with which it was started.
type testNode struct {
	*Node
	t       testing.TB
	machine *testMachine
	options Options
	dead    bool
	opened  atomic.Bool // Open has returned
	fatal   *errorList
}

// errorList collects the errors that a node has passed to Options.Fatal.
type errorList struct {
	mu   sync.Mutex
	errs []error
}

func (n *testNode) fatalErrors() []error {
	n.fatal.mu.Lock()
	defer n.fatal.mu.Unlock()
	return append([]error(nil), n.fatal.errs...)
}

// testCluster is a cluster of nodes in this process.
type testCluster struct {
	t     *simtest.T
	net   *testNet
	nodes []*testNode
	tune  func(*Options) // changes the options of every new node; may be nil
}

// newTestCluster starts a cluster of n voters. It stops the nodes at the end of the test.
func newTestCluster(t *simtest.T, n int, tune func(*Options)) *testCluster {
	t.Helper()
	c := &testCluster{t: t, net: newTestNet(t.Network), tune: tune}
	t.Cleanup(c.close)
	for range n {
		c.add(nil)
	}
	for _, node := range c.nodes {
		redistest.Eventually(t, "every node to be a voter", func() bool { return node.Status(0).Voter })
		c.awaitMembersSaved(node) // otherwise a node that loses its log now would not know whom to ask
	}
	return c
}

// testLog returns a logger that prints only if the environment variable REDRAFT_TEST_LOG is set.
func testLog() *slog.Logger {
	if os.Getenv("REDRAFT_TEST_LOG") == "" {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// testOptions returns options for a node with its own directory and a port that stays its own while it is stopped.
func testOptions(t *simtest.T) Options {
	dir := t.TempDir()
	return Options{
		Dir:        dir,
		Listen:     t.FreeAddr(),
		Network:    t.Network,
		LeaseClock: t.LeaseClock,
		Secret:     []byte("secret"),
		Log:        testLog().With("node", filepath.Base(dir)),
		// A small disk that never fills. Its log has small segments, which saves time: each start reads the last one to its end.
		Disk: withSpace((&testVolume{total: 32 << 20, free: 1 << 40}).stat),
	}
}

// longHeartbeatTimeout is for tests that must not have an unplanned election.
const longHeartbeatTimeout = 3 * heartbeatDefault

// avoidElections sets a heartbeat timeout that a short interruption does not exceed.
func avoidElections(o *Options) { o.HeartbeatTimeout = longHeartbeatTimeout }

// openTestNode starts a node with the given options, a new machine if they have none, and connections through network unless it
// is nil.
func openTestNode(t testing.TB, network *testNet, o Options) (*testNode, error) {
	t.Helper()
	n := &testNode{t: t, machine: newTestMachine(), fatal: &errorList{}}
	switch m := o.Machine.(type) {
	case *testMachine:
		n.machine = m
	case *faultyCallbacks:
		n.machine = m.testMachine
	default:
		o.Machine = n.machine
	}
	o.Fatal = func(err error) {
		n.fatal.mu.Lock()
		defer n.fatal.mu.Unlock()
		n.fatal.errs = append(n.fatal.errs, err)
	}
	if network != nil && network.memory != nil {
		o.Network = network.memory.Host(o.Listen)
	}
	n.options = o
	if o.Join != nil && (network == nil || !network.joinWhileRunning) {
		o.Join = onlyAtStart(o.Join, &n.opened)
	}
	ctx, cancel := context.WithTimeout(context.Background(), testWait)
	defer cancel()
	var err error
	n.Node, err = Open(ctx, o)
	n.opened.Store(true)
	return n, err
}

// onlyAtStart returns a function for Options.Join that finds nobody once the node is open. A node without a leader calls it at any time,
// and most functions of tests are not made for that.
func onlyAtStart(join func(context.Context, AskFunc) (string, error), opened *atomic.Bool) func(context.Context, AskFunc) (string, error) {
	return func(ctx context.Context, ask AskFunc) (string, error) {
		if opened.Load() {
			return "", errors.New("the test names no node")
		}
		return join(ctx, ask)
	}
}

// add starts another node. The node joins a running node, or creates the cluster if it is the first.
func (c *testCluster) add(tune func(*Options)) *testNode {
	c.t.Helper()
	o := testOptions(c.t)
	o.ClientAddr = fmt.Sprintf("client-%d:6379", len(c.nodes))
	if len(c.nodes) > 0 {
		o.Join = c.joinAddr
	}
	if c.tune != nil {
		c.tune(&o)
	}
	if tune != nil {
		tune(&o)
	}
	n, err := openTestNode(c.t, c.net, o)
	if err != nil {
		c.t.Fatal(err)
	}
	c.nodes = append(c.nodes, n)
	return n
}

func (c *testCluster) joinAddr(context.Context, AskFunc) (string, error) {
	for _, n := range c.nodes {
		if !n.dead {
			return n.Addr(), nil
		}
	}
	return "", fmt.Errorf("no node is running")
}

// restart starts a stopped node with the same directory and address, and with an empty machine.
func (c *testCluster) restart(n *testNode, tune func(*Options)) {
	c.t.Helper()
	o := n.options
	o.Listen = n.Addr()
	o.Machine = nil
	o.Join = nil
	if tune != nil {
		tune(&o)
	}
	again, err := openTestNode(c.t, c.net, o)
	if err != nil {
		c.t.Fatal(err)
	}
	n.Node, n.machine, n.dead = again.Node, again.machine, false
	n.options, n.fatal = again.options, again.fatal
}

// kill stops a node without transferring its leadership.
func (n *testNode) kill() {
	n.t.Helper()
	n.dead = true
	if err := n.abort(); err != nil {
		n.t.Error(err)
	}
}

func (c *testCluster) close() {
	for _, n := range c.nodes {
		if !n.dead {
			n.dead = true
			if err := n.stop(); err != nil {
				c.t.Error(err)
			}
		}
	}
}

// leader waits until a running node, except the given ones, is the leader and ready to serve, and returns it.
func (c *testCluster) leader(except ...*testNode) *testNode {
	c.t.Helper()
	var found *testNode
	ready := becomes(func() bool {
		i := slices.IndexFunc(c.nodes, func(n *testNode) bool {
			return !n.dead && !slices.Contains(except, n) && n.Status(0).Ready
		})
		if i >= 0 {
			found = c.nodes[i]
		}
		return i >= 0
	})
	if !ready {
		c.t.Fatalf("timed out waiting for a leader%s", c.describe())
	}
	return found
}

// describe returns a line for each node: its role, its term, and its fatal errors.
func (c *testCluster) describe() string {
	var b strings.Builder
	for i, n := range c.nodes {
		if n.dead {
			fmt.Fprintf(&b, "\nnode %d: stopped", i)
			continue
		}
		s := n.Status(0)
		fmt.Fprintf(&b, "\nnode %d: %s in term %d, fatal errors: %v", i, s.Role, s.Term, n.fatalErrors())
	}
	return b.String()
}

// followers returns the running nodes that are not the leader.
func (c *testCluster) followers() []*testNode {
	c.t.Helper()
	leader := c.leader()
	var out []*testNode
	for _, n := range c.nodes {
		if n != leader && !n.dead {
			out = append(out, n)
		}
	}
	return out
}

// put proposes an item on the leader and returns the index of its entry. If the leader loses its term meanwhile, put proposes the
// item again, so it may be applied twice. Any other error fails the test.
func (c *testCluster) put(item string) (index uint64) {
	c.t.Helper()
	redistest.Eventually(c.t, "a leader that stays", func() bool {
		n := c.leader()
		term := n.Status(0).Term
		var err error
		index, err = n.Propose(testContext(c.t), 0, [][]byte{[]byte(item)}, nil)
		if now := n.Status(0); err != nil && now.Ready && now.Term == term {
			c.t.Fatalf("proposing %s: %v", item, err)
		}
		return err == nil
	})
	return index
}

// put proposes an item on a node and returns the index of its entry. The test fails if the proposal does.
func (n *testNode) put(item string) uint64 {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testWait)
	defer cancel()
	index, err := n.Propose(ctx, 0, [][]byte{[]byte(item)}, nil)
	if err != nil {
		n.t.Fatalf("proposing %s: %v", item, err)
	}
	return index
}

// becomes waits until holds returns true. It returns false after testWait.
func becomes(holds func() bool) bool { return redistest.Poll(testWait, holds) == nil }

// testContext returns a context that expires after testWait.
func testContext(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), testWait)
	t.Cleanup(cancel)
	return ctx
}

// shortOrLong returns the size of a test: long with REDRAFT_NIGHTLY=1, and otherwise short.
func shortOrLong[T any](short, long T) T {
	if os.Getenv("REDRAFT_NIGHTLY") == "1" {
		return long
	}
	return short
}
