package groups

import (
	"context"
	"testing"

	"github.com/redraftdb/redraft/server/internal/core"
)

// TestCopyWithoutCluster: before Attach there is no cluster. All methods must return zero values.
func TestCopyWithoutCluster(t *testing.T) {
	t.Parallel()
	g := &Copy{node: new(core.Node)}
	if g.DisksFull() || g.clockLag() != 0 || g.LocalCopies(1) != 0 || g.ReplicasWith(1) != 0 {
		t.Error("a method returned another value than zero without a cluster")
	}
}

// A command that begins to wait just after the copy was removed would never be answered.
func TestBlockedAfterRemoval(t *testing.T) {
	t.Parallel()
	g, b := new(Copy), &Blocked{End: make(chan Ending, 1)}
	g.Ctx, g.cancel = context.WithCancel(t.Context())
	g.Use.Closed.Store(true)
	g.cancel()
	g.AddBlocked(b)
	if len(b.End) == 0 || <-b.End != EndLost {
		t.Error("the command still waits")
	}
}
