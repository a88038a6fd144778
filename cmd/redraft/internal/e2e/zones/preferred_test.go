package zones

import (
	"fmt"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// probation is how long a preferred node must keep up with the leader before its first request for the leadership.
const probation = 10 * time.Second

// ledGroups returns how many of the groups a node leads, and how many groups there are.
func ledGroups(c *harness.SpreadCluster, p *harness.Node) (led, all int) {
	groups := c.Groups()
	for _, g := range groups {
		if g.Leader == p.Addr {
			led++
		}
	}
	return led, len(groups)
}

func awaitLeadsAll(c *harness.SpreadCluster, p *harness.Node) {
	c.T.Helper()
	redistest.Eventually(c.T, p.Name+" to lead all groups", func() error {
		if led, all := ledGroups(c, p); led != all {
			return fmt.Errorf("the groups are %v", c.Groups())
		}
		return nil
	})
}

// expectNoElection checks that no group gets a new term for some time.
func expectNoElection(c *harness.SpreadCluster, d time.Duration) {
	c.T.Helper()
	before := c.Running()[0].Must("RAFT", "GROUPS")
	time.Sleep(d)
	if after := c.Running()[0].Must("RAFT", "GROUPS"); terms(before) != terms(after) {
		c.T.Fatalf("the terms were %s, and are now %s", terms(before), terms(after))
	}
}

func terms(groups any) (text string) {
	for _, g := range groups.([]any) {
		text += fmt.Sprint(client.Field(g, "term"), " ")
	}
	return text
}

func TestPreferredLeaderOfOneGroup(t *testing.T) {
	harness.AlwaysSimulated(t, testPreferredLeaderOfOneGroup)
}

func testPreferredLeaderOfOneGroup(t *harness.T) {
	c := start(t, "abc")
	first, preferred := c.Nodes[0], c.Nodes[2]
	first.Must("CONFIG", "SET", "preferred-leaders", "nowhere")
	awaitStatus(t, first, "Preferred leaders: nowhere", "names no node that can lead")
	first.Must("CONFIG", "SET", "preferred-leaders", "c")
	awaitLeadsAll(c, preferred)

	preferred.Kill()
	harness.Leader(t, c.Running())
	for range 2 { // a node that keeps crashing does not get the leadership
		preferred.Start().Ready()
		expectNoElection(c, probation*3/4)
		preferred.Kill()
	}
	preferred.Start().Ready()
	awaitLeadsAll(c, preferred)

	first.Must("CONFIG", "SET", "preferred-leaders", "c "+first.Addr) // two preferred nodes do not compete
	expectNoElection(c, 2*probation)
}

func TestPreferredLeaderOfShards(t *testing.T) {
	harness.AlwaysSimulated(t, testPreferredLeaderOfShards)
}

func testPreferredLeaderOfShards(t *harness.T) {
	onlyNightly(t)
	c := start(t, "abc", "--preferred-leaders", "c")
	preferred := c.Nodes[2]
	t.ExpectRun(0, "spread -p "+c.Nodes[0].Port())
	awaitLeadsAll(c, preferred)

	preferred.Stop()
	c.Settle()
	preferred.Start().Ready()
	awaitLeadsAll(c, preferred)
	expectNoElection(c, probation)

	preferred.Must("CONFIG", "SET", "preferred-leaders", "")
	c.Settle() // each home node leads again
}

// TestPreferredLeaderInClusterMode: only an operator makes a node a master.
func TestPreferredLeaderInClusterMode(t *testing.T) {
	harness.AlwaysSimulated(t, testPreferredLeaderInClusterMode)
}

func testPreferredLeaderInClusterMode(t *harness.T) {
	harness.SkipIfShort(t)
	c := start(t, "abc", "--cluster-enabled", "yes", "--preferred-leaders", "c")
	first, preferred := c.Nodes[0], c.Nodes[2]
	expectNoElection(c, probation*3/2)
	t.ExpectRun(0, "spread -p "+first.Port())
	awaitLeadsAll(c, preferred)

	preferred.Stop()
	preferred.Start().Ready()
	time.Sleep(2 * probation)
	for _, g := range c.Groups()[1:] {
		if g.Leader == preferred.Addr {
			t.Fatalf("%s has become a master by itself: %v", preferred.Name, g)
		}
	}
	t.ExpectRun(0, "spread -p "+first.Port())
	awaitLeadsAll(c, preferred)

	first.Must("CLUSTER", "FAILOVER")
	if g := c.Home(first); g.Leader != first.Addr {
		t.Errorf("CLUSTER FAILOVER has not overridden the preference: %v", g)
	}
}
