package membership

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestEmptyNodeIsRejected: an empty node at a member's address must name the command that lets it in, and that command must work.
func TestEmptyNodeIsRejected(t *testing.T) { harness.Simulated(t, testEmptyNodeIsRejected) }

func testEmptyNodeIsRejected(t *harness.T) {
	nodes := t.StartCluster(3)
	p := nodes[2]
	p.Stop()
	p.RemoveDir()
	status := p.Start().Wait()
	if status != 1 || !strings.Contains(p.LogText(), "`redraft member replace "+p.Addr+"`") {
		t.Fatalf("status %d:\n%s", status, p.LogText())
	}
	replace := t.StartSubcommand("member", "replace", p.Addr, "-h", nodes[0].Addr)
	replace.AwaitOutput("waiting for a new node", 1)
	p.Start().Ready()
	if status := replace.Wait(); status != 0 {
		t.Errorf("status %d:\n%s", status, replace.LogText())
	}
}

// TestEmptyNodeWaits: with bootstrap-expect, an empty node at a member's address waits for replace-timeout. Its log, its readiness check
// and the status must name `member replace`, which must end the wait although two members have the address.
func TestEmptyNodeWaits(t *testing.T) { harness.Simulated(t, testEmptyNodeWaits) }

func testEmptyNodeWaits(t *harness.T) {
	harness.ChangesAddresses(t)
	nodes := t.IdenticalNodes()
	for _, p := range nodes {
		p.Args = append(p.Args, "--replace-timeout", "3600000")
		p.Start()
	}
	for _, p := range nodes {
		p.Ready()
	}
	leader := harness.Leader(t, nodes)
	p := nodes[(leader+1)%3]
	p.Kill()
	p.RemoveDir()
	p.Start()
	const advice = "`redraft member replace` does so at once"
	redistest.Eventually(t, "the advice in the log", p.Logs(advice))
	redistest.Eventually(t, "the advice in the leader's log", nodes[leader].Logs("`redraft member replace`"))
	t.ExpectRun(1, "ping --ready "+p.Addr, advice)
	t.ExpectRun(2, "status --json "+p.Addr, advice, "a new node has its address", "`redraft member replace "+p.Addr+"`")

	t.ExpectRun(0, "member replace --timeout 1m -h "+p.Addr+" "+p.Addr, "A new node has replaced "+p.Addr, "3 nodes, and 1 may fail")
	p.Ready().AwaitInfo("raft_wait_reason", "")
}

// TestReplaceWithoutMajority: `member replace` cannot help a cluster that has lost its majority, so it must name the recovery guide.
func TestReplaceWithoutMajority(t *testing.T) { harness.Simulated(t, testReplaceWithoutMajority) }

func testReplaceWithoutMajority(t *harness.T) {
	nodes := t.StartCluster(3)
	nodes[1].Kill()
	nodes[2].Kill()
	t.ExpectRun(1, "member replace --timeout 5s -h "+nodes[0].Addr+" "+nodes[1].Addr, "docs/recovery.md")
}
