package cluster

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/memnet"
)

// timedDisk makes each write of a log take some time, and counts the writes.
type timedDisk struct{ delay, writes atomic.Int64 }

func (d *timedDisk) written(time.Duration) {
	d.writes.Add(1)
	time.Sleep(time.Duration(d.delay.Load()))
}

// TestSpareFollower: the slower of two followers syncs less often, unless its clients wait. It takes over when the faster one stalls.
func TestSpareFollower(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		const writes, roundTrip, slowSync = 60, 200 * time.Microsecond, 50 * time.Microsecond
		t.Network = &memnet.Network{Latency: roundTrip / 2}
		disks := map[string]*timedDisk{}
		c := newTestCluster(t, 3, func(o *Options) {
			avoidElections(o)
			disks[o.Dir] = &timedDisk{}
			o.OnLogWrite = disks[o.Dir].written
		})
		leader, fast, slow := c.leader(), c.followers()[0], c.followers()[1]
		disk := disks[slow.options.Dir]
		disk.delay.Store(int64(slowSync))
		time.Sleep(2 * time.Second) // until the calls of the start no longer count
		check := func(when string, leastSyncs, mostSyncs int64, longest time.Duration) {
			t.Helper()
			disk.writes.Store(0)
			began := time.Now()
			for range writes {
				leader.put("a=1")
			}
			if syncs, took := disk.writes.Load(), time.Since(began); syncs < leastSyncs || syncs > mostSyncs || took > longest {
				t.Errorf("%s: %d syncs in %v, want %d to %d in at most %v", when, syncs, took, leastSyncs, mostSyncs, longest)
			}
		}
		const unhindered = (writes + 5) * roundTrip
		check("without clients", 4, writes/4, unhindered)
		if err := slow.WaitLinearizable(testContext(t), 0, false); err != nil {
			t.Fatal(err)
		}
		check("after a read", writes-5, writes+5, unhindered)
		time.Sleep(time.Second)
		check("a second later", 4, writes/4, unhindered)
		c.net.holdBack(fast.Addr(), holdAll)
		check("while the other follower stalls", writes-5, writes+5, unhindered+writes*slowSync+2*time.Millisecond)
		c.net.holdBack(fast.Addr(), holdNothing)
		c.checkEqual()
	})
}
