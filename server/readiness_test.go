package server

import (
	"context"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/internal/errs"
)

// TestReadyDuringMigration: RAFT READY and CheckReady fail exactly while a migration makes clients get LOADING.
func TestReadyDuringMigration(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, source := start(t), deadAddress(t)
		nodes := []*node{n, n.follower()}
		c := n.dial()
		expectReason := func(want string) {
			t.Helper()
			for _, n := range nodes {
				c, err := n.dial(), n.srv.CheckReady(context.Background())
				loading := c.do("get k") == "-"+errs.Loading
				ready := c.do("raft ready")
				switch {
				case want == "" && (loading || err != nil || ready != "+OK"):
					t.Errorf("LOADING: %v, CheckReady: %v, RAFT READY: %s; want a node that is ready", loading, err, ready)
				case want != "" && (!loading || err == nil || !strings.Contains(err.Error(), want) || ready != "-LOADING "+err.Error()):
					t.Errorf("LOADING: %v, CheckReady: %v, RAFT READY: %s; want the reason %q", loading, err, ready, want)
				}
			}
		}
		stop := func() {
			t.Helper()
			n.cluster.applyItems(n.cluster.m.Source().Stop("refused"))
		}
		c.expect("replicaof "+source, "+OK")
		expectReason("is loading the data")
		stop()
		expectReason("REPLICAOF NO ONE")
		c.expect("replicaof no one", "+OK")
		expectReason("")

		c.expect("replicaof "+source, "+OK")
		n.finishLoad()
		expectReason("")
		stop() // the data is kept, and clients can read it
		expectReason("")
	})
}
