package membership

import (
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestWrongPasswordLeavesNoMember: a node that exits because of its requirepass must not stay a member. With the right password it can
// join.
func TestWrongPasswordLeavesNoMember(t *testing.T) {
	harness.Simulated(t, testWrongPasswordLeavesNoMember)
}

func testWrongPasswordLeavesNoMember(t *harness.T) {
	first := withUsualClusterPort(t, t.NewNode("first")).Start().Ready()
	first.Must("SET", "k", "v")
	second := t.NewNode("second", "--join", first.Addr)
	second.RefusedWith([]string{"--requirepass", "PASSWORD"}, "has no such password")
	if members := first.Must("RAFT", "MEMBERS").([]any); len(members) != 1 {
		t.Fatalf("the members are %v", members)
	}
	first.Must("CONFIG", "SET", "requirepass", "PASSWORD")
	for _, wrong := range []string{"OTHER", ""} {
		second.RefusedWith([]string{"--requirepass", wrong}, "differs from the password of the cluster")
		if members, err := first.Authorized("RAFT", "MEMBERS"); err != nil || len(members.([]any)) != 1 {
			t.Fatalf("after requirepass %q the members are %v, %v", wrong, members, err)
		}
	}
	second.Args = append(second.Args, "--requirepass", "PASSWORD")
	redistest.Eventually(t, "the second node to be ready", second.Start().Logs("ready for clients"))
}
