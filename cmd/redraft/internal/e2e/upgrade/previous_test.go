package upgrade

import (
	"slices"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestPingWaitPreviousVersion: a node of version 0.1 needs the password for --safe-to-stop.
func TestPingWaitPreviousVersion(t *testing.T) { harness.Processes(t, testPingWaitPreviousVersion) }

func testPingWaitPreviousVersion(t *harness.T) {
	harness.SkipIfShort(t)
	t.Setenv("REDISCLI_AUTH", "")
	p := t.NewNode("node", "--requirepass", "right")
	p.Bin = t.OldProgram(harness.Version01())
	p.Start().Ready()
	harness.ExpectNoWait(t, "--safe-to-stop --port "+p.Port(), "needs the password")
	harness.ExpectNoWait(t, "--safe-to-stop --pass wrong --port "+p.Port(), "WRONGPASS")
}

// TestEmptiedNodeOfPreviousVersion: a leader of version 0.1 does not say where it is. An emptied node must find it anyway, if it has its
// old id, or the same cluster port as the leader.
func TestEmptiedNodeOfPreviousVersion(t *testing.T) {
	harness.Processes(t, testEmptiedNodeOfPreviousVersion)
}

func testEmptiedNodeOfPreviousVersion(t *harness.T) {
	harness.SkipIfShort(t)
	old := t.OldProgram(harness.Version01())
	first := t.NewNode("first")
	withID := t.NewNode("id", "--node-id", "fixed")
	samePort := t.NewNode("port")
	samePort.Args = slices.Concat(first.Args, []string{"--bind", "127.0.0.2", "--dir", samePort.Dir()})
	samePort.Addr = "127.0.0.2:" + first.Port()
	first.Bin = old
	first.Start().Ready().Must("SET", "k", "v")
	for _, p := range []*harness.Node{withID, samePort} {
		usual := append(p.Args, "--replica", "yes") // so that the first node stays the leader
		p.Bin = old
		p.Args = slices.Concat(usual, []string{"--join", first.Addr})
		p.Start().Ready()
		p.Bin = ""
		p.Args = usual
		p.Emptied().Start().Ready().Expect([]string{"k"}, []string{"v"})
	}
}

// TestSafeToStopInUpgrade: the signal works at nodes of version 0.1, and at a new node among them.
func TestSafeToStopInUpgrade(t *testing.T) { harness.Processes(t, testSafeToStopInUpgrade) }

func testSafeToStopInUpgrade(t *harness.T) {
	harness.SkipIfShort(t)
	old := t.OldProgram(harness.Version01())
	c := &harness.SpreadCluster{T: t}
	for _, name := range []string{"node1", "node2", "node3"} {
		p := t.NewNode(name, harness.AvoidElections()...)
		p.Bin = old
		if len(c.Nodes) > 0 {
			p.Args = append(p.Args, "--join", c.Nodes[0].Addr)
		}
		c.Nodes = append(c.Nodes, p.Start().Ready())
	}
	harness.AwaitVoters(t, c.Nodes[0], 3)
	c.Spread()
	first, upgraded := c.Nodes[0], c.Nodes[2]
	upgraded.AwaitSafeToStop()
	upgraded.Stop()
	t.ExpectRun(1, "ping --safe-to-stop --port "+first.Port(), "not safe to stop")
	upgraded.Bin = ""
	upgraded.Start()
	upgraded.AwaitSafeToStop()
	first.AwaitSafeToStop()
	c.Nodes[1].Kill()
	t.ExpectRun(1, "ping --safe-to-stop --port "+upgraded.Port(), "not safe to stop")
}
