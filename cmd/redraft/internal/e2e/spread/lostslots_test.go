package spread

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/resp/client"
)

// TestLostSlots: every node reports exactly the slots of the groups without a majority, whether it is a member of them or not. That also
// holds when group 0 has lost its majority, so that the cluster map learns nothing. A voter that returns empty does not restore a majority.
func TestLostSlots(t *testing.T) { harness.Simulated(t, testLostSlots) }

func testLostSlots(t *harness.T) {
	harness.SkipIfShort(t)
	c := &harness.SpreadCluster{T: t, Args: harness.AvoidElections("--cluster-enabled", "yes", "--request-timeout", "2000")}
	for i := range 5 {
		p := t.MonitoredNode(fmt.Sprint("node", i+1), c.Args...)
		if i > 0 {
			p.Args = append(p.Args, "--join", c.Nodes[0].Addr)
		}
		c.Nodes = append(c.Nodes, p.Start())
	}
	for _, p := range c.Nodes {
		p.Ready()
	}
	harness.AwaitVoters(t, c.Nodes[0], 5)
	c.Spread()
	groups := c.Groups()[1:]
	first := c.Node(groups[0].Voters[0])
	second := c.Node(groups[0].Voters[1])
	third := c.Node(groups[0].Voters[2])
	id, _ := second.Status("node_id")

	first.Kill()
	second.Kill()
	l := awaitLoss(c, groups)
	expectLossAfterRestart(c, third, l)

	second.Args = append(second.Args, "--node-id", id, "--join", third.Addr)
	second.RemoveDir().Start()
	expectNoRemoval(c, first)

	second.Kill()
	third.Kill()
	awaitLoss(c, groups)
}

// expectLossAfterRestart checks that a node that restarts learns of a loss from the others, and does not wait for its request-timeout.
func expectLossAfterRestart(c *harness.SpreadCluster, p *harness.Node, l loss) {
	c.T.Helper()
	p.Kill()
	args := p.Args
	p.Args = append(slices.Clone(args), "--request-timeout", "600000")
	p.Start()
	redistest.Eventually(c.T, "the restarted node to report the loss", func() error { return l.checkInfo(p) })
	p.Args = args
	p.Must("CONFIG", "SET", "request-timeout", "2000")
}

// expectNoRemoval checks that RAFT REMOVE of a dead node is refused, while another voter of one of its data groups is empty. That voter
// answers in group 0, but cannot get the data group's log without a leader.
func expectNoRemoval(c *harness.SpreadCluster, dead *harness.Node) {
	c.T.Helper()
	redistest.Eventually(c.T, "the refusal to remove "+dead.Name, func() error {
		_, err := c.RootLeader().Ask("RAFT", "REMOVE", dead.Addr)
		if err == nil {
			c.T.Fatal("RAFT REMOVE has counted an emptied voter of a data group as up")
		}
		if strings.Contains(err.Error(), "has no leader that answers") {
			return nil
		}
		return err // the emptied node is not back in group 0 yet
	})
}

// A loss describes the consequences for a sharded cluster of the nodes that are not running.
type loss struct {
	running []string // the addresses of the other nodes
	slots   slots.Set
	keys    []string // one key from each lost group
}

// awaitLoss waits until all running nodes report the loss. groups are the data groups before it.
func awaitLoss(c *harness.SpreadCluster, groups []harness.Group) (l loss) {
	c.T.Helper()
	nodes := c.Running()
	for _, p := range nodes {
		l.running = append(l.running, p.Addr)
	}
	for _, g := range groups {
		if len(slices.DeleteFunc(slices.Clone(g.Voters), l.isDead)) < 2 {
			l.slots = l.slots.Union(g.Slots)
			l.keys = append(l.keys, c.KeyIn(g, "key"))
		}
	}
	for _, checks := range [][]func(*harness.Node) error{{l.checkInfo},
		{l.checkMetric, l.checkGroups, l.checkNodes, l.checkShards, l.checkRead}} {
		redistest.Eventually(c.T, "the nodes to report the lost slots "+l.slots.String(), func() error {
			var requests sync.WaitGroup // side by side, because some commands wait for a leader first
			errs := make([]error, len(nodes)*len(checks))
			for i := range errs {
				requests.Go(func() {
					p := nodes[i/len(checks)]
					if err := checks[i%len(checks)](p); err != nil {
						errs[i] = fmt.Errorf("%s: %w", p.Name, err)
					}
				})
			}
			requests.Wait()
			return errors.Join(errs...)
		})
	}
	return l
}

