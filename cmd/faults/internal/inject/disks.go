package inject

import (
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// FillSome fills the disks of a minority completely. A node that cannot write its log exits, and may be restarted on the full disk. In the
// end the space is freed, and all nodes run again.
func FillSome(i *Injector) {
	victims := i.Minority()
	i.Note("fill the disks of %v", testbed.IDs(victims))
	for _, n := range victims {
		n.AllowExit(true)
		i.Fail(n.FillDisk(0))
	}
	deadline := time.Now().Add(i.Between(time.Second, 6*time.Second))
	for time.Now().Before(deadline) && !i.isOver() {
		i.Wait(200 * time.Millisecond)
		for _, n := range victims {
			if n.Ended() && i.Chance(20) {
				i.Note("%s has ended; start it on a full disk", n.ID)
				i.Fail(n.Start())
			}
		}
	}
	for _, n := range victims {
		i.Fail(n.FreeDisk())
		if n.Ended() {
			i.Note("%s has ended; start it with room again", n.ID)
			i.Fail(n.Start())
		}
	}
	i.Note("room again for %v", testbed.IDs(victims))
}

// FillAll returns a fault that fills all disks for a while, leaving between minMiB and maxMiB free. The clients keep writing, so all nodes
// run low on space together. None of them may exit because of that.
func FillAll(minMiB, maxMiB int) Fault {
	return func(i *Injector) {
		leave := int64(minMiB+i.Rand.IntN(maxMiB-minMiB+1)) << 20
		i.Note("leave %d MiB on all disks", leave>>20)
		// The disks are filled in turn, in steps that get smaller. Filling each disk in one go would take seconds on a busy machine, and a
		// node may exit if its disk is the only full one for that long.
		for _, extra := range []int64{64 << 20, 32 << 20, 16 << 20, 8 << 20, 4 << 20, 2 << 20, 1 << 20, 0} {
			for _, n := range i.Nodes {
				i.Fail(n.FillDisk(leave + extra))
			}
		}
		i.Wait(i.Between(time.Second, 8*time.Second))
		for _, n := range i.Nodes {
			i.Fail(n.FreeDisk())
		}
		i.Note("room again")
		i.Wait(i.Between(0, 3*time.Second))
	}
}
