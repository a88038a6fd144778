package upgrade

import (
	"fmt"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestMovesDuringUpgrade: in a sharded cluster, each node gets a new cluster address when it is upgraded, as a container may. A node that
// still runs the old version moves too.
func TestMovesDuringUpgrade(t *testing.T) { harness.Processes(t, testMovesDuringUpgrade) }

func testMovesDuringUpgrade(t *harness.T) {
	harness.SkipIfShort(t)
	old := t.OldProgram(harness.LatestRelease())
	c := startSpreadOf(t, func(p *harness.Node) { p.Bin = old })
	for i, step := range []struct {
		node int
		bin  string
	}{{0, ""}, {1, ""}, {2, old}, {2, ""}} {
		p := c.Nodes[step.node]
		p.Stop()
		p.Bin = step.bin
		p.Args[slices.Index(p.Args, "--raft-port")+1] = t.FreePort()
		p.Start().Ready()
		c.Settle()
		harness.Agree(t, c.Nodes)
		countThroughAll(c, fmt.Sprint("moved", i))
	}
}
