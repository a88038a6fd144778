package harness

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// SettleTimeout is how long Settle waits.
const SettleTimeout = 2 * redistest.Timeout

// Settle waits until the controllers have nothing left to do, and all running nodes have the same cluster map:
//
//   - No slots are waiting to move. In a sharded cluster, group 0 has no slots.
//   - Each running node has a home group and leads it, or is drained and in no data group. This does not hold for read-only replicas.
//   - Each data group has a running leader. It has three members if possible. All are voters, and those that run have caught up.
func (c *SpreadCluster) Settle() {
	c.T.Helper()
	for deadline := time.Now().Add(SettleTimeout); ; time.Sleep(50 * time.Millisecond) {
		err := c.Unsettled()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			groups, _ := c.Running()[0].Groups()
			moves, _ := c.Running()[0].Ask("RAFT", "MOVES")
			c.T.Fatalf("the cluster does not settle: %v\n%v\n%v", err, groups, moves)
		}
	}
}

// ErrOtherEpoch is among the results of Unsettled. It does not prove that work was left, because the epoch also rises when a group reports its size.
var ErrOtherEpoch = errors.New("the cluster map has another epoch")

// Unsettled returns an error that says what Settle is still waiting for, or nil if the cluster has settled.
func (c *SpreadCluster) Unsettled() error {
	var epoch any
	running := c.Running()
	for _, p := range append(running, running[0]) { // the first node again, to check that the map has not changed in the meantime
		moves, err := p.Ask("RAFT", "MOVES")
		if err != nil {
			return fmt.Errorf("%s: %w", p.Name, err)
		}
		if epoch == nil {
			epoch = client.Field(moves, "epoch")
		}
		if client.Field(moves, "mode") == "gathering" || client.Field(moves, "balancing") != int64(0) || len(client.Field(moves, "moves").([]any)) > 0 {
			return fmt.Errorf("%s: slots are yet to move: %v", p.Name, moves)
		}
		if client.Field(moves, "epoch") != epoch {
			return fmt.Errorf("%s: %w, want %v: %v", p.Name, ErrOtherEpoch, epoch, moves)
		}
		if client.Field(moves, "mode") == "single" {
			continue
		}
		if err := c.unsettledAt(p, SortedTexts(client.Field(moves, "draining"))); err != nil {
			return fmt.Errorf("%s: %w", p.Name, err)
		}
	}
	return nil
}

// unsettledAt is like Unsettled, but for one node of a sharded cluster.
func (c *SpreadCluster) unsettledAt(p *Node, draining []string) error {
	groups, err := p.Groups()
	if err != nil {
		return err
	}
	isUsable := func(p *Node) bool {
		return p != nil && !slices.Contains(draining, p.Addr) && !slices.Contains(p.Args, "--replica")
	}
	isRunning := func(addr string) bool { return slices.Contains(c.Running(), c.Node(addr)) }
	usable := len(slices.DeleteFunc(c.Running(), func(p *Node) bool { return !isUsable(p) }))
	if !groups[0].Slots.IsEmpty() || isUsable(p) != slices.ContainsFunc(groups, func(g Group) bool { return g.Home == p.Addr }) {
		return errors.New("group 0 has slots, or the node's home group is yet to be added or dropped")
	}
	for _, g := range groups[1:] {
		switch {
		case len(g.Leaving) > 0 || !slices.Equal(g.Members, g.Voters) || len(g.Members) < min(3, usable),
			slices.ContainsFunc(g.Members, func(addr string) bool { return !isUsable(c.Node(addr)) }):
			return fmt.Errorf("the members of %v are changing", g)
		case !isRunning(g.Leader), g.Home == "", isRunning(g.Home) && g.Leader != g.Home:
			return fmt.Errorf("%v is not led by its home", g)
		case slices.Contains(g.Members, p.Addr) != (g.Applied >= 0):
			return fmt.Errorf("the copy of %v is yet to catch up, or to be dropped", g)
		}
	}
	return nil
}
