package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/slots"
)

// This file has the harness for clusters that are spread over several groups.

// spreadCluster is a cluster of processes. Only the goroutine of the test may use it.
type spreadCluster struct {
	t     *testing.T
	args  []string   // the flags of every node
	nodes []*process // the members, also those that do not run
	added int        // how many nodes there have been
}

// avoidElections adds a heartbeat timeout to flags, which a busy machine does not exceed. A spread cluster has many leaders, and an election
// in any group may rightly cost a client an error, or a subscriber a message.
func avoidElections(args ...string) []string {
	timeout := "1500"
	if raceDetector {
		timeout = "3000"
	}
	return append([]string{"--heartbeat-timeout", timeout}, args...)
}

// skipIfShort skips a test with -short.
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("skipped with -short")
	}
}

// startUnspread starts a cluster of n nodes with flags, which has only group 0.
func startUnspread(t *testing.T, n int, args ...string) *spreadCluster {
	t.Helper()
	args = avoidElections(args...)
	return &spreadCluster{t: t, args: args, nodes: startCluster(t, n, args...), added: n}
}

// startSpread starts a cluster of n nodes with flags, and spreads it.
func startSpread(t *testing.T, n int, args ...string) *spreadCluster {
	t.Helper()
	c := startUnspread(t, n, args...)
	c.spread()
	return c
}

// running returns the nodes whose processes run.
func (c *spreadCluster) running() []*process {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(p *process) bool {
		select {
		case <-p.done:
			return true
		default:
			return false
		}
	})
}

// node returns the node with an address for clients, or nil.
func (c *spreadCluster) node(addr string) *process {
	if i := slices.IndexFunc(c.nodes, func(p *process) bool { return p.addr == addr }); i >= 0 {
		return c.nodes[i]
	}
	return nil
}

// admin sends a command to a node until it succeeds. It must do no harm if it is executed twice.
func (c *spreadCluster) admin(words ...string) {
	c.t.Helper()
	eventually(c.t, fmt.Sprint(words), func() error {
		_, err := c.running()[0].ask(words...)
		return err
	})
}

// spread spreads the cluster or balances it again, and waits until it has settled. All nodes must run, and none may be drained.
func (c *spreadCluster) spread() {
	c.t.Helper()
	c.admin("RAFT", "SPREAD")
	c.settle()
	c.awaitEvenMembers()
	c.settle()
}

// awaitEvenMembers waits until each node is in three groups, or in all if there are fewer. The planner exchanges members only after the
// last move, so the cluster seems to have settled for a moment before each exchange.
func (c *spreadCluster) awaitEvenMembers() {
	c.t.Helper()
	for _, p := range c.nodes {
		eventually(c.t, p.name+" to be in its share of the groups", func() error {
			groups := slices.DeleteFunc(c.groups()[1:], func(g groupInfo) bool { return !slices.Contains(g.members, p.addr) })
			if len(groups) != min(3, len(c.nodes)) {
				return fmt.Errorf("it is in %v", groups)
			}
			return nil
		})
	}
}

// gather moves all slots back to group 0, and waits until that is the only group.
func (c *spreadCluster) gather() {
	c.t.Helper()
	c.admin("RAFT", "GATHER")
	c.settle()
}

// add starts a node that joins, with more flags, and waits until it is ready. It does not wait for its groups.
func (c *spreadCluster) add(args ...string) *process {
	c.t.Helper()
	c.added++
	p := newNode(c.t, "node"+strconv.Itoa(c.added), slices.Concat([]string{"--join", c.running()[0].addr}, c.args, args)...).start().ready()
	c.nodes = append(c.nodes, p)
	return p
}

// move moves slots such as "0-99,200" to the home group of a node, and waits until the cluster has settled.
func (c *spreadCluster) move(set string, to *process) {
	c.t.Helper()
	c.admin("RAFT", "MOVE", set, "TO", to.addr)
	c.settle()
	if want, err := slots.Parse(set); err != nil || !want.Minus(c.home(to).slots).IsEmpty() {
		c.t.Fatalf("slots %s have not moved to %s: %v", set, to.name, to.must("RAFT", "MOVES"))
	}
}

// drain waits until a node has left all data groups.
func (c *spreadCluster) drain(p *process) {
	c.t.Helper()
	c.admin("RAFT", "DRAIN", p.addr)
	c.settle()
}

