package interop

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// startBehindProxy starts a node that announces the address of a proxy. The mishap befalls the old server's PSYNC … FAILOVER.
func startBehindProxy(t *harness.T, m mishap) (*harness.Node, *faultyProxy) {
	t.Helper()
	node := startTarget(t, "--announce-host", "127.0.0.2")
	l, err := net.Listen("tcp", "127.0.0.2:"+node.Port())
	if err != nil {
		t.Fatal(err)
	}
	return node, startFaultyProxy(t, l, node.Addr, "FAILOVER", m)
}

// TestMigrateSurvivesLostReply: the cluster takes over, but the old server does not hear of it, as when the leader crashes at that moment.
// The old server then becomes a master again, and must not accept a single write.
func TestMigrateSurvivesLostReply(t *testing.T) {
	harness.Loopback(t, func(t *harness.T) {
		old := startOld(t)
		node, proxy := startBehindProxy(t, loseReply)
		app := startApplication(t, old, node, false)
		t.ExpectRun(0, migrateLine(old, node, "--yes"), "The cluster has taken over")
		if proxy.hits.Load() != 1 {
			t.Errorf("%d replies were lost, want 1", proxy.hits.Load())
		}
		app.verify(node)
		expectTakenOver(t, old, node)
	})
}

// TestMigrateSurvivesStuckFailover: the old server's request never arrives. On its own, the old server would stay paused forever.
func TestMigrateSurvivesStuckFailover(t *testing.T) {
	harness.Loopback(t, testMigrateSurvivesStuckFailover)
}

func testMigrateSurvivesStuckFailover(t *harness.T) {
	old := startOld(t, "--masterauth", "earlier")
	node, proxy := startBehindProxy(t, swallow)
	app := startApplication(t, old, node, false)
	line := migrateLine(old, node, "--yes")
	t.ExpectRun(1, line, "the old server is still the master", "check that it can connect to 127.0.0.2")
	app.awaitRounds(5)
	if password := configOf(old, "masterauth"); app.moved.Load() || password != "earlier" {
		t.Fatalf("the old server is read-only, or its masterauth has become %q", password)
	}

	o := startOperator(t, line) // this run is killed in the middle of the cut-over
	proxy.awaitHits(t, 2)
	o.kill()
	proxy.mishap.Store(int32(noMishap))
	t.ExpectRun(0, line, "an earlier run has begun", "The cluster has taken over")
	app.verify(node)
	expectTakenOver(t, old, node)
}

// TestMigrateAfterBrokenCutOver: if both sides have accepted writes, neither may be overwritten without being asked.
func TestMigrateAfterBrokenCutOver(t *testing.T) {
	harness.Loopback(t, func(t *harness.T) {
		old := startOld(t)
		node, proxy := startBehindProxy(t, loseReply)
		t.ExpectRun(1, migrateLine(old, node, ""), "Cut over now?")
		old.MustEventually("FAILOVER", "TO", "127.0.0.2", node.Port())
		node.AwaitInfo("migration_stage", "none")
		old.MustEventually("SET", "acknowledged", "by the old server")
		proxy.mishap.Store(int32(noMishap))
		expectUnchanged(t, old, node, 1, migrateLine(old, node, "--yes"), "the cluster is not empty")
		t.ExpectRun(0, migrateLine(old, node, "--yes --overwrite"), "The cluster has taken over")
		node.Expect([]string{"acknowledged"}, []string{"by the old server"})
	})
}

// TestMigrateWhileLeaderCrashes kills the leader at a random moment around the cut-over.
func TestMigrateWhileLeaderCrashes(t *testing.T) {
	if !harness.Nightly() {
		t.Skip("skipped without REDRAFT_NIGHTLY=1")
	}
	t.Parallel()
	for round := range 12 {
		t.Run(fmt.Sprint(round), func(t *testing.T) { harness.Loopback(t, testMigrateWhileLeaderCrashes) })
	}
}

