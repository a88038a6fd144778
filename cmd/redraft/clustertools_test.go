package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// clusterTool runs redis-cli --cluster once, and fails the test unless it succeeds without a warning or an error.
func clusterTool(t *testing.T, args ...string) string {
	t.Helper()
	began := time.Now()
	stdout, stderr, status := execute(t, nil, "redis-cli", strings.Fields("--cluster "+strings.Join(args, " ")+" --cluster-yes")...)
	all := stdout + stderr
	if status != 0 || strings.Contains(all, "[ERR]") || strings.Contains(all, "WARNING: ") {
		t.Fatalf("redis-cli --cluster %s: status %d:\n%s", args, status, all)
	}
	t.Logf("redis-cli --cluster %s: status %d after %v", strings.Join(args, " "), status, time.Since(began).Round(time.Millisecond))
	return stdout
}

func (p *process) clusterName() string { return p.must("CLUSTER", "MYID").(string) }

// layout describes the CLUSTER NODES of a node: for each of nodes its slots, or the name of its master. It checks that no node is listed
// twice, and that the masters have different epochs.
func (p *process) layout(nodes []*process) string {
	p.t.Helper()
	lines, names, epochs := map[string][]string{}, map[string]string{}, map[string]bool{}
	for line := range strings.Lines(p.must("CLUSTER", "NODES").(string)) {
		f := strings.Fields(line)
		addr, _, _ := strings.Cut(f[1], "@")
		if lines[addr] != nil || f[3] == "-" && epochs[f[6]] {
			p.t.Fatalf("%s repeats a node or an epoch: %s", p.name, line)
		}
		lines[addr], epochs[f[6]] = f, true
		names[f[0]] = strconv.Itoa(slices.IndexFunc(nodes, func(n *process) bool { return n.addr == addr }))
	}
	var texts []string
	for _, n := range nodes {
		switch f := lines[n.addr]; {
		case f == nil:
			texts = append(texts, "gone")
		case f[3] == "-":
			texts = append(texts, fmt.Sprint(f[8:]))
		default:
			texts = append(texts, "of "+names[f[3]])
		}
	}
	return strings.Join(texts, ", ")
}

// awaitLayout waits until all nodes that are not gone describe the same layout, and call themselves what it says.
func awaitLayout(t *testing.T, nodes []*process, want string) {
	t.Helper()
	for i, own := range strings.Split(want, ", ") {
		if own == "gone" {
			continue
		}
		p, role := nodes[i], map[bool]string{true: "master", false: "slave"}[own[0] == '[']
		eventually(t, "the layout at "+p.name, func() error {
			got, said := p.layout(nodes), p.must("ROLE").([]any)[0]
			if got != want || said != role {
				return fmt.Errorf("%s as %s, want %s", got, said, want)
			}
			return nil
		})
	}
}

// createdLayout is the layout after createWithReplicas.
const createdLayout = "[0-5460], [5461-10922], [10923-16383], of 0, of 1, of 2"

// TestClusterTools takes a cluster of six processes through its life with redis-cli --cluster. The hash tag k596 has slot 0.
func TestClusterTools(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	requirePrograms(t, "redis-cli", "redis-server")
	nodes := createWithReplicas(t, startAlone(t, 6))
	seed := nodes[0].addr
	clusterTool(t, "check", nodes[5].addr)

	source := startRedis(t)
	const keys = 30
	for i := range keys {
		source.must("SET", fmt.Sprint([]string{"{k596}", "", ""}[i%3], i), "v")
	}
	clusterTool(t, "import", seed, "--cluster-from", source.addr)
	nodes[0].must("FUNCTION", "LOAD",
		"#!lua name=l\nredis.register_function{function_name='f', callback=function() return 7 end, flags={'no-writes'}}")

	addAnew(t, nodes[3], seed)
	awaitLayout(t, nodes, "[0-5460], [5461-10922], [10923-16383], [], of 1, of 2")
	addAnew(t, nodes[4], seed, "--cluster-slave --cluster-master-id", nodes[1].clusterName())
	awaitLayout(t, nodes, "[0-5460], [5461-10922], [10923-16383], [], of 1, of 2")
	testReshardAndRebalance(t, nodes)

	nodes[4].must("CLUSTER", "FAILOVER")
	awaitLayout(t, nodes, "[0-5460], of 4, [10923-16383], [], [5461-10922], of 2")
	testSlotCommands(t, nodes)
	awaitLayout(t, nodes, "[100-5460], of 4, [0-99 10923-16383], [], [5461-10922], of 2")
	for tool, want := range map[string]string{"check": "All 16384 slots covered", "fix": "All 16384 slots covered",
		"info": fmt.Sprint(keys, " keys in 4 masters")} {
		if out := clusterTool(t, tool, seed); !strings.Contains(out, want) {
			t.Errorf("%s does not say %q:\n%s", tool, want, out)
		}
	}
	if out := clusterTool(t, "call", seed, "fcall f 0"); strings.Count(out, ": 7") != len(nodes) {
		t.Errorf("call says:\n%s", out)
	}
	deleteNode(t, nodes[3], seed)
	testLostMasters(t, nodes)
}

