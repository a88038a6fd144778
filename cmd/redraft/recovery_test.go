package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cluster"
)

// TestLostData: nodes that have lost files must recover their data if they are started as docs/recovery.md describes.
func TestLostData(t *testing.T) {
	t.Parallel()
	nodes := []*process{newNode(t, "node1", "--node-id", "n1").start()}
	for i := 2; i <= 3; i++ {
		nodes = append(nodes, newNode(t, fmt.Sprint("node", i), "--node-id", fmt.Sprint("n", i), "--join", nodes[0].addr).start())
	}
	for _, p := range nodes {
		p.ready()
	}
	awaitVoters(t, nodes[0], 3)
	nodes[0].args = append(nodes[0].args, "--join", nodes[1].addr)
	for _, lost := range []string{"", "group-0/stable.db", "group-0/log", "node.json"} {
		at := leader(t, nodes)
		p, other := nodes[at], nodes[(at+1)%3]
		p.must("SET", "lost", lost)
		p.kill()
		if err := os.RemoveAll(filepath.Join(p.dir(), lost)); err != nil {
			t.Fatal(err)
		}
		p.start().ready()
		if got := p.must("GET", "lost"); got != lost {
			t.Errorf("after the loss of %q the key has the value %v", lost, got)
		}
		awaitVoters(t, other, 3)
	}
}

// TestEmptyDirectoryWithoutJoin: a member has lost its directory, and is started without --join. It has a cluster of its own then, and
// must return to the old one when it is started with --join.
func TestEmptyDirectoryWithoutJoin(t *testing.T) {
	t.Parallel()
	first := newNode(t, "first").start().ready()
	newNode(t, "second", "--join", first.addr).start().ready()
	p := newNode(t, "third", "--node-id", "n3", "--join", first.addr).start().ready()
	awaitVoters(t, first, 3)
	first.must("SET", "a", "1")
	p.kill()
	if err := os.RemoveAll(p.dir()); err != nil {
		t.Fatal(err)
	}
	all := p.args
	p.args = all[:len(all)-2]
	hearingNoCall(p).start().ready().stop()
	p.args = all
	p.start()
	eventually(t, "the node to have the data of the cluster", func() error {
		got, err := p.ask("GET", "a")
		if got != "1" {
			return fmt.Errorf("a = %v, %v", got, err)
		}
		return nil
	})
	awaitVoters(t, first, 3)
}

// TestEmptyDirectoryWithoutID: a member has lost its directory, and is started with neither --join nor --node-id. So it has a new id.
// A start with the old id must say what to do, and that must help.
func TestEmptyDirectoryWithoutID(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3)
	p := nodes[0]
	p.must("SET", "a", "1")
	id, err := p.status("node_id")
	if err != nil {
		t.Fatal(err)
	}
	empty := func() {
		if err := os.RemoveAll(p.dir()); err != nil {
			t.Fatal(err)
		}
	}
	p.kill()
	empty()
	hearingNoCall(p).start().ready().stop()
	p.args = append(p.args, "--node-id", id, "--join", nodes[1].addr)
	refused(t, exec.Command(program, p.args...), "empty the directory first")
	empty()
	if got := p.start().ready().must("GET", "a"); got != "1" {
		t.Errorf("a = %v, want 1", got)
	}
}

// TestRecoverWithOlderVersion: if a node of an older version is left, recover must refuse to go on, and say what to do.
func TestRecoverWithOlderVersion(t *testing.T) {
	t.Parallel()
	err := refuseRecovery(&cluster.Survey{Members: []cluster.Survivor{{Last: 7}, {Intact: true, Undecided: true}}})
	if err == nil || !strings.Contains(err.Error(), "restart it with this version") {
		t.Errorf("refuseRecovery returned %v, want the advice to upgrade the other node", err)
	}
}

// TestForceNewCluster: a single node that has lost data must refuse to start, and name the option that helps. With this option,
// it must start.
func TestForceNewCluster(t *testing.T) {
	t.Parallel()
	p := newNode(t, "node").start().ready()
	p.must("SET", "a", "1")
	id, err := p.status("cluster_id")
	if err != nil {
		t.Fatal(err)
	}
	p.kill()
	if err := os.Remove(filepath.Join(p.dir(), "group-0", "stable.db")); err != nil {
		t.Fatal(err)
	}
	refused(t, exec.Command(program, p.args...), "stable.db: missing", "group-0.damaged-", "docs/recovery.md", "--force-new-cluster "+id)
	p.args = append(p.args, "--force-new-cluster", id)
	for range 2 {
		p.start().ready()
		if got := p.must("GET", "a"); got != "1" {
			t.Errorf("a = %v after the recovery, want 1", got)
		}
		p.stop()
	}
}
