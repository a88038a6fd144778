package main

import (
	"errors"
	"fmt"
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
	t.Logf("%s: %v", args[0], time.Since(began).Round(time.Millisecond))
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

func addrsOf(nodes []*process) (addrs string) {
	for _, p := range nodes {
		addrs += " " + p.addr
	}
	return addrs
}

// TestClusterTools takes a cluster through its life with redis-cli --cluster. The hash tag k596 has slot 0.
func TestClusterTools(t *testing.T) {
	skipIfShort(t)
	requirePrograms(t, "redis-cli", "redis-server")
	nodes := startAlone(t, 5)
	seed := nodes[0].addr
	clusterTool(t, "create", addrsOf(nodes[:3]), "--cluster-replicas 0")
	if got, want := nodes[0].layout(nodes[:3]), "[0-5460], [5461-10922], [10923-16383]"; got != want {
		t.Fatalf("create has left %s, want %s", got, want)
	}

	source := startRedis(t)
	const keys = 30
	for i := range keys {
		source.must("SET", fmt.Sprint([]string{"{k596}", "", ""}[i%3], i), "v")
	}
	clusterTool(t, "import", seed, "--cluster-from", source.addr)
	nodes[0].must("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return 7 end)")
	clusterTool(t, "add-node", nodes[3].addr, seed)
	clusterTool(t, "add-node", nodes[4].addr, seed, "--cluster-slave --cluster-master-id", nodes[1].clusterName())
	awaitLayout(t, nodes, "[0-5460], [5461-10922], [10923-16383], [], of 1")

	clusterTool(t, "reshard", seed, "--cluster-from", nodes[0].clusterName(), "--cluster-to", nodes[3].clusterName(), "--cluster-slots 3")
	awaitLayout(t, nodes, "[3-5460], [5461-10922], [10923-16383], [0-2], of 1")
	nodes[3].talk()("EXISTS {k596}0 {k596}27", "2 <nil>")
	rebalance := func(weights ...string) {
		args := []string{"rebalance", seed, "--cluster-use-empty-masters --cluster-threshold 0.001 --cluster-weight"}
		for i, weight := range weights {
			args = append(args, nodes[i].clusterName()+"="+weight)
		}
		clusterTool(t, args...)
	}
	rebalance("5461", "5462", "5461", "0")
	awaitLayout(t, nodes, "[0-5460], [5461-10922], [10923-16383], [], of 1")

	nodes[4].must("CLUSTER", "FAILOVER")
	awaitLayout(t, nodes, "[0-5460], of 4, [10923-16383], [], [5461-10922]")
	testSlotCommands(t, nodes)

	for _, p := range []*process{nodes[3], nodes[1]} {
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
	awaitLayout(t, nodes, "[100-5460], gone, [0-99 10923-16383], gone, [5461-10922]")
	for tool, want := range map[string]string{"check": "All 16384 slots covered", "fix": "All 16384 slots covered",
		"info": fmt.Sprint(keys, " keys in 3 masters")} {
		if out := clusterTool(t, tool, seed); !strings.Contains(out, want) {
			t.Errorf("%s does not say %q:\n%s", tool, want, out)
		}
	}
	if out := clusterTool(t, "call", seed, "fcall f 0"); strings.Count(out, ": 7") != 3 {
		t.Errorf("call says:\n%s", out)
	}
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

// TestClusterToolsCreateReplicas compares the cluster with what create has announced. Then a replica takes the place of a lost master.
func TestClusterToolsCreateReplicas(t *testing.T) {
	skipIfShort(t)
	requirePrograms(t, "redis-cli")
	nodes := startAlone(t, 6)
	out := clusterTool(t, "create", addrsOf(nodes), "--cluster-replicas 1")
	plan, _, _ := strings.Cut(out, ">>> Nodes configuration updated")
	want := []string{"[0-5460]", "[5461-10922]", "[10923-16383]"}
	for _, p := range nodes[3:] {
		want = append(want, fmt.Sprint("of ", slices.IndexFunc(nodes, func(master *process) bool {
			return strings.Contains(plan, p.addr+"\n   replicates "+master.clusterName())
		})))
	}
	if got := nodes[0].layout(nodes); got != strings.Join(want, ", ") {
		t.Fatalf("create has left %s, want %s", got, want)
	}
	awaitLayout(t, nodes, strings.Join(want, ", "))
	clusterTool(t, "check", nodes[5].addr)

	name := nodes[2].clusterName()
	nodes[2].kill()
	want[slices.Index(want, "of 2")], want[2] = want[2], "gone"
	eventually(t, "FORGET to succeed", func() error { // group 0 may have to elect a leader
		_, err := nodes[0].ask("CLUSTER", "FORGET", name)
		return err
	})
	awaitLayout(t, nodes, strings.Join(want, ", "))

	// A replica takes the place of a master that is down, and FAILOVER makes that last.
	replica := slices.Index(want, "of 1")
	nodes[1].kill()
	eventually(t, "the replica to lead", func() error {
		if role := nodes[replica].must("ROLE").([]any)[0]; role != "master" {
			return fmt.Errorf("its role is %s", role)
		}
		return nil
	})
	eventually(t, "FAILOVER to succeed", func() error {
		_, err := nodes[replica].ask("CLUSTER", "FAILOVER")
		return err
	})
	nodes[1].start().ready()
	want[replica], want[1] = want[1], fmt.Sprint("of ", replica)
	awaitLayout(t, nodes, strings.Join(want, ", "))
}
