package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/identity/authority"
)

// asInProduction lets a node wait at its first start for as long as it does outside of tests.
func asInProduction(p *process) *process {
	p.env = append(p.env, firstWaitVariable+"=")
	return p
}

// hearingNoCall lets a node create a cluster at once, as one that is cut off from its old cluster does after its wait.
func hearingNoCall(p *process) *process {
	p.env = append(p.env, firstWaitVariable+"=0s")
	return p
}

// emptied kills a node, and removes its directory.
func emptied(p *process) *process {
	p.t.Helper()
	p.kill()
	return asInProduction(p.removeDir())
}

// removeDir removes the directory of a node that does not run.
func (p *process) removeDir() *process {
	p.t.Helper()
	if err := os.RemoveAll(p.dir()); err != nil {
		p.t.Fatal(err)
	}
	return p
}

// firstReply sends a command as soon as the port of a starting node is open, and returns the reply.
func firstReply(p *process, words ...string) (any, error) {
	p.t.Helper()
	var c *client
	eventually(p.t, p.name+" to listen", func() (err error) {
		c, err = p.connect()
		return err
	})
	defer c.close()
	return c.do(words...)
}

// expectNoWriteAlone writes to an emptied node from the moment at which it starts, until it is ready. The first write that it acknowledges
// must reach another node.
func expectNoWriteAlone(p, other *process) {
	p.t.Helper()
	_, err := firstReply(p, "SET", "early", p.name)
	if err != nil && !strings.HasPrefix(err.Error(), "LOADING") {
		p.t.Errorf("the first write: %v", err)
	}
	eventually(p.t, p.name+" to acknowledge a write", func() error {
		if err != nil {
			_, err = p.ask("SET", "early", p.name)
		}
		return err
	})
	p.ready()
	other.ready().expect([]string{"early"}, []string{p.name})
	other.must("DEL", "early")
}

// expectReturn empties the first node, and starts it with the same flags. It must come back as the member that it was.
func expectReturn(t *testing.T, nodes []*process) {
	t.Helper()
	first := nodes[0]
	first.must("SET", "k", "before")
	id, _ := first.status("node_id")
	expectNoWriteAlone(emptied(first).start(), nodes[1])
	if got := first.must("GET", "k"); got != "before" {
		t.Fatalf("k is %v on the emptied node", got)
	}
	if now, _ := first.status("node_id"); now != id {
		t.Errorf("the node has the id %s, and had %s", now, id)
	}
	awaitVoters(t, first, len(nodes))
}

// TestEmptiedFirstNode: the first node has no --join. It leads when it is emptied, so the others are in an election when it starts.
func TestEmptiedFirstNode(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, "--cluster-secret", "secret")
	expectReturn(t, nodes)
	agree(t, nodes)
}

// TestEmptiedFirstNodeOfStoppedCluster: all nodes start at the same time, as those of `redraft dev` do. The others first ask the emptied
// node, and elect a leader only afterwards.
func TestEmptiedFirstNodeOfStoppedCluster(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3)
	nodes[0].must("SET", "k", "before")
	agree(t, nodes)
	for _, p := range nodes[1:] {
		eventually(t, p.name+" to save the members", func() error {
			if b, _ := os.ReadFile(filepath.Join(p.dir(), "node.json")); strings.Count(string(b), `"voter"`) != len(nodes) {
				return errors.New(string(b))
			}
			return nil
		})
	}
	nodes[1].kill()
	nodes[2].kill()
	emptied(nodes[0])
	for _, p := range nodes {
		p.start()
	}
	for _, p := range nodes {
		p.ready().expect([]string{"k"}, []string{"before"})
	}
}

