package main

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// TestReplicaofJoins: REPLICAOF with a node of another cluster is --join. With a member it changes nothing.
func TestReplicaofJoins(t *testing.T) {
	t.Parallel()
	first, second := newNode(t, "first").start(), newNode(t, "second").start()
	first.ready().must("SET", "k", "first")
	second.ready().must("SET", "k", "second")
	if _, err := second.ask("REPLICAOF", "127.0.0.1", first.port()); err == nil || !strings.Contains(err.Error(), "holds keys (1)") {
		t.Fatalf("REPLICAOF on a node with a key: %v", err)
	}
	second.must("DEL", "k")
	second.must("REPLICAOF", "127.0.0.1", first.port())
	awaitVoters(t, first, 2)
	second.ready()
	for _, target := range []*process{first, second} {
		second.must("REPLICAOF", "localhost", target.port())
	}
	if got := second.must("APPEND", "k", "!"); got != int64(len("first!")) {
		t.Errorf("APPEND returned %v", got)
	}
}

// TestRefusedSourceIsNotReady: a cluster whose source is refused is not ready. Its nodes still join and restart, and REPLICAOF NO ONE works.
func TestRefusedSourceIsNotReady(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	first := newNode(t, "first").start().ready()
	first.must("REPLICAOF", "127.0.0.1", startShard(t))
	first.awaitOutput("the migration has stopped", 1)
	expectRun(t, 1, "ping --ready --port "+first.port(), "LOADING", "REPLICAOF NO ONE")
	expectRun(t, 0, "ping --port "+first.port(), "PONG")

	nodes := []*process{first, newNode(t, "second", "--join", first.addr).start(), newNode(t, "third", "--join", first.addr).start()}
	awaitVoters(t, first, 3)
	for _, p := range nodes {
		p.awaitSafeToStop()
		p.stop()
		p.start().awaitOutput("ready for clients", 1)
	}
	eventually(t, "REPLICAOF NO ONE", func() error {
		_, err := first.ask("REPLICAOF", "NO", "ONE")
		return err
	})
	for _, p := range nodes {
		expectRun(t, 0, "ping --ready --wait 30s --port "+p.port(), "READY")
	}
}

// startShard starts a node of a Redis Cluster that has no slots, and returns its port.
func startShard(t *testing.T) string {
	t.Helper()
	requirePrograms(t, "redis-server")
	ports, dir := freePorts(t, 2), t.TempDir()
	port := strconv.Itoa(ports[0])
	p := &process{t: t, name: "redis-server", bin: "redis-server", addr: "127.0.0.1:" + port, log: filepath.Join(dir, "redis.log"),
		args: []string{"--bind", "127.0.0.1", "--port", port, "--dir", dir, "--save", "", "--cluster-enabled", "yes",
			"--cluster-port", strconv.Itoa(ports[1])}}
	return p.start().ready().port()
}
