package interop

import (
	"fmt"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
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
	redistest.Eventually(t, "the second FAILOVER", func() bool { return proxy.hits.Load() == 2 })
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
