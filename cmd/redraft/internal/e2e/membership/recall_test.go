package membership

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// hearingNoCall lets a node create a cluster at once, and ignore the members of its old cluster.
func hearingNoCall(p *harness.Node) *harness.Node {
	p.Env = append(p.Env, cmdline.FirstWaitVariable+"=0s")
	return p
}

// expectReturn empties the first node, and starts it with the same flags. It must come back as the member that it was.
func expectReturn(t *harness.T, nodes []*harness.Node) {
	t.Helper()
	first := nodes[0]
	first.Must("SET", "k", "before")
	id, _ := first.Status("node_id")
	harness.ExpectNoWriteAlone(first.Emptied().Start(), nodes[1])
	if got := first.Must("GET", "k"); got != "before" {
		t.Fatalf("k is %v on the emptied node", got)
	}
	if now, _ := first.Status("node_id"); now != id {
		t.Errorf("the node has the id %s, and had %s", now, id)
	}
	harness.AwaitVoters(t, first, len(nodes))
}

// TestEmptiedFirstNode: the first node has no --join. It leads when it is emptied, so the others are in an election when it starts.
func TestEmptiedFirstNode(t *testing.T) { harness.Simulated(t, testEmptiedFirstNode) }

func testEmptiedFirstNode(t *harness.T) {
	nodes := t.StartCluster(3, "--cluster-secret", "secret")
	expectReturn(t, nodes)
	harness.Agree(t, nodes)
}

// TestEmptiedFirstNodeOfStoppedCluster: all nodes start at the same time, as those of `redraft dev` do. The others first ask the emptied
// node, and elect a leader only afterwards.
func TestEmptiedFirstNodeOfStoppedCluster(t *testing.T) {
	harness.Simulated(t, testEmptiedFirstNodeOfStoppedCluster)
}

func testEmptiedFirstNodeOfStoppedCluster(t *harness.T) {
	nodes := t.StartCluster(3)
	nodes[0].Must("SET", "k", "before")
	harness.Agree(t, nodes)
	awaitSavedMembers(t, nodes)
	nodes[1].Kill()
	nodes[2].Kill()
	nodes[0].Emptied()
	for _, p := range nodes {
		p.Start()
	}
	for _, p := range nodes {
		p.Ready().Expect([]string{"k"}, []string{"before"})
	}
}

// awaitSavedMembers waits until each node has all nodes as voters in its node.json.
func awaitSavedMembers(t *harness.T, nodes []*harness.Node) {
	t.Helper()
	for _, p := range nodes {
		redistest.Eventually(t, p.Name+" to save the members", func() error {
			if b, _ := os.ReadFile(filepath.Join(p.Dir(), "node.json")); strings.Count(string(b), `"voter"`) != len(nodes) {
				return errors.New(string(b))
			}
			return nil
		})
	}
}

// TestEmptiedFirstNodeWithoutLeader: only one other member runs. The emptied node must wait, even if it has a backup to restore.
func TestEmptiedFirstNodeWithoutLeader(t *testing.T) {
	harness.Simulated(t, testEmptiedFirstNodeWithoutLeader)
}

func testEmptiedFirstNodeWithoutLeader(t *harness.T) {
	nodes := t.StartCluster(3)
	first, usual := nodes[0], nodes[0].Args
	file := filepath.Join(t.TempDir(), "backup.rdb")
	t.MustRun("backup", "--from", first.Addr, file)
	first.Must("SET", "k", "before")
	harness.Agree(t, nodes)
	nodes[1].Kill()

	first.Args = slices.Concat(usual, []string{"--restore", file})
	redistest.Eventually(t, "the advice", first.Emptied().Start().Logs("does not serve a new cluster"))
	first.Args = usual
	redistest.Eventually(t, "the node to wait", first.Emptied().Start().Logs("this node joins that cluster"))
	first.AwaitInfo("raft_wait_reason", "the node cannot join its cluster: the cluster has no leader; its log has the details")
	first.ExpectError("LOADING", "SET", "k", "lost")
	nodes[1].Start()
	first.Ready().Expect([]string{"k"}, []string{"before"})
}

// startSecondMaster returns a cluster whose nodes have all stopped. Then its first node was emptied, and has created a new cluster.
func startSecondMaster(t *harness.T) []*harness.Node {
	nodes := t.StartCluster(3)
	nodes[0].Must("SET", "k", "before")
	harness.Agree(t, nodes)
	awaitSavedMembers(t, nodes)
	nodes[1].Kill()
	nodes[2].Kill()
	nodes[0].Emptied().Start().Ready()
	return nodes
}

// TestEmptySecondMaster: the old members start after the emptied node has created a cluster. Although their --join names that node, they
// must start, and it must return to them.
func TestEmptySecondMaster(t *testing.T) { harness.Simulated(t, testEmptySecondMaster) }

func testEmptySecondMaster(t *harness.T) {
	nodes := startSecondMaster(t)
	nodes[0].Must("SAVE") // the node must not take its dump.rdb for the rest of a lost member
	nodes[1].Start()
	redistest.Eventually(t, "the node to wait", nodes[0].Logs("this node joins that cluster"))
	nodes[0].ExpectError("LOADING", "SET", "k", "lost")
	nodes[2].Start()
	for _, p := range nodes {
		p.Ready().Expect([]string{"k"}, []string{"before"})
	}
	harness.AwaitVoters(t, nodes[0], 3)
}

