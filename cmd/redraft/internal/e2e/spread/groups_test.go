package spread

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/resp/client"
)

// spreadKeys is how many keys the tests of this file write.
const spreadKeys = 300

// expectEven checks that n data groups have about the same number of slots, and that their home nodes have all keys.
func expectEven(c *harness.SpreadCluster, n int) {
	c.T.Helper()
	groups := c.Groups()[1:]
	keys := int64(0)
	for _, g := range groups {
		if share := slots.Count / n; len(groups) != n || g.Slots.Len() < share*8/10 || g.Slots.Len() > share*12/10 {
			c.T.Fatalf("want %d groups with about %d slots each, got %v", n, share, groups)
		}
	}
	redistest.Eventually(c.T, "each key to be in one group", func() error {
		keys = 0
		for _, p := range c.Running() {
			seen, _ := p.Groups()
			for _, g := range seen {
				if g.Leader == p.Addr {
					keys += g.Keys
				}
			}
		}
		if keys != spreadKeys {
			return fmt.Errorf("the leaders have %d keys", keys)
		}
		return nil
	})
}

// TestSpreadAndGather: a cluster with data is spread, moves slots on request, and is gathered again.
func TestSpreadAndGather(t *testing.T) { harness.Simulated(t, testSpreadAndGather) }

func testSpreadAndGather(t *harness.T) {
	c := t.StartUnspread(3, "--max-item-bytes", "1mb")
	c.Fill(spreadKeys)
	for _, name := range []string{"one", "two"} { // together they do not fit into an item
		c.Admin("FUNCTION", "LOAD", "REPLACE", fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() return 7 end) --%s",
			name, strings.Repeat("x", 600<<10)))
	}
	follower := c.Nodes[(harness.Leader(t, c.Nodes)+1)%3]
	follower.ExpectError("not spread", "RAFT", "MOVE", "1", "TO", "1")
	follower.Must("RAFT", "SPREAD")
	c.Settle()
	expectEven(c, 3)
	c.Verify(follower, spreadKeys)
	if got := follower.Must("FCALL", "two", "1", "key"); got != int64(7) {
		t.Errorf("FCALL has returned %v", got)
	}

	follower.ExpectError("invalid slots", "RAFT", "MOVE", "16384", "TO", "1")
	follower.ExpectError("no such group", "RAFT", "MOVE", "1", "TO", "9")
	follower.ExpectError("cannot take", "RAFT", "MOVE", "1", "TO", "0")
	follower.ExpectError("no node", "RAFT", "DRAIN", "nobody")
	c.Move("0-99,8000-8099,16000-16383", follower)
	c.Verify(c.Nodes[0], spreadKeys)

	cancelSlowMove(c, follower)

	c.Gather()
	for _, p := range c.Nodes {
		c.Verify(p, spreadKeys)
		redistest.Eventually(t, p.Name+" to delete its copies", p.LogsTimes("has deleted its copy", 3))
	}
}

// cancelSlowMove plans a move to a node that would take days, and cancels it.
func cancelSlowMove(c *harness.SpreadCluster, to *harness.Node) {
	from := c.Find("slots to give", func(g harness.Group) bool { return g.Number != 0 && g.Home != to.Addr })
	key := c.KeyAt(c.Node(from.Home), "large")
	for _, name := range []string{key, "{" + key + "}2"} { // the first item of a move does not wait for the rate
		c.Admin("SET", name, strings.Repeat("x", 900<<10))
	}
	c.Admin("CONFIG", "SET", "cluster-move-rate", "1")
	to.Must("RAFT", "MOVE", from.Slots.String(), "TO", to.Addr)
	moves := client.Field(to.Must("RAFT", "MOVES"), "moves").([]any)
	if len(moves) != 1 || client.Field(moves[0], "from") != int64(from.Number) || client.Field(moves[0], "to") != int64(c.Home(to).Number) {
		c.T.Errorf("the moves are %v", moves)
	}
	to.Must("RAFT", "CANCELMOVE")
	c.Settle()
	if got := c.Owner(key); got.Number != from.Number {
		c.T.Errorf("the key has moved to %v", got)
	}
	c.Admin("CONFIG", "SET", "cluster-move-rate", "0")
}

// TestSpreadRestarts: the home node gets its group back after a crash, after a restart of all nodes, and with an emptied directory.
func TestSpreadRestarts(t *testing.T) { harness.Simulated(t, testSpreadRestarts) }

