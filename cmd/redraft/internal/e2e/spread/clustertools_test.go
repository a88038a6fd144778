package spread

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// A clusterCLI is the path of redis-cli or valkey-cli.
type clusterCLI string

const stockCLI clusterCLI = "redis-cli"

// run runs redis-cli --cluster once, and fails the test unless it succeeds without a warning or an error.
func (cli clusterCLI) run(t *harness.T, args ...string) string {
	t.Helper()
	began := time.Now()
	stdout, stderr, status := t.Execute(nil, string(cli), strings.Fields("--cluster "+strings.Join(args, " ")+" --cluster-yes")...)
	all := stdout + stderr
	if status != 0 || strings.Contains(all, "[ERR]") || strings.Contains(all, "WARNING: ") {
		t.Fatalf("redis-cli --cluster %s: status %d:\n%s", args, status, all)
	}
	t.Logf("redis-cli --cluster %s: status %d after %v", strings.Join(args, " "), status, time.Since(began).Round(time.Millisecond))
	return strings.ReplaceAll(stdout, "primaries", "masters")
}

// toolFlags adds a long heartbeat timeout to flags. In cluster mode a group does not return to its home after an election, so one election
// changes for good which nodes the tool considers masters. For the same reason the nodes are processes: in the process of the test, they
// would wait for the CPUs behind the goroutines of simulated tests.
func toolFlags(args ...string) []string {
	return append([]string{"--heartbeat-timeout", "3000"}, args...)
}

func clusterName(p *harness.Node) string { return p.Must("CLUSTER", "MYID").(string) }

