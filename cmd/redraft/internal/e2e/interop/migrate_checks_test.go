package interop

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// expectUnchanged runs a command line, and checks that it leaves both sides as they were.
func expectUnchanged(t *harness.T, old, node *harness.Node, status int, line string, want ...string) {
	t.Helper()
	before := stateOf(old) + stateOf(node)
	out := t.ExpectRun(status, line, want...)
	if after := stateOf(old) + stateOf(node); after != before {
		t.Fatalf("%s has changed\n%s\nto\n%s", line, before, after)
	}
	if strings.Contains(out, "secret") {
		t.Errorf("%s reveals a password:\n%s", line, out)
	}
}

// TestMigrateChecksOldServer: each of these old servers fails a check, and neither side changes.
func TestMigrateChecksOldServer(t *testing.T) { harness.Loopback(t, testMigrateChecksOldServer) }

func testMigrateChecksOldServer(t *harness.T) {
	node := startTarget(t, "--requirepass", "node-secret", "--maxmemory", "20mb")
	node.Auth = "node-secret"
	t.Setenv("REDRAFT_TARGET_PASSWORD", node.Auth)
	for _, c := range []struct{ flags, commands, want string }{
		{flags: "--rename-command PSYNC hidden", want: "refuses replication, as managed services do (ERR unknown command 'PSYNC'); use redraft import"},
		{flags: "--rename-command FAILOVER hidden", want: "FAILOVER is renamed or disabled"},
		{flags: "--rename-command CONFIG hidden", want: "cannot be given a password for the cluster: CONFIG SET is renamed"},
		{commands: "ACL SETUSER default -psync", want: "may not run PSYNC. Log in as an administrator, or use redraft import"},
		{commands: "ACL SETUSER default -client|pause", want: "the user may not run CLIENT PAUSE"},
		{commands: "ACL SETUSER default resetkeys ~cart:*", want: "keys cannot be compared"},
		{commands: "REPLICAOF 127.0.0.1 " + t.FreePort(), want: "is a replica; name its master"},
		{flags: "--cluster-enabled yes", want: "Redis Cluster; use redraft import"},
		{flags: "--databases 32", commands: "SELECT 20,SET k v", want: "keys in database 20, and the cluster has only 16"},
		{commands: "SETRANGE large 30000000 x", want: "exceeds the cluster's maxmemory"},
	} {
		harness.RequirePrograms(t, "redis-server")
		old := t.StartRedis(strings.Fields(c.flags)...)
		if c.commands != "" {
			old.MustAll(strings.Split(c.commands, ",")...)
		}
		expectUnchanged(t, old, node, 1, migrateLine(old, node, "--yes"), c.want, "Nothing was changed")
		old.Kill()
	}

	old := startOld(t, "--maxmemory-policy", "allkeys-lru", "--maxmemory", "1gb", "--user", "shop", "on", ">shop-secret", "+get",
		"--rename-command", "FLUSHDB", "")
	expectUnchanged(t, old, node, 0, migrateLine(old, node, "--dry-run --yes"), "copy     maxmemory-policy", "keep     maxmemory: 1073741824",
		"add      shop", "give that password to your applications", "can reach the cluster", "renamed or disabled FLUSHDB,",
		"This was a dry run")
	expectUnchanged(t, old, node, 1, "migrate --yes --from redis://shop:wrong-secret@"+old.Addr+" --to "+node.Addr, "WRONGPASS")
	expectUnchanged(t, old, node, 1, migrateLine(old, node, "--yes -a wrong-secret"), "connecting to the cluster", "WRONGPASS")
	expectUnchanged(t, old, node, 1, migrateLine(node, old, "--yes"), "is not a redraft node")
	expectUnchanged(t, old, node, 1, "migrate --from redis://:node-secret@"+node.Addr+" --to "+node.Addr, "a node of the cluster itself")
	expectUnchanged(t, old, node, 1, "migrate", "name the old server with --from")
	expectUnchanged(t, old, node, 1, "migrate --cancel --dry-run", "cannot be combined")

	managed := t.Listen()
	startFaultyProxy(t, managed, old.Addr, "PSYNC", refuse)
	expectUnchanged(t, old, node, 1, "migrate --yes --from redis://"+managed.Addr().String()+" --to "+node.Addr, "not available); use redraft import")
}

// TestMigrateChecksCluster: each of these states of the cluster fails a check.
func TestMigrateChecksCluster(t *testing.T) { harness.Loopback(t, testMigrateChecksCluster) }

