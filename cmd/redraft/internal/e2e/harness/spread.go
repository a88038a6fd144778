package harness

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/slots"
)

// SpreadCluster is a cluster that is sharded, or is about to be. Only the goroutine of the test may use it.
type SpreadCluster struct {
	T     *T
	Args  []string // the flags of every node
	Nodes []*Node  // the members, including those that are not running
	Added int      // how many nodes have been added so far
}

// StartUnspread starts an unsharded cluster of n nodes with the given flags.
func (t *T) StartUnspread(n int, args ...string) *SpreadCluster {
	t.Helper()
	args = AvoidElections(args...)
	return &SpreadCluster{T: t, Args: args, Nodes: t.StartCluster(n, args...), Added: n}
}

// StartSpread starts a cluster of n nodes with flags, and shards it.
func (t *T) StartSpread(n int, args ...string) *SpreadCluster {
	t.Helper()
	c := t.StartUnspread(n, args...)
	c.Spread()
	return c
}

// Running returns the running nodes.
func (c *SpreadCluster) Running() []*Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), (*Node).Exited)
}

// Node returns the node with the given client address, or nil.
func (c *SpreadCluster) Node(addr string) *Node {
	if i := slices.IndexFunc(c.Nodes, func(p *Node) bool { return p.Addr == addr }); i >= 0 {
		return c.Nodes[i]
	}
	return nil
}

// Admin sends a command to a node until it succeeds. The command must be safe to execute twice.
func (c *SpreadCluster) Admin(words ...string) {
	c.T.Helper()
	redistest.Eventually(c.T, fmt.Sprint(words), func() error {
		_, err := c.Running()[0].Ask(words...)
		return err
	})
}

// Spread shards or rebalances the cluster, and waits until it has settled. All nodes must be running, and none may be drained.
func (c *SpreadCluster) Spread() {
	c.T.Helper()
	const attempts = 3 // RAFT SPREAD leaves out a node that is silent at that moment
	for range attempts {
		c.Admin("RAFT", "SPREAD")
		c.Settle()
		c.awaitEvenMembers()
		c.Settle()
		if !slices.ContainsFunc(c.Groups()[1:], func(g Group) bool { return g.Slots.IsEmpty() }) {
			return
		}
	}
	c.T.Fatalf("a group gets no slots: %v", c.Groups())
}

// awaitEvenMembers waits until each node is in three groups, or in all if there are fewer. The planner exchanges members only after the
// last move, so the cluster seems to have settled for a moment before each exchange.
func (c *SpreadCluster) awaitEvenMembers() {
	c.T.Helper()
	for _, p := range c.Nodes {
		redistest.Eventually(c.T, p.Name+" to be in its share of the groups", func() error {
			groups := slices.DeleteFunc(c.Groups()[1:], func(g Group) bool { return !slices.Contains(g.Members, p.Addr) })
			if len(groups) != min(3, len(c.Nodes)) {
				return fmt.Errorf("it is in %v", groups)
			}
			return nil
		})
	}
}

// Gather moves all slots back to group 0, and waits until that is the only group.
func (c *SpreadCluster) Gather() {
	c.T.Helper()
	c.Admin("RAFT", "GATHER")
	c.Settle()
}

// Add starts a node that joins the cluster, with args in addition to c.Args, and waits until it is ready. It does not wait for the node to
// get its data groups.
func (c *SpreadCluster) Add(args ...string) *Node {
	c.T.Helper()
	c.Added++
	p := c.T.NewNode("node"+strconv.Itoa(c.Added), slices.Concat([]string{"--join", c.Running()[0].Addr}, c.Args, args)...).Start().Ready()
	c.Nodes = append(c.Nodes, p)
	return p
}

// Move moves slots such as "0-99,200" to the home group of target, and waits until the cluster has settled.
func (c *SpreadCluster) Move(set string, target *Node) {
	c.T.Helper()
	c.Admin("RAFT", "MOVE", set, "TO", target.Addr)
	c.Settle()
	if want, err := slots.Parse(set); err != nil || !want.Minus(c.Home(target).Slots).IsEmpty() {
		c.T.Fatalf("slots %s have not moved to %s: %v", set, target.Name, target.Must("RAFT", "MOVES"))
	}
}

// Drain sends RAFT DRAIN for a node, and waits until the node has left all data groups.
func (c *SpreadCluster) Drain(p *Node) {
	c.T.Helper()
	c.Admin("RAFT", "DRAIN", p.Addr)
	c.Settle()
}

// Remove removes a node that is drained or not running, and waits until the cluster has settled.
func (c *SpreadCluster) Remove(p *Node) {
	c.T.Helper()
	c.AwaitRemoval(p)
	c.Nodes = slices.DeleteFunc(c.Nodes, func(other *Node) bool { return other == p })
	c.Settle()
}

// AwaitRemoval sends RAFT REMOVE until a node is no longer a member. A failed attempt may still have removed the node, so the reply
// noSuchMember counts as success after a failure.
func (c *SpreadCluster) AwaitRemoval(p *Node) {
	c.T.Helper()
	failed := false
	redistest.Eventually(c.T, p.Name+" to be removed", func() error {
		_, err := c.RootLeader().Ask("RAFT", "REMOVE", p.Addr)
		if err == nil || (failed && strings.Contains(err.Error(), noSuchMember)) {
			return nil
		}
		failed = !strings.Contains(err.Error(), noSuchMember)
		return err
	})
}

// noSuchMember is in the reply to RAFT REMOVE for a node that is not a member.
const noSuchMember = "no node of the cluster has this address"

// RootLeader returns the leader of group 0.
func (c *SpreadCluster) RootLeader() (p *Node) {
	c.T.Helper()
	redistest.Eventually(c.T, "a leader of group 0", func() error {
		for _, p = range c.Running() {
			if addr, _ := p.Status("leader_addr"); addr == p.Addr {
				return nil
			}
		}
		return errors.New("no node leads")
	})
	return p
}

// Salvage sends RAFT SALVAGE until it succeeds.
func (p *Node) Salvage(group int, words ...string) (answer any) {
	p.T.Helper()
	redistest.Eventually(p.T, "the salvage of group "+strconv.Itoa(group), func() (err error) {
		answer, err = p.Ask(append([]string{"RAFT", "SALVAGE", strconv.Itoa(group)}, words...)...)
		return err
	})
	return answer
}
