package membership

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestLostData: nodes that have lost files must recover their data if they are started as docs/damaged-node.md describes.
func TestLostData(t *testing.T) { harness.Simulated(t, testLostData) }

func testLostData(t *harness.T) {
	nodes := []*harness.Node{t.NewNode("node1", "--node-id", "n1").Start()}
	for i := 2; i <= 3; i++ {
		nodes = append(nodes, t.NewNode(fmt.Sprint("node", i), "--node-id", fmt.Sprint("n", i), "--join", nodes[0].Addr).Start())
	}
	for _, p := range nodes {
		p.Ready()
	}
	harness.AwaitVoters(t, nodes[0], 3)
	nodes[0].Args = append(nodes[0].Args, "--join", nodes[1].Addr)
	for _, lost := range []string{"", "group-0/stable.db", "group-0/log", "node.json"} {
		at := harness.Leader(t, nodes)
		p := nodes[at]
		other := nodes[(at+1)%3]
		p.Must("SET", "lost", lost)
		p.Kill()
		if err := os.RemoveAll(filepath.Join(p.Dir(), lost)); err != nil {
			t.Fatal(err)
		}
		p.Start().Ready()
		if got := p.Must("GET", "lost"); got != lost {
			t.Errorf("after the loss of %q the key has the value %v", lost, got)
		}
		harness.AwaitVoters(t, other, 3)
	}
}

// TestEmptyDirectoryWithoutJoin: a member has lost its directory, and is started without --join. It then has a cluster of its own, and must
// return to the old one when it is started with --join.
func TestEmptyDirectoryWithoutJoin(t *testing.T) { harness.Simulated(t, testEmptyDirectoryWithoutJoin) }

func testEmptyDirectoryWithoutJoin(t *harness.T) {
	first := t.NewNode("first").Start().Ready()
	t.NewNode("second", "--join", first.Addr).Start().Ready()
	p := t.NewNode("third", "--node-id", "n3", "--join", first.Addr).Start().Ready()
	harness.AwaitVoters(t, first, 3)
	first.Must("SET", "a", "1")
	p.Kill()
	if err := os.RemoveAll(p.Dir()); err != nil {
		t.Fatal(err)
	}
	all := p.Args
	p.Args = all[:len(all)-2]
	hearingNoCall(p).Start().Ready().Stop()
	p.Args = all
	p.Start()
	redistest.Eventually(t, "the node to have the data of the cluster", func() error {
		got, err := p.Ask("GET", "a")
		if got != "1" {
			return fmt.Errorf("a = %v, %v", got, err)
		}
		return nil
	})
	harness.AwaitVoters(t, first, 3)
}

// TestEmptyDirectoryWithoutID: a member has lost its directory, and is started with neither --join nor --node-id. So it has a new id.
// A start with the old id must say what to do, and that must help.
func TestEmptyDirectoryWithoutID(t *testing.T) { harness.Simulated(t, testEmptyDirectoryWithoutID) }

func testEmptyDirectoryWithoutID(t *harness.T) {
	nodes := t.StartCluster(3)
	p := nodes[0]
	p.Must("SET", "a", "1")
	id, err := p.Status("node_id")
	if err != nil {
		t.Fatal(err)
	}
	empty := func() {
		if err := os.RemoveAll(p.Dir()); err != nil {
			t.Fatal(err)
		}
	}
	p.Kill()
	empty()
	hearingNoCall(p).Start().Ready().Stop()
	p.Args = append(p.Args, "--node-id", id, "--join", nodes[1].Addr)
	p.RefusedWith(nil, "empty the directory first")
	empty()
	if got := p.Start().Ready().Must("GET", "a"); got != "1" {
		t.Errorf("a = %v, want 1", got)
	}
}

// TestForceNewCluster: a single node that has lost data must refuse to start, and name the option that helps. With this option,
// it must start.
func TestForceNewCluster(t *testing.T) { harness.Simulated(t, testForceNewCluster) }

func testForceNewCluster(t *harness.T) {
	p := t.NewNode("node").Start().Ready()
	p.Must("SET", "a", "1")
	id, err := p.Status("cluster_id")
	if err != nil {
		t.Fatal(err)
	}
	p.Kill()
	if err := os.Remove(filepath.Join(p.Dir(), "group-0", "stable.db")); err != nil {
		t.Fatal(err)
	}
	p.RefusedWith(nil, "stable.db: missing", "group-0.damaged-", "docs/recovery.md", "--force-new-cluster "+id)
	p.Args = append(p.Args, "--force-new-cluster", id)
	for range 2 {
		p.Start().Ready()
		if got := p.Must("GET", "a"); got != "1" {
			t.Errorf("a = %v after the recovery, want 1", got)
		}
		p.Stop()
	}
}

// TestNewPorts: three nodes come back with other ports, which cannot be derived from each other. The client address in --join is enough.
func TestNewPorts(t *testing.T) { harness.Simulated(t, testNewPorts) }

func testNewPorts(t *harness.T) {
	harness.ChangesAddresses(t)
	nodes := t.StartCluster(3)
	nodes[harness.Leader(t, nodes)].Must("SET", "a", "1")
	for _, p := range nodes {
		p.Stop()
	}
	for _, p := range nodes {
		ports := t.FreePorts(2)
		p.Addr = fmt.Sprint("127.0.0.1:", ports[0])
		p.Args = []string{"--dir", p.Dir(), "--port", fmt.Sprint(ports[0]), "--raft-port", fmt.Sprint(ports[1])}
	}
	for i, p := range nodes {
		p.Args = append(p.Args, "--join", nodes[(i+1)%3].Addr)
		if i == 2 { // the others are not lost, although this node does not know where they are
			redistest.Eventually(t, "a leader", nodes[0].Logs("ready for clients"))
			harness.Refused(t, append([]string{"recover"}, p.Args...), "a majority of the voters is left")
		}
		p.Start()
	}
	for _, p := range nodes {
		if got := p.Ready().Must("GET", "a"); got != "1" {
			t.Errorf("%s: GET returned %v, want 1", p.Name, got)
		}
	}
}
