package membership

import (
	"net/http"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestSafeToStop: the command, the probe and the metric say no from the moment another node is killed until it is back.
func TestSafeToStop(t *testing.T) { harness.Simulated(t, testSafeToStop) }

func testSafeToStop(t *harness.T) {
	nodes := t.MonitoredCluster(harness.AvoidElections()...)
	first, second, third := nodes[0], nodes[1], nodes[2]
	for _, p := range nodes {
		p.AwaitSafeToStop()
	}
	second.AwaitPath("/safe-to-stop", http.StatusOK, "safe to stop")
	second.AwaitPath("/metrics", http.StatusOK, "\nredraft_safe_to_stop 1\n")

	third.Kill()
	t.ExpectRun(1, "ping --safe-to-stop --port "+first.Port(), "not safe to stop: the cluster needs 2 of its 3 voters",
		third.Addr+" does not answer")
	second.AwaitPath("/safe-to-stop", http.StatusServiceUnavailable, third.Addr+" does not answer")
	second.AwaitPath("/metrics", http.StatusOK, "\nredraft_safe_to_stop 0\n")
	second.AwaitPath("/readyz", http.StatusOK, "ready")

	third.Start()
	first.AwaitSafeToStop()
}

// TestSafeToStopWithFewVoters: a cluster of one or two voters needs each of them, but does not need a non-voter.
func TestSafeToStopWithFewVoters(t *testing.T) { harness.Simulated(t, testSafeToStopWithFewVoters) }

func testSafeToStopWithFewVoters(t *harness.T) {
	first := t.NewNode("node1", harness.AvoidElections()...).Start().Ready()
	second := t.NewNode("node2", harness.AvoidElections("--join", first.Addr)...).Start().Ready()
	harness.AwaitVoters(t, first, 2)
	t.ExpectRun(1, "ping --safe-to-stop --port "+first.Port(), "only two voters")
	first.Must("RAFT", "DEMOTE", second.Addr)
	second.AwaitSafeToStop()
	t.ExpectRun(1, "ping --safe-to-stop --wait 1s --port "+first.Port(), "the cluster has no other voter")
	t.ExpectRun(1, "ping --safe-to-stop --wait -1s", "must not be negative")
}

// TestSafeToStopWithMinReplicas: a node is needed if writes would be rejected without it, even if it has no vote.
func TestSafeToStopWithMinReplicas(t *testing.T) { harness.Simulated(t, testSafeToStopWithMinReplicas) }

func testSafeToStopWithMinReplicas(t *harness.T) {
	nodes := t.StartCluster(3)
	nodes[0].Must("CONFIG", "SET", "min-replicas-to-write", "2")
	for _, p := range nodes {
		t.ExpectRun(1, "ping --safe-to-stop --port "+p.Port(), "1 of the 2 followers that min-replicas-to-write requires")
	}
	replica := t.NewNode("replica", "--join", nodes[0].Addr, "--replica", "yes").Start().Ready()
	nodes[1].AwaitSafeToStop()
	nodes[1].Stop()
	t.ExpectRun(1, "ping --safe-to-stop --wait 3s --port "+replica.Port(), "min-replicas-to-write")
}

// TestReplaceOneAfterTheOther replaces two nodes of a sharded cluster, and waits only for the signal in between.
func TestReplaceOneAfterTheOther(t *testing.T) { harness.Simulated(t, testReplaceOneAfterTheOther) }

func testReplaceOneAfterTheOther(t *harness.T) {
	harness.SkipIfShort(t)
	const keys = 300
	c := t.StartSpread(3)
	c.Fill(keys)
	first, second, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	third.Kill()
	c.AwaitRemoval(third)
	c.Add()
	second.AwaitSafeToStop()
	second.Kill()
	redistest.Eventually(t, "all groups to answer", func() error {
		_, err := first.Ask("DBSIZE")
		return err
	})
	c.Verify(first, keys)
}
