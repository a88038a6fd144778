package main

import (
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
