package cluster

import (
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// warnings collects the lines of a log.
type warnings struct {
	mu    sync.Mutex
	lines strings.Builder
}

func (w *warnings) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lines.Write(line)
}

func (w *warnings) has(text string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Contains(w.lines.String(), text)
}

// TestRunningMemberIsNoOutage: a member of a data group whose node runs, and has not opened its copy, is not said to be gone.
func TestRunningMemberIsNoOutage(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var log warnings
		c := newTestCluster(t, 2, func(o *Options) {
			avoidElections(o)
			o.Log = slog.New(slog.NewTextHandler(&log, nil))
		})
		leader, other := c.nodes[0], c.nodes[1]
		newTestGroup(t, 1, leader).onLeader(c, func(n *testNode) error { return n.AddMember(testContext(t), 1, other.ID(), other.Addr()) })
		redistest.Eventually(t, "a line about the member", func() bool { return log.has("does not answer") || log.has("runs, but") })
		if log.has("RAFT REMOVE") {
			t.Fatal("the leader advises to remove a node that runs")
		}
		other.kill()
		redistest.Eventually(t, "a warning about the stopped node", func() bool { return log.has("member replace`\" group=1") })
	})
}
