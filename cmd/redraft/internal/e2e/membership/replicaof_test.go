package membership

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestReplicaofJoins: REPLICAOF with a node of another cluster is --join. With a member it changes nothing.
func TestReplicaofJoins(t *testing.T) { harness.Processes(t, testReplicaofJoins) }

func testReplicaofJoins(t *harness.T) {
	t.NeedsRealTime("a restart by exec")
	first, second := t.NewNode("first").Start(), t.NewNode("second").Start()
	first.Ready().Must("SET", "k", "first")
	second.Ready().Must("SET", "k", "second")
	if _, err := second.Ask("REPLICAOF", "127.0.0.1", first.Port()); err == nil || !strings.Contains(err.Error(), "holds keys (1)") {
		t.Fatalf("REPLICAOF on a node with a key: %v", err)
	}
	second.Must("DEL", "k")
	second.Must("REPLICAOF", "127.0.0.1", first.Port())
	harness.AwaitVoters(t, first, 2)
	second.Ready()
	for _, target := range []*harness.Node{first, second} {
		second.Must("REPLICAOF", "localhost", target.Port())
	}
	if got := second.Must("APPEND", "k", "!"); got != int64(len("first!")) {
		t.Errorf("APPEND returned %v", got)
	}
}

// TestRefusedSourceIsNotReady: a cluster whose source is refused is not ready. Its nodes still join and restart, and REPLICAOF NO ONE
// works.
func TestRefusedSourceIsNotReady(t *testing.T) { harness.Loopback(t, testRefusedSourceIsNotReady) }

func testRefusedSourceIsNotReady(t *harness.T) {
	harness.SkipIfShort(t)
	first := t.NewNode("first").Start().Ready()
	first.Must("REPLICAOF", "127.0.0.1", startShard(t))
	first.AwaitOutput("the migration has stopped", 1)
	t.ExpectRun(1, "ping --ready --port "+first.Port(), "LOADING", "REPLICAOF NO ONE")
	t.ExpectRun(0, "ping --port "+first.Port(), "PONG")

	nodes := []*harness.Node{first, t.NewNode("second", "--join", first.Addr).Start(), t.NewNode("third", "--join", first.Addr).Start()}
	harness.AwaitVoters(t, first, 3)
	for _, p := range nodes {
		p.AwaitSafeToStop()
		p.Stop()
		p.Start().AwaitOutput("ready for clients", 1)
	}
	redistest.Eventually(t, "REPLICAOF NO ONE", func() error {
		_, err := first.Ask("REPLICAOF", "NO", "ONE")
		return err
	})
	for _, p := range nodes {
		t.ExpectRun(0, "ping --ready --wait 30s --port "+p.Port(), "READY")
	}
}

// startShard starts a node of a Redis Cluster that has no slots, and returns its port.
func startShard(t *harness.T) string {
	t.Helper()
	harness.RequirePrograms(t, "redis-server")
	ports := t.FreePorts(2)
	dir := t.TempDir()
	port := strconv.Itoa(ports[0])
	p := &harness.Node{T: t, Name: "redis-server", Bin: "redis-server", Addr: "127.0.0.1:" + port, Log: filepath.Join(dir, "redis.log"),
		Args: []string{"--bind", "127.0.0.1", "--port", port, "--dir", dir, "--save", "", "--cluster-enabled", "yes",
			"--cluster-port", strconv.Itoa(ports[1])}}
	return p.Start().Ready().Port()
}
