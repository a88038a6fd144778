package cluster

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/compaction"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/internal/undo"
	"github.com/redraftdb/redraft/cluster/periodic"
)

// TestHistoryDelay: an export waits only for HistoryDelay. An early check of the disk, as after a snapshot, must not put off the next one.
func TestHistoryDelay(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		n := newTestCluster(t, 1, nil).leader()
		g := n.groups()[0]
		for phase := 10 * time.Millisecond; phase < compaction.SpaceInterval; phase += 50 * time.Millisecond {
			time.Sleep(periodic.UntilNextMultiple(compaction.SpaceInterval) + phase)
			g.space.Notify()
			time.Sleep(time.Millisecond)
			n.put("a=1")
			applied := n.Status(0).Applied
			time.Sleep(HistoryDelay)
			if h, err := undo.ReadHistory(g.dir.Stores()); err != nil || h.Last < applied {
				t.Errorf("%v after a full second: the history ends with entry %d of %d, error %v", phase, h.Last, applied, err)
			}
		}
	})
}
