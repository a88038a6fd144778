package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// masters returns the nodes that lead data groups, as the first running node sees them.
func (c *spreadCluster) masters() (nodes []*process) {
	for _, g := range c.groups()[1:] {
		if p := c.node(g.leader); !slices.Contains(nodes, p) {
			nodes = append(nodes, p)
		}
	}
	return nodes
}

// TestReturningNodeIsNoMaster: a node that returns leaves its group where it is, if any node has cluster-enabled. It scans all keys,
// refuses the commands whose replies a client adds up, and takes the group when an operator asks.
func TestReturningNodeIsNoMaster(t *testing.T) {
	t.Parallel()
	c := startUnspread(t, 1, "--cluster-enabled", "yes")
	c.args = avoidElections()
	clustered, plain := c.add("--cluster-enabled", "yes"), c.add()
	c.spread()
	restart := func(p *process) {
		p.stop()
		c.settle()
		p.start().ready()
		eventually(t, p.name+" to decide about its group", func() error {
			if slices.Contains(c.masters(), p) {
				t.Fatalf("%s has taken its group back: %v", p.name, c.groups())
			}
			return p.logs("leaves a group to its present leader")()
		})
	}

	restart(plain)
	c.spread()

	restart(clustered)
	for _, line := range []string{"DBSIZE", "KEYS *", "FLUSHDB", "FLUSHALL"} {
		clustered.expectError("this node is not a master", strings.Fields(line)...)
	}
	talk := clustered.talk()
	talk("READONLY", "OK")
	talk("DBSIZE", "0 <nil>")
	const keys = 30
	for i := range keys {
		plain.must("SET", fmt.Sprint("key", i), "1")
	}
	clustered.must("RANDOMKEY")
	if got := clustered.scanCount(); got != keys {
		t.Errorf("SCAN at the former master has found %d of %d keys", got, keys)
	}
	clustered.must("CLUSTER", "FAILOVER")
	c.settle()
	clustered.must("FLUSHALL")
}

// scanCount returns the number of keys in a full SCAN.
func (p *process) scanCount() (n int) {
	for cursor := "0"; ; {
		page := p.must("SCAN", cursor, "COUNT", "1000").([]any)
		n += len(sortedTexts(page[1]))
		if cursor = fmt.Sprint(page[0]); cursor == "0" {
			return n
		}
	}
}