func (l loss) isDead(addr string) bool { return !slices.Contains(l.running, addr) }

func (l loss) checkInfo(p *harness.Node) error {
	want := fmt.Sprintf("cluster_state:fail\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:%d\r\n"+
		"cluster_slots_pfail:0\r\ncluster_slots_fail:%d\r\n",
		slots.Count-l.slots.Len(), l.slots.Len())
	info, err := p.Ask("CLUSTER", "INFO")
	if text, _ := info.(string); err == nil && !strings.HasPrefix(text, want) {
		err = fmt.Errorf("CLUSTER INFO is %q", text)
	}
	return err
}

func (l loss) checkMetric(p *harness.Node) error {
	_, body, err := p.GetPath("/metrics")
	if want := fmt.Sprintf("\nredraft_lost_slots %d\n", l.slots.Len()); err == nil && !strings.Contains(body, want) {
		err = fmt.Errorf("the metrics lack %q", want)
	}
	return err
}

// checkRead checks that a client gets CLUSTERDOWN for a lost slot, whether or not a member of its group still runs.
func (l loss) checkRead(p *harness.Node) error {
	for _, key := range l.keys {
		if _, err := p.Ask("GET", key); !strings.Contains(fmt.Sprint(err), "CLUSTERDOWN") {
			return errors.Join(fmt.Errorf("a read of the lost slot %d does not get CLUSTERDOWN", harness.KeySlot(key)), err)
		}
	}
	return nil
}

// checkGroups checks that RAFT GROUPS names no leader for a lost group, and a running one for each other data group.
func (l loss) checkGroups(p *harness.Node) error {
	groups, err := p.Groups()
	if err != nil {
		return err
	}
	for _, g := range groups[1:] {
		if lost := g.Slots.Minus(l.slots).IsEmpty(); lost && g.Leader != "" || !lost && l.isDead(g.Leader) {
			return fmt.Errorf("RAFT GROUPS has %v", g)
		}
	}
	return nil
}

// A listedMaster is a master in CLUSTER NODES or CLUSTER SHARDS.
type listedMaster struct {
	addr   string
	ranges []string
	failed bool
}

// checkMasters checks that the masters have all slots. A master has failed if it has lost slots, and is dead or has no others.
func (l loss) checkMasters(command string, masters []listedMaster) error {
	var all slots.Set
	for _, m := range masters {
		own, err := slots.Parse(strings.Join(m.ranges, ","))
		lost := own.Intersect(l.slots)
		if want := !lost.IsEmpty() && (l.isDead(m.addr) || lost == own); err != nil || m.failed != want {
			return fmt.Errorf("%s has the master %+v", command, m)
		}
		all = all.Union(own)
	}
	if all != slots.All() {
		return fmt.Errorf("%s has only the masters %+v", command, masters)
	}
	return nil
}

func (l loss) checkNodes(p *harness.Node) error {
	answer, err := p.Ask("CLUSTER", "NODES")
	if err != nil {
		return err
	}
	var masters []listedMaster
	for line := range strings.Lines(harness.AsText(answer)) {
		if fields := strings.Fields(line); len(fields) > 8 {
			addr, _, _ := strings.Cut(fields[1], "@")
			masters = append(masters, listedMaster{addr, fields[8:], slices.Contains(strings.Split(fields[2], ","), "fail")})
		}
	}
	return l.checkMasters("CLUSTER NODES", masters)
}

func (l loss) checkShards(p *harness.Node) error {
	answer, err := p.Ask("CLUSTER", "SHARDS")
	if err != nil {
		return err
	}
	var masters []listedMaster
	for _, shard := range answer.([]any) {
		node := client.Field(shard, "nodes").([]any)[0]
		m := listedMaster{addr: fmt.Sprint(client.Field(node, "ip"), ":", client.Field(node, "port")),
			failed: client.Field(node, "health") == "fail"}
		for ends := range slices.Chunk(client.Field(shard, "slots").([]any), 2) {
			m.ranges = append(m.ranges, fmt.Sprint(ends[0], "-", ends[1]))
		}
		masters = append(masters, m)
	}
	return l.checkMasters("CLUSTER SHARDS", masters)
}
