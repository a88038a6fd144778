package cluster

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestRevokedRightsSurviveRestart restarts a node without a leader. Its snapshot has two users that were deleted later: one while the node
// was running, and one while it was down. Neither may read, but an operator must still be able to look at the node.
func TestRevokedRightsSurviveRestart(t *testing.T) {
	harness.Simulated(t, testRevokedRightsSurviveRestart)
}

func testRevokedRightsSurviveRestart(t *harness.T) {
	nodes := t.StartCluster(3, "--read-consistency", "stale", "--request-timeout", "2000")
	p := nodes[harness.LeaderOtherThanLast(t, nodes)]
	last := nodes[2]
	last.MustAll("SET card 4111", "ACL SETUSER early on >one ~* +@all", "ACL SETUSER late on >two ~* +@all", "SAVE",
		"ACL DELUSER early", "ACL SETUSER operator on >three +@all")
	as(t, last, "late", "two", "GET card", "4111")
	last.Stop()
	p.Must("ACL", "DELUSER", "late")
	nodes[0].Kill()
	nodes[1].Kill()

	last.Start()
	redistest.Eventually(t, "the node to load its data", func() error {
		_, err := last.Ask("PING")
		return err
	})
	for _, c := range []struct{ user, password, line, want string }{
		{"early", "one", "PING", "WRONGPASS"},
		{"late", "two", "GET card", "CLUSTERDOWN"},
		{"late", "two", "EVAL_RO return(redis.call('GET','card')) 0", "CLUSTERDOWN"},
		{"late", "two", "CONFIG GET requirepass", "CLUSTERDOWN"},
		{"late", "two", "ACL LIST", "CLUSTERDOWN"},
		{"late", "two", "SLOWLOG GET", "CLUSTERDOWN"},
		{"default", "any", "CONFIG GET read-consistency", "stale"},
		{"operator", "three", "INFO raft", "raft_joined:0"},
		{"default", "any", "GET card", "4111"},
	} {
		if got := attempt(last, c.user, c.password, strings.Fields(c.line)...); !strings.Contains(got, c.want) {
			t.Errorf("%s as %s returned %q, want %s", c.line, c.user, got, c.want)
		}
	}
}
