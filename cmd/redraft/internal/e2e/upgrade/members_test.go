package upgrade

import (
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestMembersWithPreviousLeader: a leader of version 0.1 does not accept forwarded changes. The follower says so, and `redraft member` goes
// to the leader.
func TestMembersWithPreviousLeader(t *testing.T) { harness.Processes(t, testMembersWithPreviousLeader) }

func testMembersWithPreviousLeader(t *harness.T) {
	harness.SkipIfShort(t)
	old := t.NewNode("old", harness.AvoidElections()...)
	old.Bin = t.OldProgram(harness.Version01())
	old.Start().Ready()
	p := t.NewNode("new", harness.AvoidElections("--join", old.Addr)...).Start().Ready()
	harness.AwaitVoters(t, p, 2)
	p.ExpectError("ask the leader at "+old.Addr, "RAFT", "TRANSFER")
	t.ExpectRun(0, "member transfer -p "+p.Port(), p.Addr+" is the leader")
	t.ExpectRun(1, "member remove -p "+p.Port(), "name a node")
	t.ExpectRun(1, "member replace --timeout 1s -p "+p.Port()+" "+old.Addr+" new", "not done after 1s")
	t.ExpectRun(0, "member remove -p "+old.Port()+" "+old.Addr, "The cluster has one node")
}
