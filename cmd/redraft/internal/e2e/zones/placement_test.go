package zones

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// start starts an unsharded cluster. layout has a letter for the zone of each node. The first node has an HTTP port.
func start(t *harness.T, layout string, args ...string) *harness.SpreadCluster {
	args = harness.AvoidElections(args...)
	first := t.MonitoredNode("node1", append([]string{"--availability-zone", layout[:1]}, args...)...).Start().Ready()
	c := &harness.SpreadCluster{T: t, Args: args, Nodes: []*harness.Node{first}, Added: 1}
	for _, zone := range layout[1:] {
		c.Add("--availability-zone", string(zone))
	}
	harness.AwaitVoters(t, first, len(layout))
	return c
}

func onlyNightly(t *harness.T) {
	if !harness.Nightly() {
		t.Skip("`make nightly` runs this test")
	}
}

// awaitStatus waits until the output of `redraft status` has each of the texts, with single spaces between its columns.
func awaitStatus(t *harness.T, p *harness.Node, want ...string) {
	t.Helper()
	redistest.Eventually(t, "the status", func() error {
		stdout, _, _ := t.Redraft("status", "-p", p.Port())
		return harness.ContainsEach(strings.Join(strings.Fields(stdout), " "), want...)
	})
}

func TestStatusOfOneGroup(t *testing.T) { harness.Simulated(t, testStatusOfOneGroup) }

func testStatusOfOneGroup(t *harness.T) {
	c := start(t, "aab", "--machine-name", "rack7")
	first, second, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	awaitStatus(t, third, "2 warnings", "not survive the loss of machine rack7")
	first.AwaitMetrics(harness.Metrics{`machine_loss_survivable{machine="rack7"}`: 0})
	first.Must("CONFIG", "SET", "machine-name", "rack5")
	second.Must("CONFIG", "SET", "machine-name", "rack6")
	awaitStatus(t, third, "1 warning", "VERSION ZONE MACHINE", "b rack7", "a 2 of 2 no", "b 1 of 1 yes", "not survive the loss of zone a.")
	first.AwaitMetrics(harness.Metrics{`zone_nodes{zone="a"}`: 2, `zone_loss_survivable{zone="a"}`: 0, `zone_loss_survivable{zone="b"}`: 1})
	first.AwaitMetrics(harness.Metrics{`machine_loss_survivable{machine="rack7"}`: 1})
	harness.ExpectConsolePage(t, "http://"+first.MonitoredAt()+"/", 200, `id="zones"`, "Cluster survives its loss")

	second.Must("CONFIG", "SET", "availability-zone", "c")
	awaitStatus(t, third, "Healthy", "a 1 of 1 yes b 1 of 1 yes c 1 of 1 yes")
	third.Kill()
	first.AwaitMetrics(harness.Metrics{`zone_loss_survivable{zone="a"}`: 0, `zone_loss_survivable{zone="b"}`: 1})

	// The zone of a node that is down survives a restart of all others. A restart undoes the CONFIG SET.
	first.Must("RAFT", "SNAPSHOT")
	first.Kill()
	second.Kill()
	first.Start()
	second.Start()
	awaitStatus(t, first, "a 2 of 2 no b 0 of 1 yes")
}

// TestZonesNeedFeatureLevel: nodes of earlier versions could not apply the item that records a zone.
func TestZonesNeedFeatureLevel(t *testing.T) { harness.AlwaysSimulated(t, testZonesNeedFeatureLevel) }

func testZonesNeedFeatureLevel(t *harness.T) {
	old := t.NewNode("old", "--availability-zone", "a")
	old.Level = fsm.LevelProduction - 1
	old.Start().Ready()
	upgraded := t.NewNode("upgraded", "--availability-zone", "b", "--join", old.Addr).Start().Ready()
	harness.AwaitVoters(t, old, 2)
	upgraded.ExpectError("feature level", "CONFIG", "SET", "preferred-leaders", "b")
	if stdout, _, _ := t.Redraft("status", "-p", upgraded.Port()); strings.Contains(stdout, "ZONE") {
		t.Errorf("the zones are recorded too early:\n%s", stdout)
	}
	old.Stop()
	old.Level = 0
	old.Start()
	awaitStatus(t, upgraded, "a 1 of 1 no b 1 of 1 no")
}

// TestRepair gives zones to a cluster that was sharded without them, and then takes a zone away.
func TestRepair(t *testing.T) { harness.Simulated(t, testRepair) }

func testRepair(t *harness.T) {
	harness.SkipIfShort(t)
	c := t.StartSpread(6)
	crowded := c.Groups()[1].Members
	zones := map[string]string{crowded[0]: "a", crowded[1]: "a"}
	free := []string{"b", "b", "c", "c"}
	for _, p := range c.Nodes {
		if zones[p.Addr] == "" {
			zones[p.Addr], free = free[0], free[1:]
		}
	}
	writers := harness.StartWriters(c.Nodes, 1)
	for _, p := range c.Nodes {
		p.Must("CONFIG", "SET", "availability-zone", zones[p.Addr])
	}
	t.ExpectRun(0, "spread -p "+c.Nodes[0].Port(), "placed to survive the loss of any zone")
	writers.Stop(t)
	awaitStatus(t, c.Nodes[0], "Healthy", "a 2 of 2 yes b 2 of 2 yes c 2 of 2 yes")

	for _, p := range c.Nodes {
		if zones[p.Addr] == "a" {
			p.Kill()
		}
	}
	survivor := c.Running()[0]
	awaitStatus(t, survivor, "Available, with 2 of 6 nodes down", "a 0 of 2 yes")
	writers.Verify(t, survivor)
}

// TestChangesKeepZones follows a cluster from too few zones through a join, a replacement and a removal.
func TestChangesKeepZones(t *testing.T) { harness.Simulated(t, testChangesKeepZones) }

func testChangesKeepZones(t *harness.T) {
	onlyNightly(t)
	c := start(t, "aab")
	port := " -p " + c.Nodes[0].Port()
	t.ExpectRun(0, "spread"+port, "would not survive the loss of zone a", "the cluster has only 2")

	old := c.Add("--availability-zone", "c")
	awaitStatus(t, c.Nodes[0], "Healthy", "a 2 of 2 yes b 1 of 1 yes c 1 of 1 yes")
	harness.AwaitVoters(t, c.Nodes[0], 3) // four voters would not survive the loss of zone a

	old.Kill()
	next := c.Add("--availability-zone", "c")
	t.ExpectRun(0, "member replace "+old.Addr+" "+next.Addr+port, "placed to survive the loss of any zone")
	t.ExpectRun(0, "member remove "+c.Nodes[1].Addr+port, "placed to survive the loss of any zone")
}

func TestMachineNames(t *testing.T) { harness.Simulated(t, testMachineNames) }

func testMachineNames(t *harness.T) {
	onlyNightly(t)
	c := t.StartUnspread(6)
	machine := func(addr string) int { return slices.Index(c.Nodes, c.Node(addr)) / 2 }
	for _, p := range c.Nodes {
		p.Must("CONFIG", "SET", "machine-name", fmt.Sprint("machine", machine(p.Addr)))
	}
	t.ExpectRun(0, "spread -p "+c.Nodes[0].Port())
	for _, g := range c.Groups()[1:] {
		machines := map[int]bool{}
		for _, addr := range g.Members {
			machines[machine(addr)] = true
		}
		if len(machines) != 3 {
			t.Errorf("%v is on %d machines", g, len(machines))
		}
	}
}
