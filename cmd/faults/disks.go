package faults

import "time"

// fillSome fills the disks of a minority completely. A node that cannot write its log exits by itself. It is started again,
// whether or not that succeeds, and the space is freed in the end.
func (i *injector) fillSome() {
	v := i.minority()
	i.note("fill the disks of %v", ids(v))
	for _, n := range v {
		n.MayFail = true
		i.recordError(n.FillDisk(0))
	}
	till := time.Now().Add(i.between(time.Second, 6*time.Second))
	for time.Now().Before(till) && time.Now().Before(i.until) {
		i.wait(200 * time.Millisecond)
		for _, n := range v {
			if n.Ended() && i.chance(20) {
				i.note("%s has ended; start it on a full disk", n.ID)
				i.recordError(n.Start())
			}
		}
	}
	for _, n := range v {
		i.recordError(n.FreeDisk())
		if n.Ended() {
			i.note("%s has ended; start it with room again", n.ID)
			i.recordError(n.Start())
		}
	}
	i.note("room again for %v", ids(v))
}

// fillAll takes most of the space of all disks for a while. The clients keep writing, so all nodes run short of space together.
// None of them may exit because of that.
func (i *injector) fillAll() {
	leave := int64(8+i.rnd.IntN(56)) << 20
	i.note("leave %d MiB on all disks", leave>>20)
	// The disks are filled in turns, in steps that get smaller. Filling one takes seconds on a busy machine, and a node may exit if
	// its disk is the only full one for so long.
	for _, extra := range []int64{64 << 20, 32 << 20, 16 << 20, 8 << 20, 4 << 20, 2 << 20, 1 << 20, 0} {
		for _, n := range i.nodes {
			i.recordError(n.FillDisk(leave + extra))
		}
	}
	i.wait(i.between(time.Second, 8*time.Second))
	for _, n := range i.nodes {
		i.recordError(n.FreeDisk())
	}
	i.note("room again")
	i.wait(i.between(0, 3*time.Second))
}
