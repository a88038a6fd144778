package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/slots"
)

// spreadKeys is how many keys the tests of this file write.
const spreadKeys = 300

// expectError checks that a node answers a command with an error that contains a text.
func (p *process) expectError(text string, words ...string) {
	p.t.Helper()
	if answer, err := p.ask(words...); err == nil || !strings.Contains(err.Error(), text) {
		p.t.Errorf("%s: %q: got %v and error %v, want an error with %q", p.name, words, answer, err, text)
	}
}

// expectEven checks that n data groups have about equally many slots, and that their home nodes have all keys.
func (c *spreadCluster) expectEven(n int) {
	c.t.Helper()
	groups, keys := c.groups()[1:], int64(0)
	for _, g := range groups {
		if share := slots.Count / n; len(groups) != n || g.slots.Len() < share*8/10 || g.slots.Len() > share*12/10 {
			c.t.Fatalf("want %d groups with about %d slots each, got %v", n, share, groups)
		}
	}
	eventually(c.t, "each key to be in one group", func() error {
		keys = 0
		for _, p := range c.running() {
			seen, _ := p.groups()
			for _, g := range seen {
				if g.leader == p.addr {
					keys += g.keys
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
func TestSpreadAndGather(t *testing.T) {
	t.Parallel()
	c := startUnspread(t, 3, "--max-item-bytes", "1mb")
	c.fill(spreadKeys)
	for _, name := range []string{"one", "two"} { // together they do not fit into an item
		c.admin("FUNCTION", "LOAD", "REPLACE", fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() return 7 end) --%s",
			name, strings.Repeat("x", 600<<10)))
	}
	follower := c.nodes[(leader(t, c.nodes)+1)%3]
	follower.expectError("not spread", "RAFT", "MOVE", "1", "TO", "1")
	follower.must("RAFT", "SPREAD")
	c.settle()
	c.expectEven(3)
	c.verify(follower, spreadKeys)
	if got := follower.must("FCALL", "two", "1", "key"); got != int64(7) {
		t.Errorf("FCALL has returned %v", got)
	}

	follower.expectError("invalid slots", "RAFT", "MOVE", "16384", "TO", "1")
	follower.expectError("no such group", "RAFT", "MOVE", "1", "TO", "9")
	follower.expectError("cannot take", "RAFT", "MOVE", "1", "TO", "0")
	follower.expectError("no node", "RAFT", "DRAIN", "nobody")
	c.move("0-99,8000-8099,16000-16383", follower)
	c.verify(c.nodes[0], spreadKeys)

	c.cancelSlowMove(follower)

	c.gather()
	for _, p := range c.nodes {
		c.verify(p, spreadKeys)
		eventually(t, p.name+" to delete its copies", p.logsTimes("has deleted its copy", 3))
	}
}

// cancelSlowMove plans a move to a node that would take days, and cancels it.
func (c *spreadCluster) cancelSlowMove(to *process) {
	from := c.find("slots to give", func(g groupInfo) bool { return g.number != 0 && g.home != to.addr })
	key := c.keyAt(c.node(from.home), "large")
	for _, name := range []string{key, "{" + key + "}2"} { // the first item of a move does not wait for the rate
		c.admin("SET", name, strings.Repeat("x", 900<<10))
	}
	c.admin("CONFIG", "SET", "cluster-move-rate", "1")
	to.must("RAFT", "MOVE", from.slots.String(), "TO", to.addr)
	moves := field(to.must("RAFT", "MOVES"), "moves").([]any)
	if len(moves) != 1 || field(moves[0], "from") != int64(from.number) || field(moves[0], "to") != int64(c.home(to).number) {
		c.t.Errorf("the moves are %v", moves)
	}
	to.must("RAFT", "CANCELMOVE")
	c.settle()
	if got := c.owner(key); got.number != from.number {
		c.t.Errorf("the key has moved to %v", got)
	}
	c.admin("CONFIG", "SET", "cluster-move-rate", "0")
}

// TestSpreadRestarts: the home node gets its group back after a crash, after a restart of all nodes, and with an emptied directory.
func TestSpreadRestarts(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := startSpread(t, 3)
	c.fill(spreadKeys)
	p := c.nodes[1]
	id, err := p.status("node_id")
	if err != nil {
		t.Fatal(err)
	}
	p.kill()
	c.settle()
	c.verify(c.nodes[0], spreadKeys)
	p.start().ready()
	c.settle()

	for _, p := range c.nodes {
		p.stop()
	}
	for _, p := range c.nodes {
		p.start()
	}
	c.settle()
	c.verify(p, spreadKeys)

	before := c.home(p)
	p.kill()
	if err := os.RemoveAll(p.dir()); err != nil {
		t.Fatal(err)
	}
	p.args = append(p.args, "--node-id", id)
	p.start()
	eventually(t, "RAFT READY", func() error { _, err := p.ask("RAFT", "READY"); return err })
	if groups, err := p.groups(); err != nil || slices.ContainsFunc(groups, func(g groupInfo) bool { return g.applied < 0 }) {
		t.Errorf("the node is ready before it has caught up with its groups: %v (%v)", groups, err)
	}
	c.settle()
	if after := c.home(p); after.number != before.number || after.slots != before.slots {
		t.Errorf("the home group was %v, and is %v", before, after)
	}
	c.expectEven(3)
	c.verify(p, spreadKeys)
}

// TestSpreadGrows: with cluster-auto-balance, new nodes get slots, and each node is in three groups.
func TestSpreadGrows(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := startUnspread(t, 3)
	c.fill(spreadKeys)
	c.admin("CONFIG", "SET", "cluster-auto-balance", "yes")
	c.nodes[0].expectError("cluster-auto-balance", "RAFT", "GATHER")
	for range 3 {
		c.add()
	}
	eventually(t, "six groups with slots, and three memberships for each node", func() error {
		groups, memberships := c.groups()[1:], map[string]int{}
		for _, g := range groups {
			for _, addr := range g.members {
				memberships[addr]++
			}
		}
		if slices.ContainsFunc(c.nodes, func(p *process) bool { return memberships[p.addr] != 3 }) ||
			slices.ContainsFunc(groups, func(g groupInfo) bool { return g.slots.Len() < slots.Count/7 }) {
			return fmt.Errorf("the groups are %v", groups)
		}
		return nil
	})
	c.settle()
	c.expectEven(6)
	awaitVoters(t, c.nodes[0], 5)
	c.verify(c.nodes[5], spreadKeys)
}

// TestSpreadShrinks: a node that runs is removed only after it was drained. A dead node is replaced.
func TestSpreadShrinks(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := startSpread(t, 4)
	c.fill(spreadKeys)
	p := c.nodes[3]
	c.rootLeader().expectError("RAFT DRAIN "+p.addr, "RAFT", "REMOVE", p.addr)
	c.drain(p)
	c.admin("RAFT", "UNDRAIN", p.addr)
	c.settle() // it has a home group again
	c.drain(p)
	c.remove(p)
	p.stop()
	c.verify(c.nodes[0], spreadKeys)

	dead := c.nodes[1]
	dead.kill()
	c.remove(dead)
	p = c.add()
	c.settle()
	c.spread()
	c.expectEven(3)
	c.verify(p, spreadKeys)
}

func TestDevSpread(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	dev, nodes := newDev(t, append([]string{"--spread", "--"}, avoidElections()...)...)
	dev.start()
	for _, p := range nodes {
		p.done = dev.done
	}
	eventually(t, "RAFT SPREAD", dev.logs("the slots are being spread"))
	c := &spreadCluster{t: t, nodes: nodes}
	c.settle()
	if groups := c.groups(); len(groups) != 4 {
		t.Errorf("the groups are %v", groups)
	}
	dev.stop()
}

// TestSpreadReplacesByItself: with bootstrap-expect, an empty node takes the place of one that is gone, and its slots.
func TestSpreadReplacesByItself(t *testing.T) {
	t.Parallel()
	changesAddresses(t)
	c := &spreadCluster{t: t, nodes: identicalNodes(t)}
	for _, p := range c.nodes {
		p.start()
	}
	for _, p := range c.nodes {
		p.ready()
	}
	c.spread()
	c.fill(spreadKeys)
	p := c.nodes[1]
	p.kill()
	if err := os.RemoveAll(p.dir()); err != nil {
		t.Fatal(err)
	}
	p.start().ready()
	c.settle()
	c.expectEven(3)
	c.verify(p, spreadKeys)
}
