package spread

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// masters returns the nodes that lead data groups, as the first running node sees them.
func masters(c *harness.SpreadCluster) (nodes []*harness.Node) {
	for _, g := range c.Groups()[1:] {
		if p := c.Node(g.Leader); !slices.Contains(nodes, p) {
			nodes = append(nodes, p)
		}
	}
	return nodes
}

// TestReturningNodeIsNoMaster: a node that returns leaves its group where it is, if any node has cluster-enabled. It scans all keys,
// refuses the commands whose replies a client adds up, and takes the group when an operator asks.
func TestReturningNodeIsNoMaster(t *testing.T) { harness.Simulated(t, testReturningNodeIsNoMaster) }

func testReturningNodeIsNoMaster(t *harness.T) {
	c := t.StartUnspread(1, "--cluster-enabled", "yes")
	c.Args = harness.AvoidElections()
	clustered, plain := c.Add("--cluster-enabled", "yes"), c.Add()
	c.Spread()
	restart := func(p *harness.Node) {
		p.Stop()
		c.Settle()
		p.Start().Ready()
		redistest.Eventually(t, p.Name+" to decide about its group", func() error {
			if slices.Contains(masters(c), p) {
				t.Fatalf("%s has taken its group back: %v", p.Name, c.Groups())
			}
			return p.Logs("leaves a group to its present leader")()
		})
	}

	restart(plain)
	c.Spread()

	restart(clustered)
	for _, line := range []string{"DBSIZE", "KEYS *", "FLUSHDB", "FLUSHALL"} {
		clustered.ExpectError("this node is not a master", strings.Fields(line)...)
	}
	talk := clustered.Talk()
	talk("READONLY", "OK")
	talk("DBSIZE", "0 <nil>")
	const keys = 30
	for i := range keys {
		plain.Must("SET", fmt.Sprint("key", i), "1")
	}
	clustered.Must("RANDOMKEY")
	if got := scanCount(clustered); got != keys {
		t.Errorf("SCAN at the former master has found %d of %d keys", got, keys)
	}
	clustered.Must("CLUSTER", "FAILOVER")
	c.Settle()
	clustered.Must("FLUSHALL")
}

// scanCount returns the number of keys in a full SCAN.
func scanCount(p *harness.Node) (n int) {
	for cursor := "0"; ; {
		page := p.Must("SCAN", cursor, "COUNT", "1000").([]any)
		n += len(harness.SortedTexts(page[1]))
		cursor = fmt.Sprint(page[0])
		if cursor == "0" {
			return n
		}
	}
}
