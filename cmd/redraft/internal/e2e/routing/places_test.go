package routing

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// These are the timeouts of the simulated nodes. After electionTime, every node has noticed that a leader is gone.
const (
	heartbeatTimeout = 500 * time.Millisecond
	requestTimeout   = 3 * time.Second
	electionTime     = 4 * heartbeatTimeout
)

// role is the role of the client's node in the group of the client's keys.
type role string

const (
	leader    role = "leader"     // the leader of the only group
	follower  role = "follower"   // a follower in the only group
	home      role = "home"       // the leader of a data group
	localCopy role = "local copy" // a follower in a data group
	relay     role = "relay"      // not a member of the data group
)

func (r role) leads() bool { return r == leader || r == home }

// cluster is a cluster that several cases use, one after the other.
type cluster struct {
	*harness.SpreadCluster
	names int // how many names newName has returned
}

func nodeFlags() []string {
	return []string{"--heartbeat-timeout", fmt.Sprint(heartbeatTimeout.Milliseconds()),
		"--request-timeout", fmt.Sprint(requestTimeout.Milliseconds())}
}

// startCluster starts n nodes with one group. A relay needs four.
func startCluster(t *harness.T, n int) *cluster {
	return &cluster{SpreadCluster: t.StartUnspread(n, nodeFlags()...)}
}

// newName returns a name that no other case has used.
func (c *cluster) newName() string {
	c.names++
	return "n" + strconv.Itoa(c.names) + ":"
}

// check is a case that runs at a place. It leaves the cluster healthy.
type check struct {
	name string
	run  func(place)
}

// everywhere runs checks in each role. It shards the cluster, except with -short.
func (c *cluster) everywhere(checks ...check) {
	c.runAs([]role{leader, follower}, checks...)
	if !testing.Short() {
		c.Spread()
		c.runAs([]role{home, localCopy, relay}, checks...)
	}
}

func (c *cluster) runAs(roles []role, checks ...check) {
	for _, one := range checks {
		for _, r := range roles {
			c.T.Run(one.name+" at "+string(r), func(t *harness.T) { one.run(c.place(t, r)) })
		}
	}
}

// place is a node, and a group whose keys the node's clients use.
type place struct {
	*cluster
	t     *harness.T
	role  role
	node  *harness.Node
	root  *harness.Node // the leader of group 0; it is node only in the role leader
	group harness.Group
	tag   string // a hash tag of the group, in braces
}

// place waits until the cluster has settled, and returns a place with a role.
func (c *cluster) place(t *harness.T, r role) place {
	c.Settle()
	i := harness.Leader(t, c.Nodes)
	p := place{cluster: c, t: t, role: r, node: c.Nodes[i], root: c.Nodes[i]}
	if r != leader {
		p.node = c.Nodes[(i+1)%len(c.Nodes)]
	}
	p.group = c.Find("a "+string(r)+" at "+p.node.Name, func(g harness.Group) bool {
		return !g.Slots.IsEmpty() && (g.Leader == p.node.Addr) == r.leads() && slices.Contains(g.Members, p.node.Addr) != (r == relay)
	})
	p.tag = "{" + c.KeyIn(p.group, c.newName()) + "}"
	p.node.MustEventually("DEL", p.tag) // the node has a connection to the leader
	return p
}

// dial connects to the place's node. In commands and replies, @ stands for the place's tag.
func (p place) dial() harness.Pipeline { return harness.NewPipeline(p.t, p.node, p.tag) }

// groupAt returns a group as the node with an address sees it.
func (p place) groupAt(addr string, number int) harness.Group {
	groups, err := p.Node(addr).Groups()
	i := slices.IndexFunc(groups, func(g harness.Group) bool { return g.Number == number })
	if i < 0 {
		p.t.Fatalf("%s does not list group %d: %v", addr, number, err)
	}
	return groups[i]
}

// stallMajority leaves only one member of the group in contact: the place's node, if that is a member. It waits until all nodes know that
// the group has no leader.
func (p place) stallMajority() (resume func()) {
	others := slices.DeleteFunc(slices.Clone(p.group.Members), func(addr string) bool { return addr == p.node.Addr })
	var stalled []func()
	for _, addr := range others[:len(p.group.Members)-1] {
		stalled = append(stalled, p.Node(addr).Stall())
	}
	time.Sleep(2 * electionTime) // first the leader steps down, and then its followers miss it
	return func() {
		for _, resume := range stalled {
			resume()
		}
	}
}
