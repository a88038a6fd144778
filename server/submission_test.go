package server

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// TestClusterWithoutSubmissions: a Cluster that has only the methods of the interface must get writes through Propose and Forward.
func TestClusterWithoutSubmissions(t *testing.T) {
	t.Parallel()
	onLeaderAndFollower(t, func(t testing.TB, _, n *node) {
		setCluster(n.srv, struct{ Cluster }{n.cluster})
		c := n.dial()
		c.send("set a 1", "incr a", "get a")
		c.expectReplies("+OK", ":2", "2")
		c.send("bgsave", "bgsave cancel") // only an optional method can cancel a snapshot
		c.expectReplies("+Background saving started", "-"+errs.NoSave)
		redistest.Eventually(t, "the snapshot", func() bool { return n.cluster.Status(0).Snapshots == 1 })
	})
}
