package interop

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// TestMigrateUnderLoad moves each real server while an application writes to it. No acknowledged write may be lost, and the old server
// must have the same data as the cluster afterwards.
func TestMigrateUnderLoad(t *testing.T) {
	t.Parallel()
	for _, server := range []redistest.Reference{"redis-7.0", redistest.Redis86, redistest.Valkey91} {
		t.Run(string(server), func(t *testing.T) { harness.Loopback(t, func(t *harness.T) { testMigrateUnderLoad(t, server) }) })
	}
}

func testMigrateUnderLoad(t *harness.T, server redistest.Reference) {
	const oldPassword, password, shopPassword = "old-secret", "new-secret", "shop-secret"
	isLater := server != "redis-7.0"
	file := t.WriteFile("redis.conf", "requirepass "+oldPassword+"\nmaxmemory-policy allkeys-lfu\nnotify-keyspace-events Ex\ntimeout 300\n"+
		"replica-read-only no\nuser shop on >"+shopPassword+" ~cart:* &news +@read +set (~stock:* +incr)\n")
	old := t.NewRedis()
	old.Args = slices.Insert(old.Args, 0, file)
	old.Auth = oldPassword
	if isLater {
		old.Bin = server.Program(t, "server")
	} else {
		harness.RequirePrograms(t, "redis-server")
	}
	old.Start().Loaded()
	old.MustAll("SET greeting hello", "DEBUG POPULATE "+harness.Size("2000", "20000"), "SELECT 3", "SET elsewhere 1 EX 3600")
	old.Must("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('one', function() return 1 end)")
	if isLater {
		old.MustAll("HSET profile token t name n", "HPEXPIREAT profile 4000000000000 FIELDS 1 token")
	}
	if server == redistest.Redis86 {
		old.MustAll("XADD orders IDMP producer first * item 1")
	}

	nodes := []*harness.Node{t.NewNode("node1", harness.AvoidElections("--requirepass", password)...)}
	for _, name := range []string{"node2", "node3"} {
		nodes = append(nodes, t.NewNode(name, harness.AvoidElections("--requirepass", password, "--join", nodes[0].Addr, "--masterauth", password)...))
	}
	for _, p := range nodes {
		p.Auth = password
		p.Start().Ready()
	}
	harness.AwaitVoters(t, nodes[0], 3)
	app := startApplication(t, old, nodes[2], isLater)
	app.awaitRounds(20)

	t.Setenv("REDISCLI_AUTH", password) // as in a pod, where it applies even without -h and -p
	t.Setenv("REDRAFT_SOURCE_PASSWORD", oldPassword)
	line := "migrate --yes --from " + old.URL() + " --to " + nodes[1].Addr
	out := t.ExpectRun(0, line, "the old server can reach the cluster", "copy     maxmemory-policy: allkeys-lfu", "keep     timeout: 300",
		"add      shop: on ~cart:*", "extend   default", "no differences in", "The cluster has taken over")
	t.Log(out)
	for _, secret := range []string{oldPassword, password, shopPassword} {
		if strings.Contains(out, secret) || strings.Contains(out, fmt.Sprintf("%x", sha256.Sum256([]byte(secret)))) {
			t.Errorf("the output reveals %s", secret)
		}
	}
	app.verify(nodes[0])
	expectTakenOver(t, old, nodes[0])

	for name, want := range map[string]string{"maxmemory-policy": "allkeys-lfu", "notify-keyspace-events": "xE", "timeout": "0",
		"masterauth": "", "redis-version": map[bool]string{false: "7.0", true: "8.6"}[isLater]} {
		if got := configOf(nodes[0], name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	shop := nodes[0].Talk()
	shop("AUTH shop "+shopPassword, "OK")
	shop("SET cart:1 full", "OK")
	shop("INCR stock:1", "1")
	shop("GET greeting", "NOPERM")
	if isLater {
		nodes[0].Must("HPEXPIREAT", "profile", "4100000000000", "FIELDS", "1", "name")
		redistest.Eventually(t, "the old server to have both field TTLs", func() bool {
			return fmt.Sprint(old.Must("HPEXPIRETIME", "profile", "FIELDS", "2", "token", "name")) == "[4000000000000 4100000000000]"
		})
	}
	redistest.Eventually(t, "both sides to have the same data", func() error {
		if out, errs, status := t.Redraft("compare", "--with", old.URL(), "-p", nodes[0].Port()); status != 0 {
			return fmt.Errorf("%s%s", out, errs)
		}
		return nil
	})
	t.ExpectRun(0, line, "The cluster has taken over")

	nodes[2].Stop() // its requirepass must still be the cluster's
	nodes[2].Start().Ready().Expect([]string{"cart:1"}, []string{"full"})
	if saved, _ := os.ReadFile(file); !strings.Contains(string(saved), "replicaof 127.0.0.1") || strings.Contains(string(saved), password) {
		t.Errorf("the old server's file must have its role, and not the cluster's password:\n%s", saved)
	}
	if server == redistest.Redis86 { // go back
		old.MustAll("REPLICAOF NO ONE", "XADD orders IDMP producer first * item 1")
		if n := old.Must("XLEN", "orders"); n != int64(1) {
			t.Errorf("the old server has forgotten the idempotent producer: the stream has %d entries", n)
		}
	}
}

// TestMigrateResumes ends the command at each of its questions, and changes the leader in between.
func TestMigrateResumes(t *testing.T) { harness.Loopback(t, testMigrateResumes) }

func testMigrateResumes(t *harness.T) {
	old := startOld(t, "--maxmemory-policy", "volatile-ttl", "--user", "shop", "on", ">secret", "~*", "+get", "--rdb-key-save-delay", "1000")
	old.Must("DEBUG", "POPULATE", "500", "key", "4000")
	old.Must("CONFIG", "SET", "rdbcompression", "no")
	nodes := t.StartCluster(3, harness.AvoidElections()...)
	line := migrateLine(old, nodes[0], "")
	before := stateOf(nodes[0])
	t.ExpectRun(1, line, "pass --yes", "Nothing was changed")
	o := startOperator(t, line)
	o.answer("Copy 1 setting?", "y")
	o.await("Copy 1 user?")
	o.signal(syscall.SIGINT)
	o.expectExit(1, "Nothing was changed")
	if after := stateOf(nodes[0]); after != before {
		t.Fatalf("the cluster has changed from\n%s\nto\n%s", before, after)
	}

	o = startOperator(t, line)
	o.answer("Copy 1 setting?", "maybe")
	o.answer("Copy 1 setting?", "no")
	o.answer("Copy 1 user?", "")
	redistest.Eventually(t, "the migration to start", func() bool {
		stage, _ := nodes[0].InfoField("migration_stage")
		return stage != "none"
	})
	o.kill()
	policy, users := configOf(nodes[0], "maxmemory-policy"), fmt.Sprint(nodes[0].Must("ACL", "USERS"))
	if policy != "noeviction" || users != "[default]" {
		t.Fatalf("without consent, the cluster has got the policy %s and the users %s", policy, users)
	}

	o = startOperator(t, line)
	o.await("the migration continues")
	o.answer("Copy 1 setting?", "y")
	o.answer("Copy 1 user?", "YES")
	nodes[0].Must("RAFT", "TRANSFER")
	o.answer("Cut over now?", "n")
	o.expectExit(1, "Run the same command again")
	old.Must("SET", "late", "write")

	o = startOperator(t, line)
	o.await("no setting differs")
	o.await("no user differs")
	o.await("Cut over now?")
	leader := nodes[harness.Leader(t, nodes)]
	if leader != nodes[0] {
		leader.Must("RAFT", "TRANSFER", mustStatus(t, nodes[0], "node_id"))
	}
	nodes[0].Kill() // the leader, and the node that the command talks to
	o.say("y")
	o.expectExit(0, "so you can go back to it")
	expectTakenOver(t, old, nodes[1])
	nodes[1].Expect([]string{"late"}, []string{"write"})
}

func mustStatus(t *harness.T, p *harness.Node, name string) string {
	t.Helper()
	value, err := p.Status(name)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

// TestMigrateFindsDifferences changes keys on the old server without replicating the changes, while an application writes.
func TestMigrateFindsDifferences(t *testing.T) { harness.Loopback(t, testMigrateFindsDifferences) }

func testMigrateFindsDifferences(t *harness.T) {
	old, node := startOld(t), startTarget(t)
	unreplicated := func(call string) { old.Must("EVAL", "redis.set_repl(redis.REPL_NONE) redis.call("+call+")", "0") }
	app := startApplication(t, old, node, false)
	t.ExpectRun(1, migrateLine(old, node, ""), "no differences in", "pass --yes")

	unreplicated("'SET', 'greeting', 'other'")
	t.ExpectRun(1, migrateLine(old, node, "--yes"), `database 0, key "greeting": the value differs`, "has not taken over")
	old.Must("SET", "greeting", "hello")
	unreplicated("'ZADD', 'scores', 1, 'only here'") // the application changes this key all the time
	t.ExpectRun(1, migrateLine(old, node, "--yes"), `database 0, key "scores": the value differs`, "has not taken over")
	app.awaitRounds(5)
	if app.moved.Load() {
		t.Fatal("the old server is read-only")
	}

	t.ExpectRun(0, "migrate --cancel -p "+node.Port(), "is canceled")
	t.ExpectRun(0, "migrate --cancel -p "+node.Port(), "is not migrating")
	node.Must("SET", "stray", "1")
	t.ExpectRun(1, migrateLine(old, node, "--overwrite"), "Delete all data in the cluster?", "Nothing was changed")
	t.ExpectRun(0, migrateLine(old, node, "--overwrite --yes"), "The cluster has taken over")
	app.verify(node)
	if score, stray := node.Must("ZSCORE", "scores", "only here"), node.Must("GET", "stray"); score != "1" || stray != nil {
		t.Errorf("after --overwrite, the score is %v and the cluster's own key is %v", score, stray)
	}
}

// TestMigrateCopiesSelectors: ACL LIST shows the patterns of a selector without quotes, so they cannot be passed to ACL SETUSER as they are.
func TestMigrateCopiesSelectors(t *testing.T) {
	harness.Loopback(t, func(t *harness.T) {
		old, node := startOld(t), startTarget(t)
		keys := []string{"f(x)", "(draft", "it's", `say"hi"`}
		for i, key := range keys {
			old.Must("ACL", "SETUSER", fmt.Sprint("user", i), "on", "nopass", "~root)", fmt.Sprintf("(%q +set)", "~"+key), "(~other +get)")
		}
		t.ExpectRun(0, migrateLine(old, node, "--yes"), "copied 4 users")
		for i, key := range keys {
			name := fmt.Sprint("user", i)
			if got := node.Must("ACL", "DRYRUN", name, "SET", key, "1"); got != "OK" {
				t.Errorf("%s may not write %s: %v", name, key, got)
			}
			if got := node.Must("ACL", "DRYRUN", name, "SET", "other", "1"); got == "OK" {
				t.Errorf("%s may write a key of its second selector", name)
			}
		}
	})
}

// TestMigrateWithTLS: the old server must also use TLS when it connects to the cluster.
func TestMigrateWithTLS(t *testing.T) { harness.Loopback(t, testMigrateWithTLS) }

func testMigrateWithTLS(t *harness.T) {
	ca := authority.New(t)
	config, cert, key := harness.SecureClient(t, ca)
	port := t.FreePort()
	serverCert, serverKey := ca.Issue(authority.Leaf{Name: "old"})
	old := startOld(t, "--tls-port", port, "--tls-cert-file", serverCert, "--tls-key-file", serverKey, "--tls-ca-cert-file", ca.File)
	node := t.NewSecureNode("node", config, harness.AvoidElections(harness.SecureFlags(ca, ca, "node")...)...).Start().Ready()
	flags := " --yes --tls --cacert " + ca.File + " --cert " + cert + " --key " + key
	t.ExpectRun(1, migrateLine(old, node, flags), "name the old server's TLS port with rediss://")
	t.ExpectRun(0, "migrate --dry-run --from rediss://127.0.0.1:"+port+" --to "+node.Addr+flags, "The checks have passed")
	t.ExpectRun(1, "compare --with 127.0.0.1:"+port+" --to "+node.Addr+strings.TrimPrefix(flags, " --yes"), "rediss://host:port")
	dir := t.TempDir()
	for name, file := range map[string]string{"ca.crt": ca.File, "tls.crt": cert, "tls.key": key} {
		if err := os.Symlink(file, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("REDRAFT_TLS_DIR", dir)
	t.ExpectRun(0, "migrate --yes --from 127.0.0.1:"+port+" --to "+node.Addr, "The cluster has taken over")
	expectTakenOver(t, old, node)
}

// TestManualCutOverKeepsFieldTTLs: someone who sends REPLICAOF and FAILOVER without setting rdb-version must not lose data either.
func TestManualCutOverKeepsFieldTTLs(t *testing.T) {
	t.Parallel()
	for _, server := range []redistest.Reference{redistest.Redis86, redistest.Valkey91} {
		t.Run(string(server), func(t *testing.T) {
			harness.Loopback(t, func(t *harness.T) {
				old, node := t.StartReference(server), startTarget(t)
				old.MustAll("SET greeting hello", "HSET h a 1 b 2", "HPEXPIREAT h 4000000000000 FIELDS 1 a")
				node.Must("REPLICAOF", "127.0.0.1", old.Port())
				node.AwaitInfo("migration_stage", "streaming")
				old.MustEventually("FAILOVER", "TO", "127.0.0.1", node.Port())
				old.AwaitInfo("master_link_status", "up")
				node.Must("HPEXPIREAT", "h", "4100000000000", "FIELDS", "1", "b")
				expectTakenOver(t, old, node)
				if got := fmt.Sprint(old.Must("HPEXPIRETIME", "h", "FIELDS", "2", "a", "b")); got != "[4000000000000 4100000000000]" {
					t.Errorf("the fields on the old server expire at %s", got)
				}
			})
		})
	}
}
