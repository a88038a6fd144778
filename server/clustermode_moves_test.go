package server

import (
	"context"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/slots"
)

// lateMap is a node that leads group 1. The node n2 leads the other groups.
type lateMap struct {
	*threeGroups
	catchUp func() error // called for each linearizable read of group 0
}

func (c *lateMap) Leads(group int) bool { return group == 1 }

func (c *lateMap) Status(group int) Status {
	st := c.threeGroups.Status(group)
	if group != 1 {
		st.LeaderID = "n2"
	}
	return st
}

func (c *lateMap) WaitLinearizable(ctx context.Context, group int, strict bool) error {
	if group == 0 {
		return c.catchUp()
	}
	return c.threeGroups.WaitLinearizable(ctx, group, strict)
}

func startWithLateMap(t testing.TB) *lateMap {
	c, spread := startBeforeSpread(t, "cluster-enabled", "yes")
	spread()
	c.setMembers(Member{ID: "n1", Voter: true}, Member{ID: "n2", Voter: true})
	c.apply(0, fsm.SetNode("n2", "127.0.0.1:7001"))
	return &lateMap{threeGroups: c}
}

// TestNoRedirectionByOldMap: the old master of a slot learns of its move first, and sends a client to the new one. That must not send the
// client back, or it runs out of redirections.
func TestNoRedirectionByOldMap(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startWithLateMap(t)
		c.catchUp = sync.OnceValue(func() error {
			c.move(slots.Range(12182, 12182), 2, 1)
			return nil
		})
		setCluster(c.srv, c)
		c.client.send("set foo 1", "incr foo")
		c.client.expectReplies("+OK", ":2")
		c.client.expect("set a 1", "-MOVED 15495 127.0.0.1:7001")
	})
}

// TestRedirectionWithoutRoot: a node that cannot update its map redirects by the one that it has.
func TestRedirectionWithoutRoot(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startWithLateMap(t)
		c.catchUp = func() error { return &clusterError{} }
		setCluster(c.srv, c)
		c.client.expect("set foo 1", movedFoo)
	})
}
