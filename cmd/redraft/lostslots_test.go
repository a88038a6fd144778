package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/fsm/slots"
)

// TestLostSlots: every node reports exactly the slots of the groups without a majority, whether it is a member of them or not. That also
// holds when group 0 has lost its majority, so that the cluster map learns nothing. A voter that returns empty restores no majority.
func TestLostSlots(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := &spreadCluster{t: t, args: avoidElections("--cluster-enabled", "yes", "--request-timeout", "2000")}
	for i := range 5 {
		p := monitoredNode(t, fmt.Sprint("node", i+1), c.args...)
		if i > 0 {
			p.args = append(p.args, "--join", c.nodes[0].addr)
		}
		c.nodes = append(c.nodes, p.start())
	}
	for _, p := range c.nodes {
		p.ready()
	}
	awaitVoters(t, c.nodes[0], 5)
	c.spread()
	groups := c.groups()[1:]
	first, second, third := c.node(groups[0].voters[0]), c.node(groups[0].voters[1]), c.node(groups[0].voters[2])
	id, _ := second.status("node_id")

	first.kill()
	second.kill()
	l := c.awaitLoss(groups)
	c.expectLossAfterRestart(third, l)

	second.args = append(second.args, "--node-id", id, "--join", third.addr)
	second.removeDir().start()
	c.expectNoRemoval(first)

	second.kill()
	third.kill()
	c.awaitLoss(groups)
}

// expectLossAfterRestart checks that a node that restarts learns of a loss from the others, and does not wait for its request-timeout.
func (c *spreadCluster) expectLossAfterRestart(p *process, l loss) {
	c.t.Helper()
	p.kill()
	args := p.args
	p.args = append(slices.Clone(args), "--request-timeout", "600000")
	p.start()
	eventually(c.t, "the restarted node to report the loss", func() error { return l.checkInfo(p) })
	p.args = args
	p.must("CONFIG", "SET", "request-timeout", "2000")
}

// expectNoRemoval checks that RAFT REMOVE of a dead node is refused, while another voter of one of its data groups is empty. That voter
// answers in group 0, but cannot get the data group's log without a leader.
func (c *spreadCluster) expectNoRemoval(dead *process) {
	c.t.Helper()
	eventually(c.t, "the refusal to remove "+dead.name, func() error {
		_, err := c.rootLeader().ask("RAFT", "REMOVE", dead.addr)
		if err == nil {
			c.t.Fatal("RAFT REMOVE has counted an emptied voter of a data group as up")
		}
		if strings.Contains(err.Error(), "has no leader that answers") {
			return nil
		}
		return err // the emptied node is not back in group 0 yet
	})
}

// A loss is what the nodes that do not run mean for a spread cluster.
type loss struct {
	running []string // the addresses of the other nodes
	slots   slots.Set
	keys    []string // one of each lost group
}

// awaitLoss waits until all running nodes report the loss. groups are the data groups before it.
func (c *spreadCluster) awaitLoss(groups []groupInfo) (l loss) {
	c.t.Helper()
	nodes := c.running()
	for _, p := range nodes {
		l.running = append(l.running, p.addr)
	}
	for _, g := range groups {
		if len(slices.DeleteFunc(slices.Clone(g.voters), l.isDead)) < 2 {
			l.slots = l.slots.Union(g.slots)
			l.keys = append(l.keys, c.keyIn(g, "key"))
		}
	}
	for _, checks := range [][]func(*process) error{{l.checkInfo}, {l.checkMetric, l.checkGroups, l.checkNodes, l.checkShards, l.checkRead}} {
		eventually(c.t, "the nodes to report the lost slots "+l.slots.String(), func() error {
			var requests sync.WaitGroup // side by side, because some commands wait for a leader first
			errs := make([]error, len(nodes)*len(checks))
			for i := range errs {
				requests.Go(func() {
					p := nodes[i/len(checks)]
					if err := checks[i%len(checks)](p); err != nil {
						errs[i] = fmt.Errorf("%s: %w", p.name, err)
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

func (l loss) checkInfo(p *process) error {
	want := fmt.Sprintf("cluster_state:fail\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:%d\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:%d\r\n",
		slots.Count-l.slots.Len(), l.slots.Len())
	info, err := p.ask("CLUSTER", "INFO")
	if text, _ := info.(string); err == nil && !strings.HasPrefix(text, want) {
		err = fmt.Errorf("CLUSTER INFO is %q", text)
	}
	return err
}

func (l loss) checkMetric(p *process) error {
	_, body, err := p.getPath("/metrics")
	if want := fmt.Sprintf("\nredraft_lost_slots %d\n", l.slots.Len()); err == nil && !strings.Contains(body, want) {
		err = fmt.Errorf("the metrics lack %q", want)
	}
	return err
}

// checkRead checks that a client gets CLUSTERDOWN for a lost slot, whether or not a member of its group still runs.
func (l loss) checkRead(p *process) error {
	for _, key := range l.keys {
		if _, err := p.ask("GET", key); !strings.Contains(fmt.Sprint(err), "CLUSTERDOWN") {
			return errors.Join(fmt.Errorf("a read of the lost slot %d does not get CLUSTERDOWN", keySlot(key)), err)
		}
	}
	return nil
}

// checkGroups checks that RAFT GROUPS names no leader for a lost group, and a running one for each other data group.
func (l loss) checkGroups(p *process) error {
	groups, err := p.groups()
	if err != nil {
		return err
	}
	for _, g := range groups[1:] {
		if lost := g.slots.Minus(l.slots).IsEmpty(); lost && g.leader != "" || !lost && l.isDead(g.leader) {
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

func (l loss) checkNodes(p *process) error {
	answer, err := p.ask("CLUSTER", "NODES")
	if err != nil {
		return err
	}
	var masters []listedMaster
	for line := range strings.Lines(asText(answer)) {
		if fields := strings.Fields(line); len(fields) > 8 {
			addr, _, _ := strings.Cut(fields[1], "@")
			masters = append(masters, listedMaster{addr, fields[8:], slices.Contains(strings.Split(fields[2], ","), "fail")})
		}
	}
	return l.checkMasters("CLUSTER NODES", masters)
}

func (l loss) checkShards(p *process) error {
	answer, err := p.ask("CLUSTER", "SHARDS")
	if err != nil {
		return err
	}
	var masters []listedMaster
	for _, shard := range answer.([]any) {
		node := field(shard, "nodes").([]any)[0]
		m := listedMaster{addr: fmt.Sprint(field(node, "ip"), ":", field(node, "port")), failed: field(node, "health") == "fail"}
		for ends := range slices.Chunk(field(shard, "slots").([]any), 2) {
			m.ranges = append(m.ranges, fmt.Sprint(ends[0], "-", ends[1]))
		}
		masters = append(masters, m)
	}
	return l.checkMasters("CLUSTER SHARDS", masters)
}
