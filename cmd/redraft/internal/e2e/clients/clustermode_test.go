package clients

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// expectCLI runs redis-cli until it succeeds, and its output has all texts. The nodes need a moment to notice changes.
func expectCLI(t *harness.T, args string, want ...string) {
	t.Helper()
	redistest.Eventually(t, "the output of redis-cli "+args, func() error {
		stdout, stderr, status := t.Execute(nil, "redis-cli", strings.Fields(args)...)
		if status != 0 || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(stdout, text) }) {
			return fmt.Errorf("status %d, want 0 and %q:\n%s%s", status, want, stderr, stdout)
		}
		return nil
	})
}

// expectClusterTools runs the tools of redis-cli with each of the nodes, which must be all the running nodes. The cluster has two keys.
func expectClusterTools(t *harness.T, nodes []*harness.Node) {
	t.Helper()
	var calls []string
	for _, p := range nodes {
		calls = append(calls, p.Addr+": 2")
	}
	for _, p := range nodes {
		master := nodes[harness.Leader(t, nodes)]
		expectCLI(t, "-c -p "+p.Port()+" mset {a}1 v {a}2 "+p.Name, "OK")
		expectCLI(t, "-c -p "+p.Port()+" get {a}2", p.Name)
		expectCLI(t, "--cluster check "+p.Addr, "M: "+master.Must("CLUSTER", "MYID").(string)+" "+master.Addr, "All 16384 slots covered",
			"All nodes agree about slots configuration", fmt.Sprint(len(nodes)-1, " additional replica"))
		expectCLI(t, "--cluster info "+p.Addr, fmt.Sprintf("2 keys | 16384 slots | %d slaves", len(nodes)-1))
		expectCLI(t, "--cluster call "+p.Addr+" dbsize", calls...)
		expectCLI(t, "-p "+p.Port()+" cluster info", "cluster_state:ok", "cluster_known_nodes:3")
	}
}

// TestOperationsClusterMode uses redis-cli with three nodes in cluster mode, including after a failover on request and after the loss of the
// leader.
func TestOperationsClusterMode(t *testing.T) { harness.Loopback(t, testOperationsClusterMode) }

func testOperationsClusterMode(t *harness.T) {
	harness.RequireOperations(t)
	harness.RequirePrograms(t, "redis-cli")
	flags := []string{"--cluster-enabled", "yes", "--heartbeat-timeout", "1500"} // a busy machine must not cause an election
	nodes := []*harness.Node{t.NewNode("node1", slices.Concat(flags, []string{"--node-id", "first"})...).Start()}
	for i, id := range []string{"second", ""} { // the last one has a random id, and joins through a follower
		own := []string{"--node-id", id, "--join", nodes[i].Ready().Addr}
		nodes = append(nodes, t.NewNode(fmt.Sprint("node", i+2), slices.Concat(flags, own)...).Start())
	}
	harness.AwaitVoters(t, nodes[2].Ready(), 3)
	expectClusterTools(t, nodes)

	next := (harness.Leader(t, nodes) + 1) % 3
	rest := slices.Delete(slices.Clone(nodes), next, next+1)
	name := nodes[next].Must("CLUSTER", "MYID").(string)
	old := nodes[(next+2)%3]
	popped := make(chan string, 1)
	go func() { popped <- fmt.Sprint(old.Ask("BLPOP", "queue", "0")) }()
	old.AwaitInfo("blocked_clients", "1")
	expectCLI(t, "-p "+nodes[next].Port()+" cluster failover", "OK")
	expectCLI(t, "-c -p "+old.Port()+" rpush queue job", "1")
	if got := <-popped; got != "[queue job] <nil>" {
		t.Errorf("the client that waits at the old leader gets %s", got)
	}
	expectCLI(t, "-p "+rest[0].Port()+" get a", "MOVED 15495 "+nodes[next].Addr)
	expectCLI(t, "-p "+rest[0].Port()+" cluster links", "to\nnode\n"+name, "from\nnode\n"+name)

	nodes[next].Kill()
	if _, err := rest[0].Ask("GET", "a"); err != nil && !strings.HasSuffix(err.Error(), "MOVED 15495 "+rest[1].Addr) {
		t.Errorf("right after the end of the leader at %s, a read gets %v", nodes[next].Addr, err)
	}
	for _, p := range rest {
		expectCLI(t, "-p "+p.Port()+" cluster nodes", "slave,fail ", "disconnected")
		expectCLI(t, "-p "+p.Port()+" cluster count-failure-reports "+name, "1")
	}
	expectClusterTools(t, rest)
}

// TestOperationsClusterModeData: the commands of redraft that move data must work through a follower, and through the loss of the leader.
func TestOperationsClusterModeData(t *testing.T) { harness.Loopback(t, testOperationsClusterModeData) }

func testOperationsClusterModeData(t *harness.T) {
	harness.RequireOperations(t)
	harness.RequirePrograms(t, "redis-server")
	redis := t.StartRedis()
	nodes := t.StartCluster(3, "--cluster-enabled", "yes", "--heartbeat-timeout", "1000")
	redis.MustAll("DEBUG POPULATE 2000")
	first := harness.Leader(t, nodes)
	follower := nodes[(first+1)%3]

	follower.Must("REPLICAOF", "127.0.0.1", redis.Port())
	follower.AwaitInfo("migration_stage", "streaming")
	follower.MustAll("REPLICAOF NO ONE")
	t.ExpectRun(0, "compare --with "+redis.URL()+" --to "+follower.URL())
	follower.MustAll("FLUSHALL")

	importing := harness.StartImport(t, redis.URL(), follower)
	nodes[first].Kill()
	redis.MustAll("DEL key:1", "SET late v")
	importing.EndImport(syscall.SIGINT, 0)
	nodes[first].Start().Ready()
	plain := t.NewNode("plain").Start().Ready()
	for _, p := range nodes {
		t.ExpectRun(0, "compare --with "+redis.URL()+" --to "+p.URL())
		t.ExpectRun(0, "import --overwrite --from "+p.URL()+" --to "+plain.URL(), "holds 2000 keys")
		t.ExpectRun(0, "backup --from "+p.Addr+" "+filepath.Join(t.TempDir(), "backup.rdb"))
		t.ExpectRun(0, "ping --ready --port "+p.Port(), "READY")
	}
	redis.MustAll("SELECT 1", "SET k v")
	t.ExpectRun(1, "import --overwrite --from "+redis.URL()+" --to "+follower.URL(), "without cluster-enabled")
}
