package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// stopAll stops all nodes, and returns their addresses.
func (c *testCluster) stopAll() []string {
	var addrs []string
	for _, n := range c.nodes {
		addrs = append(addrs, n.Addr())
		n.kill()
	}
	return addrs
}

// checkAddresses waits until the membership has the present address of every node, and checks that writes work.
func (c *testCluster) checkAddresses() {
	c.t.Helper()
	redistest.Eventually(c.t, "the membership to have the new addresses", func() bool {
		for _, n := range c.nodes {
			if s, ok := c.leader().groups()[0].members.Find(n.ID()); !ok || string(s.Address) != n.Addr() {
				return false
			}
		}
		return true
	})
	c.put("b=2")
	c.checkEqual()
	for _, n := range c.nodes {
		if errs := n.fatalErrors(); len(errs) > 0 {
			c.t.Errorf("a node has ended: %v", errs)
		}
	}
}

// TestAllNodesMove: all nodes come back with new addresses at the same time. Each of them is given the address of one other node,
// which starts last.
func TestAllNodesMove(t *testing.T) {
	t.Parallel()
	changesAddresses(t)
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) { testAllNodesMove(t, size) })
		})
	}
}

func testAllNodesMove(t *simtest.T, size int) {
	c := newTestCluster(t, size, nil)
	c.put("a=1")
	c.stopAll()
	c.net.joinWhileRunning = true
	last := c.nodes[0]
	var addr atomic.Pointer[string]
	join := func(context.Context, AskFunc) (string, error) {
		if addr.Load() == nil {
			return "", errors.New("the node has not started yet")
		}
		return *addr.Load(), nil
	}
	for i := size - 1; i >= 0; i-- {
		c.restart(c.nodes[i], func(o *Options) { o.Listen, o.Join = t.FreeAddr(), join })
	}
	at := last.Addr()
	addr.Store(&at)
	c.checkAddresses()
}

// TestNodesExchangeAddresses: each node comes back with the address of another one.
func TestNodesExchangeAddresses(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 3, avoidElections)
		c.put("a=1")
		addrs := c.stopAll()
		for i, n := range c.nodes {
			c.restart(n, func(o *Options) { o.Listen = addrs[(i+1)%len(addrs)] })
		}
		c.checkAddresses()
	})
}

// changesAddresses skips a test under the race detector. hashicorp/raft reads the record of a member without its lock, while a change of
// the member's address writes it. `make test` runs the test.
func changesAddresses(t testing.TB) {
	t.Helper()
	if raceDetector {
		t.Skip("skipped with the race detector: raft reads a member's record without a lock while its address changes")
	}
}