func testMigrateChecksCluster(t *harness.T) {
	old, node := startOld(t), startTarget(t)
	line := migrateLine(old, node, "--yes")
	node.MustAll("SET k v")
	expectUnchanged(t, old, node, 1, line, "the cluster is not empty: it has 1 key")
	node.MustAll("DEL k", "FT.CREATE index SCHEMA f TAG")
	expectUnchanged(t, old, node, 1, line, "it has search indexes")
	node.MustAll("FT.DROPINDEX index", "ACL SETUSER limited on >node-secret ~* +@all -replicaof")
	expectUnchanged(t, old, node, 1, line+" --user limited -a node-secret", "the user may not run REPLICAOF")
	node.Must("REPLICAOF", "127.0.0.1", t.FreePort())
	t.ExpectRun(1, line, "it has a migration from 127.0.0.1")
	node.Must("REPLICAOF", "NO", "ONE")
	old.Must("CONFIG", "SET", "lfu-log-factor", "5")
	o := startOperator(t, migrateLine(old, node, ""))
	o.await("Copy 1 setting?")
	node.Must("CONFIG", "SET", "maxmemory", "1") // as if the estimate had been too low
	o.say("y")
	o.expectExit(1, "would reject writes after the cut-over")

	hidden := t.NewNode("hidden", "--announce-host", "127.0.0.2", "--requirepass", "node-secret").Start().Ready()
	hidden.Auth = "node-secret"
	expectUnchanged(t, old, hidden, 1, migrateLine(old, hidden, "--yes -a node-secret"), "cannot connect to the node at 127.0.0.2")

	sharded := t.StartSpread(3, harness.AvoidElections()...).Running()[0]
	t.ExpectRun(1, migrateLine(old, sharded, "--yes"), "the cluster is sharded")
}

// TestMigrateWhenNodesCannotConnect: only the nodes can tell whether they reach the old server, so a failure must undo the changes.
func TestMigrateWhenNodesCannotConnect(t *testing.T) {
	harness.Loopback(t, func(t *harness.T) {
		old, node := startOld(t, "--maxmemory-policy", "allkeys-lru", "--user", "shop", "on", "nopass"), startTarget(t)
		l := t.Listen()
		startFaultyProxy(t, l, old.Addr, "$4\r\nraft\r\n", hangUp) // a node begins with INFO raft
		expectUnchanged(t, old, node, 1, "migrate --yes --from redis://"+l.Addr().String()+" --to "+node.Addr,
			"the source has closed the connection", "The migration was not started")
	})
}

// TestMigrateWithSentinel: the data is copied while Sentinel monitors the old server, but the cut-over waits. The old server's replica stays.
func TestMigrateWithSentinel(t *testing.T) { harness.Loopback(t, testMigrateWithSentinel) }

func testMigrateWithSentinel(t *harness.T) {
	old, node := startOld(t), startTarget(t, "--announce-host", "localhost") // pods announce names too
	replica := t.StartRedis("--replicaof", "127.0.0.1", old.Port())
	replica.AwaitInfo("master_link_status", "up")
	sentinel := t.NewRedis()
	sentinel.Args = []string{t.WriteFile("sentinel.conf", "sentinel monitor old 127.0.0.1 "+old.Port()+" 1\n"), "--sentinel",
		"--port", sentinel.Port(), "--bind", "127.0.0.1", "--dir", sentinel.Dir()}
	sentinel.Start()
	awaitSentinels := func(n int64) {
		redistest.Eventually(t, "Sentinel", func() bool { return old.Must("PUBSUB", "NUMSUB", "__sentinel__:hello").([]any)[1] == n })
	}
	awaitSentinels(1)
	t.ExpectRun(1, migrateLine(sentinel, node, ""), "--from names a Sentinel")
	expectUnchanged(t, old, node, 1, migrateLine(old, node, "--yes"), "monitored by 1 Sentinel", "the old server has replicas ("+replica.Addr)

	o := startOperator(t, migrateLine(old, node, ""))
	o.answer("Cut over now?", "y")
	o.expectExit(1, "still monitored by 1 Sentinel")
	sentinel.Must("SENTINEL", "REMOVE", "old")
	awaitSentinels(0)
	t.ExpectRun(0, migrateLine(old, node, "--yes"), "The cluster has taken over", "it has no configuration file")
	expectTakenOver(t, old, node)
	expectTakenOver(t, replica, node)
}

// TestMigrateWithModules needs the vector sets of Redis 8.
func TestMigrateWithModules(t *testing.T) {
	harness.Loopback(t, func(t *harness.T) {
		old, node := t.StartReference(redistest.Redis86), startTarget(t)
		old.MustAll("SET greeting hello", "SELECT 2", "VADD vectors VALUES 2 1 2 element", "ACL SETUSER searcher on nopass +vsim")
		t.ExpectRun(0, migrateLine(old, node, "--yes"), "redraft has the types of all keys", "The cluster has taken over")
		expectTakenOver(t, old, node)
		say := node.Talk()
		say("SELECT 2", "OK")
		say("VSIM vectors VALUES 2 1 2", "[element]")
	})
}

// TestMigrateToClusterMode: followers in cluster mode redirect reads and writes.
func TestMigrateToClusterMode(t *testing.T) {
	harness.Loopback(t, func(t *harness.T) {
		old, nodes := startOld(t), t.StartCluster(2, harness.AvoidElections("--cluster-enabled", "yes")...)
		old.MustAll("SELECT 1", "SET k v")
		t.ExpectRun(1, migrateLine(old, nodes[1], "--yes"), "name its plain-port")
		old.MustAll("SELECT 1", "DEL k")
		nodes[0].Must("SET", "stray", "1")
		t.ExpectRun(0, migrateLine(old, nodes[1], "--yes --overwrite"), "The cluster has taken over")
		expectTakenOver(t, old, nodes[0])
	})
}
