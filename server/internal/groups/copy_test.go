package groups

import (
	"testing"

	"github.com/redraftdb/redraft/server/internal/core"
)

// TestCopyWithoutCluster: before Attach there is no cluster. All methods must return zero values.
func TestCopyWithoutCluster(t *testing.T) {
	t.Parallel()
	g := &Copy{node: new(core.Node)}
	if g.DisksFull() || g.ClockLag() != 0 || g.LocalCopies(1) != 0 || g.ReplicasWith(1) != 0 {
		t.Error("a method returned another value than zero without a cluster")
	}
}