// createWithReplicas creates a cluster of six nodes, and compares it with what the tool has announced. It returns the three masters,
// and then their replicas in the same order.
func createWithReplicas(t *testing.T, nodes []*process) []*process {
	var addrs []string
	for _, p := range nodes {
		addrs = append(addrs, p.addr)
	}
	out := clusterTool(t, "create", strings.Join(addrs, " "), "--cluster-replicas 1")
	plan, _, _ := strings.Cut(out, ">>> Nodes configuration updated")
	sorted := slices.Clone(nodes[:3])
	for _, master := range nodes[:3] {
		replicates := "\n   replicates " + master.clusterName()
		i := slices.IndexFunc(nodes, func(p *process) bool { return strings.Contains(plan, p.addr+replicates) })
		if i < 0 {
			t.Fatalf("create has planned no replica for %s:\n%s", master.name, plan)
		}
		sorted = append(sorted, nodes[i])
	}
	if got := sorted[0].layout(sorted); got != createdLayout {
		t.Fatalf("create has left %s, want %s", got, createdLayout)
	}
	awaitLayout(t, sorted, createdLayout)
	return sorted
}

// deleteNode runs del-node, and waits until the node has exited.
func deleteNode(t *testing.T, p *process, seed string) {
	t.Helper()
	clusterTool(t, "del-node", seed, p.clusterName())
	eventually(t, p.name+" to exit", func() error {
		select {
		case <-p.done:
			return p.err
		default:
			return errors.New("it runs")
		}
	})
}

// addAnew deletes a node, starts it with an empty directory, and runs add-node with some options.
func addAnew(t *testing.T, p *process, seed string, options ...string) {
	t.Helper()
	deleteNode(t, p, seed)
	if err := os.RemoveAll(p.dir()); err != nil {
		t.Fatal(err)
	}
	p.start().ready()
	clusterTool(t, append([]string{"add-node", p.addr, seed}, options...)...)
}

// testReshardAndRebalance moves three slots to the empty master nodes[3], and back.
func testReshardAndRebalance(t *testing.T, nodes []*process) {
	seed := nodes[0].addr
	clusterTool(t, "reshard", seed, "--cluster-from", nodes[0].clusterName(), "--cluster-to", nodes[3].clusterName(), "--cluster-slots 3")
	awaitLayout(t, nodes, "[3-5460], [5461-10922], [10923-16383], [0-2], of 1, of 2")
	nodes[3].talk()("EXISTS {k596}0 {k596}27", "2 <nil>")
	args := []string{"rebalance", seed, "--cluster-use-empty-masters --cluster-threshold 0.001 --cluster-weight"}
	for i, weight := range []string{"5461", "5462", "5461", "0"} {
		args = append(args, nodes[i].clusterName()+"="+weight)
	}
	clusterTool(t, args...)
	awaitLayout(t, nodes, "[0-5460], [5461-10922], [10923-16383], [], of 1, of 2")
}

// testSlotCommands sends what the tools do not. It leaves the slots 0 to 99 at nodes[2].
func testSlotCommands(t *testing.T, nodes []*process) {
	say, replica, target := nodes[0].talk(), nodes[1].clusterName(), nodes[2].clusterName()
	say("CLUSTER ADDSLOTS 6000", "Slot 6000 is already busy")
	say("CLUSTER ADDSLOTS 0", "Slot 0 is already busy")
	say("CLUSTER DELSLOTS 0", "without an owner")
	say("CLUSTER FLUSHSLOTS", "without an owner")
	say("CLUSTER RESET", "cannot be reset")
	say("CLUSTER FAILOVER", "to a replica")
	say("CLUSTER BUMPEPOCH", "BUMPED")
	say("CLUSTER REPLICATE "+target, "must be empty")
	say("CLUSTER SETSLOT 0 NODE "+replica, "not a master")
	say("CLUSTER MIGRATESLOTS SLOTSRANGE 0 9 NODE "+target+" SLOTSRANGE 6000 6001 NODE "+target, "not the owner of hash slot 6000")
	say("CLUSTER MIGRATESLOTS SLOTSRANGE 0 1 2 NODE "+target, "syntax")
	say("CLUSTER GETKEYSINSLOT 0 1", "{k596}")
	say("CLUSTER MIGRATESLOTS SLOTSRANGE 0 9 10 98 NODE "+target, "OK")
	say("CLUSTER GETKEYSINSLOT 0 1", "[] <nil>")
	nodes[3].talk()("CLUSTER SETSLOT 99 NODE "+target, "OK")
	say("CLUSTER SETSLOT 0 NODE "+target, "OK")
	say("CLUSTER GETKEYSINSLOT 0 1", "[] <nil>")
	say("CLUSTER CANCELSLOTMIGRATIONS", "OK")
}

// testLostMasters lets replicas take the place of a master that is forgotten, and of one that is down. FAILOVER makes the latter last.
func testLostMasters(t *testing.T, nodes []*process) {
	awaitLayout(t, nodes, "[100-5460], of 4, [0-99 10923-16383], gone, [5461-10922], of 2")
	name := nodes[2].clusterName()
	nodes[2].kill()
	eventually(t, "FORGET to succeed", func() error { // group 0 may have to elect a leader
		_, err := nodes[0].ask("CLUSTER", "FORGET", name)
		return err
	})
	awaitLayout(t, nodes, "[100-5460], of 4, gone, gone, [5461-10922], [0-99 10923-16383]")

	nodes[4].kill()
	eventually(t, "the replica to lead", func() error {
		if role := nodes[1].must("ROLE").([]any)[0]; role != "master" {
			return fmt.Errorf("its role is %s", role)
		}
		return nil
	})
	eventually(t, "FAILOVER to succeed", func() error {
		_, err := nodes[1].ask("CLUSTER", "FAILOVER")
		return err
	})
	nodes[4].start().ready()
	awaitLayout(t, nodes, "[100-5460], [5461-10922], gone, gone, of 1, [0-99 10923-16383]")
}