// TestSecondMasterWithData: the emptied node has acknowledged a write when an old member contacts it. It must stop for good, and keep the
// write until the operator decides. The member has no --join, so it makes contact only when it runs.
func TestSecondMasterWithData(t *testing.T) { harness.Simulated(t, testSecondMasterWithData) }

func testSecondMasterWithData(t *harness.T) {
	nodes := startSecondMaster(t)
	first, member := nodes[0], nodes[1]
	first.Must("SET", "k", "meanwhile")
	join := slices.Index(member.Args, "--join")
	member.Args = slices.Delete(member.Args, join, join+2)
	member.Start()
	if status := first.Wait(); status != 1 {
		t.Fatalf("status %d:\n%s", status, first.LogText())
	}
	member.Kill()
	first.RefusedWith(nil, "an older cluster has a member", "keys (1)", "redraft fork")

	t.MustRun("fork", "--dir", first.Dir(), "rescued")
	first.Start().Ready()
	member.Start()
	first.AwaitOutput("belongs to another cluster", 4)
	first.Expect([]string{"k"}, []string{"meanwhile"})
}

// TestEmptiedFounder: the nodes have bootstrap-expect and fixed ids, as in Kubernetes. The node that created the cluster is emptied.
func TestEmptiedFounder(t *testing.T) { harness.Simulated(t, testEmptiedFounder) }

func testEmptiedFounder(t *harness.T) {
	nodes := t.IdenticalNodes()
	for _, p := range nodes {
		p.Args = append(p.Args, harness.AvoidElections("--node-id", p.Name, "--replace-timeout", "600000")...)
		p.Start()
	}
	for _, p := range nodes {
		p.Ready()
	}
	harness.AwaitVoters(t, nodes[0], 3)
	founder := harness.Leader(t, nodes)
	nodes[0], nodes[founder] = nodes[founder], nodes[0]
	expectReturn(t, nodes)
}

// TestRestoreBesideCluster: a member's directory is filled from a backup while the others run. The node must not serve, however the
// backup gets there. When only a minority is left, it must.
func TestRestoreBesideCluster(t *testing.T) { harness.Simulated(t, testRestoreBesideCluster) }

func testRestoreBesideCluster(t *harness.T) {
	nodes := t.StartCluster(3)
	first := nodes[0]
	file := filepath.Join(t.TempDir(), "backup.rdb")
	tool := func(args ...string) {
		t.Helper()
		_, errs, status := t.Redraft(args...)
		if status != 0 {
			t.Fatalf("%q: %s", args, errs)
		}
	}
	first.Must("SET", "k", "old")
	tool("backup", "--from", first.Addr, file)
	first.Must("SET", "k", "new")
	usual := first.Args

	first.Args = slices.Concat(usual, []string{"--restore", file})
	if answer, err := first.Emptied().Start().FirstReply("SET", "k", "lost"); err == nil ||
		!strings.HasPrefix(err.Error(), "LOADING") {
		t.Fatalf("a write to the restored node: %v, %v, want LOADING", answer, err)
	}
	redistest.Eventually(t, "the advice", first.Logs("stop all its nodes"))
	first.AwaitInfo("raft_wait_reason",
		"the node serves no new cluster, because a running one has a member at its address; its log has the details")
	_, _, status := t.Redraft("ping", "--port", first.Port(), "--ready")
	if status == 0 {
		t.Error("the restored node is ready")
	}
	first.Stop()

	first.Args = usual
	tool(slices.Concat([]string{"restore", "--from", file, "--to-latest"}, usual)...)
	redistest.Eventually(t, "the advice after redraft restore", first.Start().Logs("stop all its nodes"))
	first.Stop()

	nodes[1].Expect([]string{"k"}, []string{"new"})
	nodes[2].Kill()
	first.Start().Ready().Expect([]string{"k"}, []string{"old"})
}

// TestEmptiedFirstNodeOverTLS: the nodes have certificates instead of a secret.
func TestEmptiedFirstNodeOverTLS(t *testing.T) { harness.Simulated(t, testEmptiedFirstNodeOverTLS) }

func testEmptiedFirstNodeOverTLS(t *harness.T) {
	ca := authority.New(t)
	cert, key := ca.Issue(authority.Leaf{Name: "node"})
	expectReturn(t, t.StartCluster(3, "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", ca.File, "--tls-cluster", "yes"))
}

// TestEmptiedFirstNodeOfSpreadCluster: the node must also return to its data groups.
func TestEmptiedFirstNodeOfSpreadCluster(t *testing.T) {
	harness.Simulated(t, testEmptiedFirstNodeOfSpreadCluster)
}

func testEmptiedFirstNodeOfSpreadCluster(t *harness.T) {
	c := t.StartSpread(3)
	c.Fill(100)
	expectReturn(t, c.Running())
	c.Settle()
	c.Verify(c.Running()[0], 100)
}
