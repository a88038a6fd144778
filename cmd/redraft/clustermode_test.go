package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// expectCLI runs redis-cli until it succeeds, and its output has all texts. The nodes need a moment to notice changes.
func expectCLI(t *testing.T, args string, want ...string) {
	t.Helper()
	eventually(t, "the output of redis-cli "+args, func() error {
		stdout, stderr, status := execute(t, nil, "redis-cli", strings.Fields(args)...)
		if status != 0 || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(stdout, text) }) {
			return fmt.Errorf("status %d, want 0 and %q:\n%s%s", status, want, stderr, stdout)
		}
		return nil
	})
}

// expectClusterTools runs the tools of redis-cli with each of the nodes, which are all that run. The cluster has two keys.
func expectClusterTools(t *testing.T, nodes []*process) {
	t.Helper()
	var calls []string
	for _, p := range nodes {
		calls = append(calls, p.addr+": 2")
	}
	for _, p := range nodes {
		master := nodes[leader(t, nodes)]
		expectCLI(t, "-c -p "+p.port()+" mset {a}1 v {a}2 "+p.name, "OK")
		expectCLI(t, "-c -p "+p.port()+" get {a}2", p.name)
		expectCLI(t, "--cluster check "+p.addr, "M: "+master.must("CLUSTER", "MYID").(string)+" "+master.addr, "All 16384 slots covered",
			"All nodes agree about slots configuration", fmt.Sprint(len(nodes)-1, " additional replica"))
		expectCLI(t, "--cluster info "+p.addr, fmt.Sprintf("2 keys | 16384 slots | %d slaves", len(nodes)-1))
		expectCLI(t, "--cluster call "+p.addr+" dbsize", calls...)
		expectCLI(t, "-p "+p.port()+" cluster info", "cluster_state:ok", "cluster_known_nodes:3")
	}
}

// TestOperationsClusterMode uses redis-cli with three nodes in cluster mode, also after a failover on request and after the loss of the leader.
func TestOperationsClusterMode(t *testing.T) {
	operationsOnly(t)
	requirePrograms(t, "redis-cli")
	flags := []string{"--cluster-enabled", "yes", "--heartbeat-timeout", "1500"} // a busy machine must not cause an election
	nodes := []*process{newNode(t, "node1", slices.Concat(flags, []string{"--node-id", "first"})...).start()}
	for i, id := range []string{"second", ""} { // the last one has a random id, and joins through a follower
		own := []string{"--node-id", id, "--join", nodes[i].ready().addr}
		nodes = append(nodes, newNode(t, fmt.Sprint("node", i+2), slices.Concat(flags, own)...).start())
	}
	awaitVoters(t, nodes[2].ready(), 3)
	expectClusterTools(t, nodes)

	next := (leader(t, nodes) + 1) % 3
	rest := slices.Delete(slices.Clone(nodes), next, next+1)
	name := nodes[next].must("CLUSTER", "MYID").(string)
	old, popped := nodes[(next+2)%3], make(chan string, 1)
	go func() { popped <- fmt.Sprint(old.ask("BLPOP", "queue", "0")) }()
	old.awaitInfo("blocked_clients", "1")
	expectCLI(t, "-p "+nodes[next].port()+" cluster failover", "OK")
	expectCLI(t, "-c -p "+old.port()+" rpush queue job", "1")
	if got := <-popped; got != "[queue job] <nil>" {
		t.Errorf("the client that waits at the old leader gets %s", got)
	}
	expectCLI(t, "-p "+rest[0].port()+" get a", "MOVED 15495 "+nodes[next].addr)
	expectCLI(t, "-p "+rest[0].port()+" cluster links", "to\nnode\n"+name, "from\nnode\n"+name)

	nodes[next].kill()
	if _, err := rest[0].ask("GET", "a"); err != nil && !strings.HasSuffix(err.Error(), "MOVED 15495 "+rest[1].addr) {
		t.Errorf("right after the end of the leader at %s, a read gets %v", nodes[next].addr, err)
	}
	for _, p := range rest {
		expectCLI(t, "-p "+p.port()+" cluster nodes", "slave,fail ", "disconnected")
		expectCLI(t, "-p "+p.port()+" cluster count-failure-reports "+name, "1")
	}
	expectClusterTools(t, rest)
}

// TestOperationsClusterModeData: the commands of redraft that move data must work through a follower, and through the loss of the leader.
func TestOperationsClusterModeData(t *testing.T) {
	operationsOnly(t)
	requirePrograms(t, "redis-server")
	redis, nodes := startRedis(t), startCluster(t, 3, "--cluster-enabled", "yes", "--heartbeat-timeout", "1000")
	redis.mustAll("DEBUG POPULATE 2000")
	first := leader(t, nodes)
	follower := nodes[(first+1)%3]

	follower.must("REPLICAOF", "127.0.0.1", redis.port())
	follower.awaitInfo("migration_stage", "streaming")
	follower.mustAll("REPLICAOF NO ONE")
	expectRun(t, 0, "compare --with "+redis.url()+" --to "+follower.url())
	follower.mustAll("FLUSHALL")

	importing := startImport(t, redis.url(), follower)
	nodes[first].kill()
	redis.mustAll("DEL key:1", "SET late v")
	importing.endImport(syscall.SIGINT, 0)
	nodes[first].start().ready()
	plain := newNode(t, "plain").start().ready()
	for _, p := range nodes {
		expectRun(t, 0, "compare --with "+redis.url()+" --to "+p.url())
		expectRun(t, 0, "import --overwrite --from "+p.url()+" --to "+plain.url(), "holds 2000 keys")
		expectRun(t, 0, "backup --from "+p.addr+" "+filepath.Join(t.TempDir(), "backup.rdb"))
		expectRun(t, 0, "ping --ready --port "+p.port(), "READY")
	}
	redis.mustAll("SELECT 1", "SET k v")
	expectRun(t, 1, "import --overwrite --from "+redis.url()+" --to "+follower.url(), "without cluster-enabled")
}