func testMigrateWhileLeaderCrashes(t *harness.T) {
	old, nodes := startOld(t), t.StartCluster(3, harness.AvoidElections()...)
	leader := harness.Leader(t, nodes)
	follower := nodes[(leader+1)%3]
	app := startApplication(t, old, follower, false)
	o := startOperator(t, migrateLine(old, nodes[leader], ""))
	o.answer("Cut over now?", "y")
	delay := rand.N(40 * time.Millisecond)
	t.Log("killing the leader after", delay)
	time.Sleep(delay)
	nodes[leader].Kill()
	o.expectExit(0, "so you can go back to it")
	nodes[leader].Start().Ready() // the old server may be attached to it
	app.verify(follower)
	expectTakenOver(t, old, follower)
}

// TestMigrateAfterOldServerIsDemoted: if the old server becomes a replica while the question is open, it must keep the login for its master.
func TestMigrateAfterOldServerIsDemoted(t *testing.T) {
	harness.Loopback(t, func(t *harness.T) {
		old, node := startOld(t, "--masterauth", "earlier"), startTarget(t)
		o := startOperator(t, migrateLine(old, node, ""))
		o.await("Cut over now?")
		old.Must("REPLICAOF", "127.0.0.1", t.FreePort())
		o.say("y")
		o.expectExit(1, "a replica of 127.0.0.1")
		if password := configOf(old, "masterauth"); password != "earlier" {
			t.Error("the old server's masterauth has changed")
		}
	})
}

// TestMigrateSignalDuringCutOver: after Ctrl-C or a lost terminal, the old server must still save its role, and the cluster must forget
// the old server's password.
func TestMigrateSignalDuringCutOver(t *testing.T) {
	t.Parallel()
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGHUP} {
		t.Run(signal.String(), func(t *testing.T) {
			harness.Loopback(t, func(t *harness.T) { testMigrateSignalDuringCutOver(t, signal) })
		})
	}
}

func testMigrateSignalDuringCutOver(t *harness.T, signal syscall.Signal) {
	harness.RequirePrograms(t, "redis-server")
	old := t.NewRedis()
	old.Auth = "old-secret"
	file := t.WriteFile("redis.conf", "requirepass "+old.Auth+"\n")
	old.Args = slices.Insert(old.Args, 0, file)
	old.Start().Loaded()
	node, proxy := startBehindProxy(t, hold)
	t.Setenv("REDRAFT_SOURCE_PASSWORD", old.Auth)
	o := startOperator(t, migrateLine(old, node, "--yes"))
	proxy.awaitHits(t, 1)
	o.signal(signal)
	proxy.mishap.Store(int32(noMishap))
	o.await("The cluster has taken over")
	_ = o.cmd.Wait() // the status depends on how fast the old server reloads its data
	if saved, _ := os.ReadFile(file); !strings.Contains(string(saved), "replicaof 127.0.0.2") {
		t.Errorf("the old server has not saved its role:\n%s", saved)
	}
	if configOf(node, "masterauth") != "" {
		t.Error("the cluster still has the old server's password")
	}
}

// TestMigrateWhenOldServerRestarts: a restart may lose data, so an earlier comparison no longer counts. If the cluster has taken over
// meanwhile, it has the only copy, and the command must not suggest --overwrite.
func TestMigrateWhenOldServerRestarts(t *testing.T) {
	harness.Loopback(t, testMigrateWhenOldServerRestarts)
}

func testMigrateWhenOldServerRestarts(t *harness.T) {
	old := startOld(t)
	node, proxy := startBehindProxy(t, swallow)
	o := startOperator(t, migrateLine(old, node, ""))
	o.await("Cut over now?")
	old.Kill()
	old.Start().Loaded().Must("SET", "greeting", "hello")
	o.say("y")
	o.expectExit(1, "the old server has restarted")

	o = startOperator(t, migrateLine(old, node, "--yes"))
	proxy.awaitHits(t, 1)
	o.signal(syscall.SIGSTOP)
	node.Must("REPLICAOF", "NO", "ONE") // as if the request had arrived
	old.Kill()
	old.Start().Loaded()
	o.signal(syscall.SIGCONT)
	o.expectExit(1, "Point your applications at the cluster")
	expectUnchanged(t, old, node, 1, migrateLine(old, node, "--yes --overwrite"), "has already taken over")
}
