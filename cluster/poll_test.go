package cluster

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/reconfig"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// startEmptied starts a follower again with an empty directory. It answers and has its vote, but gets no data until c.net.damage("").
func (c *testCluster) startEmptied(n *testNode) {
	c.t.Helper()
	leader := c.leader()
	leader.put("a=withheld")
	n.empty()
	c.net.damage("withheld")
	c.replaceNode(n, <-c.reopen(n, func(o *Options) {
		o.Join = func(context.Context, AskFunc) (string, error) { return leader.Addr(), nil }
	}))
}

// TestEmptiedVoterDoesNotCount: of three voters, one has lost its data and has not got them back. Another one must be neither removed nor
// demoted until it has.
func TestEmptiedVoterDoesNotCount(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader, f := c.leader(), c.followers()
		c.startEmptied(f[0])
		for what, change := range map[string]func(context.Context, int, string) error{"remove": leader.RemoveMember, "demote": leader.Demote} {
			if err := change(testContext(t), 0, f[1].ID()); !errors.Is(err, reconfig.ErrNoMajorityLeft) {
				t.Fatalf("%s of a voter that the majority needs: %v", what, err)
			}
		}
		c.net.damage("")
		redistest.Eventually(t, "the removal", func() bool { return leader.RemoveMember(testContext(t), 0, f[1].ID()) == nil })
	})
}

// awaitVerdict waits until CheckWithout at a node returns an error that contains want, or none if want is empty.
func awaitVerdict(t testing.TB, at *testNode, number int, ids []string, without *testNode, want string) {
	t.Helper()
	var err error
	if !becomes(func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), heartbeatDefault)
		defer cancel()
		if err = at.CheckWithout(ctx, number, ids, without.ID()); err == nil && want != "" {
			t.Fatalf("the group is said to do without %s, want %q", without.options.ClientAddr, want)
		}
		return err == nil || want != "" && strings.Contains(err.Error(), want)
	}) {
		t.Fatalf("got %v, want %q", err, want)
	}
}

// TestCheckWithout asks about a data group at a node that is not a member of it.
func TestCheckWithout(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var stopping atomic.Bool
		c := newTestCluster(t, 3, avoidElections)
		outsider, a, b := c.nodes[0], c.nodes[1], c.nodes[2]
		last := c.add(func(o *Options) { o.Stopping = stopping.Load })
		g := newTestGroup(t, 1, a, b, last)
		awaitVerdict(t, outsider, 1, g.ids, a, "")
		awaitVerdict(t, outsider, 2, g.ids, a, "group 2 has no leader")

		stopping.Store(true)
		awaitVerdict(t, outsider, 1, g.ids, a, "client-3:6379 is shutting down")
		stopping.Store(false)

		g.put(c, "a=withheld")
		check(t, last.DropGroup(1))
		awaitVerdict(t, outsider, 1, g.ids, b, "client-3:6379 has not loaded its data")
		c.net.damage("withheld")
		g.mustOpen(last, false)
		awaitVerdict(t, outsider, 1, g.ids, b, "client-3:6379 has not caught up")
		awaitVerdict(t, outsider, 1, g.ids, last, "")
		c.net.damage("")
		awaitVerdict(t, outsider, 1, g.ids, b, "")

		last.kill()
		awaitVerdict(t, outsider, 1, g.ids, b, "client-3:6379 does not answer")
		awaitVerdict(t, outsider, 1, g.ids, outsider, "")
	})
}
