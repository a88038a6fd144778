package inject

import (
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// FillSome fills the disks of a minority completely. A node that cannot write its log exits by itself. It is started again,
// whether or not that succeeds, and the space is freed in the end.
func FillSome(i *Injector) {
	v := i.Minority()
	i.Note("fill the disks of %v", testbed.IDs(v))
	for _, n := range v {
		n.AllowExit(true)
		i.Fail(n.FillDisk(0))
	}
	till := time.Now().Add(i.Between(time.Second, 6*time.Second))
	for time.Now().Before(till) && !i.isOver() {
		i.Wait(200 * time.Millisecond)
		for _, n := range v {
			if n.Ended() && i.Chance(20) {
				i.Note("%s has ended; start it on a full disk", n.ID)
				i.Fail(n.Start())
			}
		}
	}
	for _, n := range v {
		i.Fail(n.FreeDisk())
		if n.Ended() {
			i.Note("%s has ended; start it with room again", n.ID)
			i.Fail(n.Start())
		}
	}
	i.Note("room again for %v", testbed.IDs(v))
}

// FillAll returns a fault that fills all disks for a while, leaving between least and most MiB. The clients keep writing, so all nodes run
// short of space together. None of them may exit because of that.
func FillAll(least, most int) Fault {
	return func(i *Injector) {
		leave := int64(least+i.Rand.IntN(most-least+1)) << 20
		i.Note("leave %d MiB on all disks", leave>>20)
		// The disks are filled in turn, in steps that get smaller. Filling a disk takes seconds on a busy machine, and a node may exit if
		// its disk is the only full one for that long.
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