// remove removes a node that is drained or does not run, and waits until the cluster has settled.
func (c *spreadCluster) remove(p *process) {
	c.t.Helper()
	eventually(c.t, p.name+" to be removed", func() error {
		_, err := c.rootLeader().ask("RAFT", "REMOVE", p.addr)
		return err
	})
	c.nodes = slices.DeleteFunc(c.nodes, func(other *process) bool { return other == p })
	c.settle()
}

// rootLeader returns the leader of group 0.
func (c *spreadCluster) rootLeader() (p *process) {
	c.t.Helper()
	eventually(c.t, "a leader of group 0", func() error {
		for _, p = range c.running() {
			if addr, _ := p.status("leader_addr"); addr == p.addr {
				return nil
			}
		}
		return errors.New("no node leads")
	})
	return p
}

// groupInfo is an element of the reply to RAFT GROUPS. Nodes are named by their addresses for clients.
type groupInfo struct {
	number                   int
	slots, incoming          slots.Set
	home, leader             string
	members, voters, leaving []string
	term, applied, keys      int64 // applied and keys are -1 if the node has no copy
}

func (g groupInfo) String() string {
	return fmt.Sprintf("{group %d, slots %q, incoming %q, home %s, leader %s, members %v, voters %v, leaving %v, keys %d}",
		g.number, g.slots.String(), g.incoming.String(), g.home, g.leader, g.members, g.voters, g.leaving, g.keys)
}

// groups returns the groups as a node sees them, beginning with group 0.
func (p *process) groups() (groups []groupInfo, err error) {
	answer, err := p.ask("RAFT", "GROUPS")
	list, _ := answer.([]any)
	for _, one := range list {
		g := groupInfo{number: int(field(one, "group").(int64)), home: field(one, "home").(string), leader: field(one, "leader").(string),
			members: sortedTexts(field(one, "members")), voters: sortedTexts(field(one, "voters")), leaving: sortedTexts(field(one, "leaving")),
			term: field(one, "term").(int64), applied: field(one, "applied").(int64), keys: field(one, "keys").(int64)}
		err = errors.Join(err, g.slots.UnmarshalText([]byte(field(one, "slots").(string))),
			g.incoming.UnmarshalText([]byte(field(one, "incoming").(string))))
		groups = append(groups, g)
	}
	return groups, err
}

func sortedTexts(array any) (texts []string) {
	for _, element := range array.([]any) {
		texts = append(texts, element.(string))
	}
	slices.Sort(texts)
	return texts
}

// groups returns the groups as the first running node sees them.
func (c *spreadCluster) groups() []groupInfo {
	c.t.Helper()
	groups, err := c.running()[0].groups()
	if err != nil {
		c.t.Fatal(err)
	}
	return groups
}

func (c *spreadCluster) find(what string, match func(groupInfo) bool) groupInfo {
	c.t.Helper()
	groups := c.groups()
	i := slices.IndexFunc(groups, match)
	if i < 0 {
		c.t.Fatalf("no group has %s: %v", what, groups)
	}
	return groups[i]
}

// home returns the home group of a node.
func (c *spreadCluster) home(p *process) groupInfo {
	c.t.Helper()
	return c.find("the home "+p.name, func(g groupInfo) bool { return g.home == p.addr })
}

// owner returns the group that has the slot of a key.
func (c *spreadCluster) owner(key string) groupInfo {
	c.t.Helper()
	return c.find("the key "+key, func(g groupInfo) bool { return g.slots.Has(keySlot(key)) })
}

// keyAt returns a key that begins with prefix, and belongs to the home group of a node.
func (c *spreadCluster) keyAt(p *process, prefix string) string {
	c.t.Helper()
	return c.keyIn(c.home(p), prefix)
}

// keyIn returns a key that begins with prefix, and belongs to a group.
func (c *spreadCluster) keyIn(g groupInfo, prefix string) string {
	c.t.Helper()
	for i := 0; !g.slots.IsEmpty(); i++ {
		if key := prefix + strconv.Itoa(i); g.slots.Has(keySlot(key)) {
			return key
		}
	}
	c.t.Fatalf("group %d has no slots", g.number)
	return ""
}

func keySlot(key string) int { return int(command.Slot([]byte(key))) }

// settleTimeout is how long settle waits.
const settleTimeout = 2 * testTimeout