// TestEmptiedFounder: the nodes have bootstrap-expect and fixed ids, as in Kubernetes. The one that has founded the cluster is emptied.
func TestEmptiedFounder(t *testing.T) {
	t.Parallel()
	nodes := identicalNodes(t)
	for _, p := range nodes {
		p.args = append(p.args, avoidElections("--node-id", p.name, "--replace-timeout", "600000")...)
		p.start()
	}
	for _, p := range nodes {
		p.ready()
	}
	awaitVoters(t, nodes[0], 3)
	founder := leader(t, nodes)
	nodes[0], nodes[founder] = nodes[founder], nodes[0]
	expectReturn(t, nodes)
}

// TestRestoreBesideCluster: a member's directory is filled from a backup while the others run. The node must not serve, however the
// backup gets there. When only a minority is left, it must.
func TestRestoreBesideCluster(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3)
	first, file := nodes[0], filepath.Join(t.TempDir(), "backup.rdb")
	tool := func(args ...string) {
		t.Helper()
		if _, errs, status := execute(t, nil, program, args...); status != 0 {
			t.Fatalf("%q: %s", args, errs)
		}
	}
	first.must("SET", "k", "old")
	tool("backup", "--from", first.addr, file)
	first.must("SET", "k", "new")
	usual := first.args

	first.args = slices.Concat(usual, []string{"--restore", file})
	if answer, err := firstReply(emptied(first).start(), "SET", "k", "lost"); err == nil || !strings.HasPrefix(err.Error(), "LOADING") {
		t.Fatalf("a write to the restored node: %v, %v, want LOADING", answer, err)
	}
	eventually(t, "the advice", first.logs("stop all its nodes"))
	if _, _, status := execute(t, nil, program, "ping", "--port", first.port(), "--ready"); status == 0 {
		t.Error("the restored node is ready")
	}
	first.stop()

	first.args = usual
	tool(slices.Concat([]string{"restore", "--from", file, "--to-latest"}, usual)...)
	eventually(t, "the advice after redraft restore", first.start().logs("stop all its nodes"))
	first.stop()

	nodes[1].expect([]string{"k"}, []string{"new"})
	nodes[2].kill()
	first.start().ready().expect([]string{"k"}, []string{"old"})
}

// TestEmptiedFirstNodeOverTLS: the nodes have certificates instead of a secret.
func TestEmptiedFirstNodeOverTLS(t *testing.T) {
	t.Parallel()
	ca := authority.New(t)
	cert, key := ca.Issue(authority.Leaf{Name: "node"})
	expectReturn(t, startCluster(t, 3, "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", ca.File, "--tls-cluster", "yes"))
}

// TestEmptiedFirstNodeOfSpreadCluster: the node must also return to its data groups.
func TestEmptiedFirstNodeOfSpreadCluster(t *testing.T) {
	t.Parallel()
	c := startSpread(t, 3)
	c.fill(100)
	expectReturn(t, c.running())
	c.settle()
	c.verify(c.running()[0], 100)
}

// TestEmptiedNodeOfPreviousVersion: a leader of that version does not say where it is. An emptied node must find it all the same, if it has
// its old id, or the same cluster port as the leader.
func TestEmptiedNodeOfPreviousVersion(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	old := buildOld(t, lastOfLevel[len(lastOfLevel)-1])
	first, withID, samePort := newNode(t, "first"), newNode(t, "id", "--node-id", "fixed"), newNode(t, "port")
	samePort.args = slices.Concat(first.args, []string{"--bind", "127.0.0.2", "--dir", samePort.dir()})
	samePort.addr = "127.0.0.2:" + first.port()
	first.bin = old
	first.start().ready().must("SET", "k", "v")
	for _, p := range []*process{withID, samePort} {
		usual := append(p.args, "--replica", "yes") // so that the first node stays the leader
		p.bin, p.args = old, slices.Concat(usual, []string{"--join", first.addr})
		p.start().ready()
		p.bin, p.args = program, usual
		emptied(p).start().ready().expect([]string{"k"}, []string{"v"})
	}
}

func TestFirstWait(t *testing.T) {
	if got := firstWait(300*time.Millisecond, ""); got != 750*time.Millisecond {
		t.Errorf("with the default timeouts a first start waits for %v, and the docs say 0.75 s", got)
	}
}
