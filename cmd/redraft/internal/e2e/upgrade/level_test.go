package upgrade

import (
	"fmt"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm"
)

// TestFeatureLevelRises is a rolling upgrade that needs no earlier release: the nodes of a sharded cluster begin by announcing the previous
// feature level. The level of every group must rise only when the last node has restarted, and no write may be lost.
func TestFeatureLevelRises(t *testing.T) { harness.AlwaysSimulated(t, testFeatureLevelRises) }

func testFeatureLevelRises(t *harness.T) {
	const previous = fsm.NewestLevel - 1
	c := startSpreadOf(t, func(p *harness.Node) { p.Level = previous })
	w := harness.StartWriters(c.Nodes, 1)
	for _, p := range c.Nodes {
		time.Sleep(1500 * time.Millisecond) // longer than the interval at which the leader requests the status of the nodes
		expectLevel(c, previous)
		p.Stop()
		p.Level = 0
		p.Start().Ready()
		c.Settle()
	}
	expectLevel(c, fsm.NewestLevel)
	w.Await(t, w.Count()+20)
	w.Stop(t)
	for _, p := range c.Nodes {
		w.Verify(t, p)
	}
	harness.Agree(t, c.Nodes)
}

// startSpreadOf starts a sharded cluster of three nodes. It calls makeOld for each node before the node starts.
func startSpreadOf(t *harness.T, makeOld func(*harness.Node)) *harness.SpreadCluster {
	t.Helper()
	c := &harness.SpreadCluster{T: t, Args: harness.AvoidElections()}
	for i := range 3 {
		p := t.NewNode(fmt.Sprint("node", i+1), c.Args...)
		makeOld(p)
		if i > 0 {
			p.Args = append(p.Args, "--join", c.Nodes[0].Addr)
		}
		c.Nodes = append(c.Nodes, p.Start().Ready())
	}
	harness.AwaitVoters(t, c.Nodes[0], 3)
	c.Spread()
	return c
}