// settle waits until the controllers have nothing left to do, and all running nodes have the same map:
//
//   - No slots are to move. In a spread cluster, group 0 has none.
//   - Each running node has a home group and leads it, or is drained and in no data group. This does not hold for read-only replicas.
//   - Each data group has a running leader. Its voters are its members, three if possible, and those that run have caught up.
func (c *spreadCluster) settle() {
	c.t.Helper()
	for deadline := time.Now().Add(settleTimeout); ; time.Sleep(25 * time.Millisecond) {
		err := c.unsettled()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			groups, _ := c.running()[0].groups()
			moves, _ := c.running()[0].ask("RAFT", "MOVES")
			c.t.Fatalf("the cluster does not settle: %v\n%v\n%v", err, groups, moves)
		}
	}
}

// unsettled returns what settle waits for, or nil.
func (c *spreadCluster) unsettled() error {
	var epoch any
	running := c.running()
	for _, p := range append(running, running[0]) { // the first one again, so that the map has not changed meanwhile
		moves, err := p.ask("RAFT", "MOVES")
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		if epoch == nil {
			epoch = field(moves, "epoch")
		}
		if field(moves, "epoch") != epoch || field(moves, "mode") == "gathering" || field(moves, "balancing") != int64(0) ||
			len(field(moves, "moves").([]any)) > 0 {
			return fmt.Errorf("%s: epoch %v is not final: %v", p.name, epoch, moves)
		}
		if field(moves, "mode") == "single" {
			continue
		}
		if err := c.unsettledAt(p, sortedTexts(field(moves, "draining"))); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	return nil
}

// unsettledAt is unsettled for one node of a spread cluster.
func (c *spreadCluster) unsettledAt(p *process, draining []string) error {
	groups, err := p.groups()
	if err != nil {
		return err
	}
	isUsable := func(p *process) bool {
		return p != nil && !slices.Contains(draining, p.addr) && !slices.Contains(p.args, "--replica")
	}
	runs := func(addr string) bool { return slices.Contains(c.running(), c.node(addr)) }
	usable := len(slices.DeleteFunc(c.running(), func(p *process) bool { return !isUsable(p) }))
	if !groups[0].slots.IsEmpty() || isUsable(p) != slices.ContainsFunc(groups, func(g groupInfo) bool { return g.home == p.addr }) {
		return errors.New("group 0 has slots, or the node's home group is yet to be added or dropped")
	}
	for _, g := range groups[1:] {
		switch {
		case len(g.leaving) > 0 || !slices.Equal(g.members, g.voters) || len(g.members) < min(3, usable),
			slices.ContainsFunc(g.members, func(addr string) bool { return !isUsable(c.node(addr)) }):
			return fmt.Errorf("the members of %v are changing", g)
		case !runs(g.leader) || g.home == "" || runs(g.home) && g.leader != g.home:
			return fmt.Errorf("%v is not led by its home", g)
		case slices.Contains(g.members, p.addr) != (g.applied >= 0):
			return fmt.Errorf("the copy of %v is yet to catch up, or to be dropped", g)
		}
	}
	return nil
}

// fill writes n keys, which verify checks.
func (c *spreadCluster) fill(n int) {
	c.t.Helper()
	c.eachKey(c.running()[0], n, func(key, value string) ([]string, any) { return []string{"SET", key, value}, "OK" })
}

// verify checks through a node that the cluster has the n keys of fill. The node must not be in cluster mode.
func (c *spreadCluster) verify(p *process, n int) {
	c.t.Helper()
	c.eachKey(p, n, func(key, value string) ([]string, any) { return []string{"GET", key}, value })
}

// eachKey sends a command for each of n keys, and checks the replies. It repeats commands that fail because a group has no leader.
func (c *spreadCluster) eachKey(p *process, n int, request func(key, value string) (words []string, want any)) {
	c.t.Helper()
	const clients = 8
	runConcurrently(c.t, clients, func(first int) error {
		conn, err := p.connect()
		if err != nil {
			return err
		}
		defer conn.close()
		if _, err := conn.do("RAFT", "CONSISTENCY", "linearizable"); err != nil {
			return err
		}
		for i, began := first, time.Now(); i < n; {
			words, want := request(pipedKey(i), pipedValue(i))
			_ = conn.conn.SetDeadline(time.Now().Add(testTimeout))
			switch got, err := conn.do(words...); {
			case err == nil && got == want:
				i, began = i+clients, time.Now()
			case err == nil || time.Since(began) > testTimeout:
				return fmt.Errorf("%s: %q: got %v and error %v, want %v", p.name, words, got, err, want)
			}
		}
		return nil
	})
}