// layout describes the CLUSTER NODES of a node: for each of nodes its slots, or the name of its master. It checks that no node is listed
// twice, and that the masters have different epochs.
func layout(p *harness.Node, nodes []*harness.Node) string {
	p.T.Helper()
	lines := map[string][]string{}
	names := map[string]string{}
	epochs := map[string]bool{}
	for line := range strings.Lines(p.Must("CLUSTER", "NODES").(string)) {
		f := strings.Fields(line)
		addr, _, _ := strings.Cut(f[1], "@")
		if lines[addr] != nil || f[3] == "-" && epochs[f[6]] {
			p.T.Fatalf("%s repeats a node or an epoch: %s", p.Name, line)
		}
		lines[addr] = f
		epochs[f[6]] = true
		names[f[0]] = strconv.Itoa(slices.IndexFunc(nodes, func(n *harness.Node) bool { return n.Addr == addr }))
	}
	var texts []string
	for _, n := range nodes {
		switch f := lines[n.Addr]; {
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
func awaitLayout(t *harness.T, nodes []*harness.Node, want string) {
	t.Helper()
	for i, own := range strings.Split(want, ", ") {
		if own == "gone" {
			continue
		}
		p := nodes[i]
		role := map[bool]string{true: "master", false: "slave"}[own[0] == '[']
		redistest.Eventually(t, "the layout at "+p.Name, func() error {
			got := layout(p, nodes)
			said := p.Must("ROLE").([]any)[0]
			if got != want || said != role {
				return fmt.Errorf("%s as %s, want %s", got, said, want)
			}
			return nil
		})
	}
}

// createdLayout is the layout after createWithReplicas.
const createdLayout = "[0-5460], [5461-10922], [10923-16383], of 0, of 1, of 2"

// TestClusterTools takes a cluster of six nodes through its life cycle with redis-cli --cluster. The hash tag k596 has slot 0.
func TestClusterTools(t *testing.T) { harness.Processes(t, stockCLI.testClusterTools) }

func TestClusterToolsReference(t *testing.T) {
	for _, r := range []redistest.Reference{redistest.Redis86, redistest.Valkey91} {
		t.Run(string(r), func(t *testing.T) { harness.Processes(t, clusterCLI(r.Program(t, "cli")).testClusterTools) })
	}
}

func (cli clusterCLI) testClusterTools(t *harness.T) {
	harness.SkipIfShort(t)
	harness.RequirePrograms(t, "redis-cli", "redis-server")
	nodes := cli.createWithReplicas(t, t.StartAlone(6, toolFlags()...))
	seed := nodes[0].Addr
	cli.run(t, "check", nodes[5].Addr)

	source := t.StartRedis()
	const keys = 30
	for i := range keys {
		source.Must("SET", fmt.Sprint([]string{"{k596}", "", ""}[i%3], i), "v")
	}
	cli.run(t, "import", seed, "--cluster-from", source.Addr)
	nodes[0].Must("FUNCTION", "LOAD",
		"#!lua name=l\nredis.register_function{function_name='f', callback=function() return 7 end, flags={'no-writes'}}")

	cli.addAnew(t, nodes[3], seed)
	awaitLayout(t, nodes, "[0-5460], [5461-10922], [10923-16383], [], of 1, of 2")
	cli.addAnew(t, nodes[4], seed, "--cluster-slave --cluster-master-id", clusterName(nodes[1]))
	awaitLayout(t, nodes, "[0-5460], [5461-10922], [10923-16383], [], of 1, of 2")
	cli.testReshardAndRebalance(t, nodes)

	nodes[4].Must("CLUSTER", "FAILOVER")
	awaitLayout(t, nodes, "[0-5460], of 4, [10923-16383], [], [5461-10922], of 2")
	testSlotCommands(t, nodes)
	awaitLayout(t, nodes, "[100-5460], of 4, [0-99 10923-16383], [], [5461-10922], of 2")
	for tool, want := range map[string]string{"check": "All 16384 slots covered", "fix": "All 16384 slots covered",
		"info": fmt.Sprint(keys, " keys in 4 masters")} {
		if out := cli.run(t, tool, seed); !strings.Contains(out, want) {
			t.Errorf("%s does not say %q:\n%s", tool, want, out)
		}
	}
	if out := cli.run(t, "call", seed, "fcall f 0"); strings.Count(out, ": 7") != len(nodes) {
		t.Errorf("call says:\n%s", out)
	}
	cli.testBackup(t, nodes[0], nodes[2], nodes[3], nodes[4])
	cli.deleteNode(t, nodes[3], seed)
	awaitLayout(t, nodes, "[100-5460], of 4, [0-99 10923-16383], gone, [5461-10922], of 2")
}

// createWithReplicas creates a cluster of six nodes, and compares it with what the tool has announced. It returns the three masters,
// and then their replicas in the same order.
func (cli clusterCLI) createWithReplicas(t *harness.T, nodes []*harness.Node) []*harness.Node {
	var addrs []string
	for _, p := range nodes {
		addrs = append(addrs, p.Addr)
	}
	out := cli.run(t, "create", strings.Join(addrs, " "), "--cluster-replicas 1")
	plan, _, _ := strings.Cut(out, ">>> Nodes configuration updated")
	sorted := slices.Clone(nodes[:3])
	for _, master := range nodes[:3] {
		replicates := "\n   replicates " + clusterName(master)
		i := slices.IndexFunc(nodes, func(p *harness.Node) bool { return strings.Contains(plan, p.Addr+replicates) })
		if i < 0 {
			t.Fatalf("create has planned no replica for %s:\n%s", master.Name, plan)
		}
		sorted = append(sorted, nodes[i])
	}
	if got := layout(sorted[0], sorted); got != createdLayout {
		t.Fatalf("create has left %s, want %s", got, createdLayout)
	}
	awaitLayout(t, sorted, createdLayout)
	return sorted
}

// deleteNode runs del-node, and waits until the node has exited.
func (cli clusterCLI) deleteNode(t *harness.T, p *harness.Node, seed string) {
	t.Helper()
	cli.run(t, "del-node", seed, clusterName(p))
	if status := p.Wait(); status != 0 {
		t.Fatalf("%s has exited with status %d", p.Name, status)
	}
}

// addAnew deletes a node, starts it with an empty directory, and runs add-node with some options.
func (cli clusterCLI) addAnew(t *harness.T, p *harness.Node, seed string, options ...string) {
	t.Helper()
	cli.deleteNode(t, p, seed)
	if err := os.RemoveAll(p.Dir()); err != nil {
		t.Fatal(err)
	}
	p.Start().Ready()
	cli.run(t, append([]string{"add-node", p.Addr, seed}, options...)...)
}

// testReshardAndRebalance moves three slots to the empty master nodes[3], and back.
func (cli clusterCLI) testReshardAndRebalance(t *harness.T, nodes []*harness.Node) {
	seed := nodes[0].Addr
	cli.run(t, "reshard", seed, "--cluster-from", clusterName(nodes[0]), "--cluster-to", clusterName(nodes[3]), "--cluster-slots 3")
	awaitLayout(t, nodes, "[3-5460], [5461-10922], [10923-16383], [0-2], of 1, of 2")
	nodes[3].Talk()("EXISTS {k596}0 {k596}27", "2 <nil>")
	args := []string{"rebalance", seed, "--cluster-use-empty-masters --cluster-threshold 0.001 --cluster-weight"}
	for i, weight := range []string{"5461", "5462", "5461", "0"} {
		args = append(args, clusterName(nodes[i])+"="+weight)
	}
	cli.run(t, args...)
	awaitLayout(t, nodes, "[0-5460], [5461-10922], [10923-16383], [], of 1, of 2")
}

// testSlotCommands sends what the tools do not. It leaves the slots 0 to 99 at nodes[2].
func testSlotCommands(t *harness.T, nodes []*harness.Node) {
	say := nodes[0].Talk()
	replica := clusterName(nodes[1])
	target := clusterName(nodes[2])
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
	nodes[3].Talk()("CLUSTER SETSLOT 99 NODE "+target, "OK")
	say("CLUSTER SETSLOT 0 NODE "+target, "OK")
	say("CLUSTER GETKEYSINSLOT 0 1", "[] <nil>")
	say("CLUSTER CANCELSLOTMIGRATIONS", "OK")
}

// createByCommands does for five nodes what redis-cli --cluster create does. The last two are replicas of nodes[1] and nodes[2].
func createByCommands(t *harness.T) []*harness.Node {
	nodes := t.StartAlone(5)
	for i, slots := range []string{"0 5460", "5461 10922", "10923 16383"} {
		nodes[i].MustAll("CLUSTER ADDSLOTSRANGE " + slots)
	}
	clusterPort := nodes[0].Args[slices.Index(nodes[0].Args, "--raft-port")+1]
	for _, p := range nodes[1:] {
		p.Must("CLUSTER", "MEET", "127.0.0.1", nodes[0].Port(), clusterPort)
	}
	awaitLayout(t, nodes, "[0-5460], [5461-10922], [10923-16383], [], []")
	nodes[3].MustEventually("CLUSTER", "REPLICATE", clusterName(nodes[1]))
	nodes[4].MustEventually("CLUSTER", "REPLICATE", clusterName(nodes[2]))
	awaitLayout(t, nodes, "[0-5460], [5461-10922], [10923-16383], of 1, of 2")
	return nodes
}

// TestLostMasters lets replicas take the place of a master that is forgotten, and of one that is down. FAILOVER makes the latter change
// permanent.
func TestLostMasters(t *testing.T) { harness.AlwaysSimulated(t, testLostMasters) }

func testLostMasters(t *harness.T) {
	harness.SkipIfShort(t)
	nodes := createByCommands(t)
	nodes[3].MustEventually("CLUSTER", "FAILOVER")
	awaitLayout(t, nodes, "[0-5460], of 3, [10923-16383], [5461-10922], of 2")
	name := clusterName(nodes[2])
	nodes[2].Kill()
	redistest.Eventually(t, "FORGET to succeed", func() error { // group 0 may have to elect a leader
		_, err := nodes[0].Ask("CLUSTER", "FORGET", name)
		return err
	})
	awaitLayout(t, nodes, "[0-5460], of 3, gone, [5461-10922], [10923-16383]")

	nodes[3].Kill()
	redistest.Eventually(t, "the replica to lead", func() error {
		if role := nodes[1].Must("ROLE").([]any)[0]; role != "master" {
			return fmt.Errorf("its role is %s", role)
		}
		return nil
	})
	redistest.Eventually(t, "FAILOVER to succeed", func() error {
		_, err := nodes[1].Ask("CLUSTER", "FAILOVER")
		return err
	})
	nodes[3].Start().Ready()
	awaitLayout(t, nodes, "[0-5460], [5461-10922], gone, of 1, [10923-16383]")
}

// testBackup lets Redis load the file that backup has fetched from each master.
func (cli clusterCLI) testBackup(t *harness.T, masters ...*harness.Node) {
	dir := t.TempDir()
	cli.run(t, "backup", masters[0].Addr, dir)
	replica := masters[0].Talk()
	replica("REPLCONF listening-port 1", "OK")
	replica("SYNC", "no replication stream")
	for _, p := range masters {
		files, _ := filepath.Glob(filepath.Join(dir, "*"+clusterName(p)+".rdb"))
		if len(files) != 1 {
			t.Fatalf("the files of %s are %q", p.Name, files)
		}
		redis := t.StartRedis("--dir", dir, "--dbfilename", filepath.Base(files[0]))
		redis.Talk()("FCALL f 0", "7")
		if got, want := harness.SortedTexts(redis.Must("KEYS", "*")), harness.SortedTexts(p.Must("KEYS", "*")); !slices.Equal(got, want) {
			t.Errorf("the file of %s has the keys %q, want %q", p.Name, got, want)
		}
	}
}

// TestCreateWithUsers: the nodes share an aclfile that switches the default user off, so only the tool knows a password.
func TestCreateWithUsers(t *testing.T) { harness.Processes(t, testCreateWithUsers) }

func testCreateWithUsers(t *harness.T) {
	harness.RequirePrograms(t, "redis-cli")
	const users = "user default off\nuser admin on >pw ~* &* +@all\n"
	nodes := t.StartAlone(3, toolFlags("--aclfile", t.WriteFile("users.acl", users))...)
	out := stockCLI.run(t, "create", nodes[0].Addr, nodes[1].Addr, nodes[2].Addr, "--user admin --pass pw")
	if !strings.Contains(out, "All 16384") {
		t.Errorf("create says:\n%s", out)
	}
	nodes[1].ExpectError("NOAUTH", "DBSIZE")

	say := t.StartAlone(1, toolFlags("--aclfile", t.WriteFile("more.acl", users+"user app on >pw\n"))...)[0].Talk()
	say("AUTH admin pw", "OK")
	say("CLUSTER MEET 127.0.0.1 "+nodes[0].Port()+" "+nodes[0].Args[slices.Index(nodes[0].Args, "--raft-port")+1], "different users")
	say("ACL USERS", "app")
}

// TestAtomicMigrationReference: with this option valkey-cli sends MIGRATESLOTS, and polls GETSLOTMIGRATIONS.
func TestAtomicMigrationReference(t *testing.T) { harness.Processes(t, testAtomicMigration) }

func testAtomicMigration(t *harness.T) {
	const atomic = "--cluster-use-atomic-slot-migration"
	cli := clusterCLI(redistest.Valkey91.Program(t, "cli"))
	nodes := t.StartAlone(3, toolFlags("--redis-version", "8.6")...)
	seed := nodes[0].Addr
	cli.run(t, "create", seed, nodes[1].Addr, nodes[2].Addr)
	nodes[0].Must("SET", "k596", "v")
	cli.run(t, "reshard", seed, "--cluster-from all --cluster-to", clusterName(nodes[2]), "--cluster-slots 1000", atomic)
	nodes[2].Talk()("DBSIZE", "1")
	cli.run(t, "rebalance", seed, atomic, "--cluster-weight", clusterName(nodes[1])+"=0", clusterName(nodes[2])+"=0")
	awaitLayout(t, nodes, "[0-16383], [], []")
	nodes[0].Talk()("GET k596", "v")
}