func testSpreadRestarts(t *harness.T) {
	harness.SkipIfShort(t)
	c := t.StartSpread(3)
	c.Fill(spreadKeys)
	p := c.Nodes[1]
	id, err := p.Status("node_id")
	if err != nil {
		t.Fatal(err)
	}
	p.Kill()
	c.Settle()
	c.Verify(c.Nodes[0], spreadKeys)
	p.Start().Ready()
	c.Settle()

	for _, p := range c.Nodes {
		p.Stop()
	}
	for _, p := range c.Nodes {
		p.Start()
	}
	c.Settle()
	c.Verify(p, spreadKeys)

	before := c.Home(p)
	p.Kill()
	if err := os.RemoveAll(p.Dir()); err != nil {
		t.Fatal(err)
	}
	p.Args = append(p.Args, "--node-id", id)
	p.Start()
	redistest.Eventually(t, "RAFT READY", func() error { _, err := p.Ask("RAFT", "READY"); return err })
	if groups, err := p.Groups(); err != nil || slices.ContainsFunc(groups, func(g harness.Group) bool { return g.Applied < 0 }) {
		t.Errorf("the node is ready before it has caught up with its groups: %v (%v)", groups, err)
	}
	c.Settle()
	if after := c.Home(p); after.Number != before.Number || after.Slots != before.Slots {
		t.Errorf("the home group was %v, and is %v", before, after)
	}
	expectEven(c, 3)
	c.Verify(p, spreadKeys)
	harness.Agree(t, c.Nodes)
}

// TestSpreadGrows: with cluster-auto-balance, new nodes get slots, and each node is in three groups.
func TestSpreadGrows(t *testing.T) { harness.Simulated(t, testSpreadGrows) }

func testSpreadGrows(t *harness.T) {
	harness.SkipIfShort(t)
	c := t.StartUnspread(3)
	c.Fill(spreadKeys)
	c.Admin("CONFIG", "SET", "cluster-auto-balance", "yes")
	c.Nodes[0].ExpectError("cluster-auto-balance", "RAFT", "GATHER")
	for range 3 {
		c.Add()
	}
	redistest.Eventually(t, "six groups with slots, and three memberships for each node", func() error {
		groups := c.Groups()[1:]
		memberships := map[string]int{}
		for _, g := range groups {
			for _, addr := range g.Members {
				memberships[addr]++
			}
		}
		if slices.ContainsFunc(c.Nodes, func(p *harness.Node) bool { return memberships[p.Addr] != 3 }) ||
			slices.ContainsFunc(groups, func(g harness.Group) bool { return g.Slots.Len() < slots.Count/7 }) {
			return fmt.Errorf("the groups are %v", groups)
		}
		return nil
	})
	c.Settle()
	expectEven(c, 6)
	harness.AwaitVoters(t, c.Nodes[0], 5)
	c.Verify(c.Nodes[5], spreadKeys)
}

// TestSpreadShrinks: a node that runs is removed only after it was drained. A dead node is replaced.
func TestSpreadShrinks(t *testing.T) { harness.Simulated(t, testSpreadShrinks) }

func testSpreadShrinks(t *harness.T) {
	harness.SkipIfShort(t)
	c := t.StartSpread(4)
	c.Fill(spreadKeys)
	p := c.Nodes[3]
	c.RootLeader().ExpectError("RAFT DRAIN "+p.Addr, "RAFT", "REMOVE", p.Addr)
	c.Drain(p)
	c.Admin("RAFT", "UNDRAIN", p.Addr)
	c.Settle() // it has a home group again
	c.Drain(p)
	c.Remove(p)
	p.Stop()
	c.Verify(c.Nodes[0], spreadKeys)

	dead := c.Nodes[1]
	dead.Kill()
	c.Remove(dead)
	p = c.Add()
	c.Settle()
	c.Spread()
	expectEven(c, 3)
	c.Verify(p, spreadKeys)
}

// TestSpreadReplacesByItself: with bootstrap-expect, an empty node takes the place of a node that is gone, and its slots.
func TestSpreadReplacesByItself(t *testing.T) { harness.Simulated(t, testSpreadReplacesByItself) }

func testSpreadReplacesByItself(t *harness.T) {
	harness.ChangesAddresses(t)
	c := &harness.SpreadCluster{T: t, Nodes: t.IdenticalNodes()}
	for _, p := range c.Nodes {
		p.Start()
	}
	for _, p := range c.Nodes {
		p.Ready()
	}
	c.Spread()
	c.Fill(spreadKeys)
	p := c.Nodes[1]
	p.Kill()
	if err := os.RemoveAll(p.Dir()); err != nil {
		t.Fatal(err)
	}
	p.Start().Ready()
	c.Settle()
	expectEven(c, 3)
	c.Verify(p, spreadKeys)
}
