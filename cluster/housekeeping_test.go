package cluster

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

func TestPauseIsNotHangingDisk(t *testing.T) {
	var awake awakeTime
	began := time.Unix(1000, 0)
	for i := range time.Duration(100) {
		awake.tick(began.Add(i * housekeepingInterval))
	}
	if !awake.since.Equal(began) {
		t.Errorf("without a pause, the process is awake since %v, want %v", awake.since, began)
	}
	resumed := awake.last.Add(diskTimeoutDefault)
	awake.tick(resumed)
	if !awake.since.Equal(resumed) {
		t.Errorf("after a pause, the process is awake since %v, want %v", awake.since, resumed)
	}
}

// TestPauseDuringWrite: a node is paused in the middle of a write to its disk, and of a round of housekeeping. It stops only if the write
// goes on hanging afterwards.
func TestPauseDuringWrite(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		const diskTimeout = time.Second
		c, disks := newDiskCluster(t, 3, func(o *Options) { o.diskTimeout = diskTimeout })
		n := c.followers()[0]
		time.Sleep(2 * diskTimeout)
		disks[n].Hang()
		c.put("a=1")
		n.machine.housekeeping.Lock()
		time.Sleep(2 * pauseAfter)
		n.machine.housekeeping.Unlock()
		time.Sleep(diskTimeout / 2)
		if errs := n.fatalErrors(); len(errs) > 0 {
			t.Fatalf("the node has stopped right after its pause: %v", errs)
		}
		redistest.Eventually(t, "the node to notice that its disk hangs", func() bool { return len(n.fatalErrors()) > 0 })
	})
}
