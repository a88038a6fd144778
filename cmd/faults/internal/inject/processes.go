package inject

import (
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/network"
)

// KillSome kills nodes and starts them again.
func KillSome(i *Injector) {
	victims := i.Minority()
	i.Note("kill %v", testbed.IDs(victims))
	for _, n := range victims {
		n.Kill()
	}
	i.Wait(i.Between(10*time.Millisecond, 4*time.Second))
	i.Note("start %v", testbed.IDs(victims))
	for _, n := range victims {
		i.Fail(n.Start())
	}
}

// KillAll kills all nodes at once, and starts them again in quick succession.
func KillAll(i *Injector) {
	i.Note("kill all")
	for _, n := range i.Nodes {
		n.Kill()
	}
	i.Note("start all")
	for _, at := range i.Rand.Perm(len(i.Nodes)) {
		i.Wait(i.Between(0, 400*time.Millisecond))
		i.Fail(i.Nodes[at].Start())
	}
	i.Wait(i.Between(time.Second, 5*time.Second))
}

// PauseSome suspends nodes and resumes them. In half of the cases the network is slow, too, so that a resumed node receives messages that
// are older than it assumes.
func PauseSome(i *Injector) {
	everybody := i.Rest(nil)
	delay := time.Duration(0)
	if i.Chance(50) {
		delay = i.Between(time.Millisecond, 12*time.Millisecond)
		i.links().Set(everybody, everybody, network.Link{Delay: delay})
		i.Wait(i.Between(300*time.Millisecond, time.Second))
	}
	victims := i.Minority()
	i.Note("stall %v, with a delay of %v", testbed.IDs(victims), delay)
	for _, n := range victims {
		n.Suspend()
	}
	i.Wait(i.FaultDuration())
	i.Note("resume %v", testbed.IDs(victims))
	for _, n := range victims {
		n.Resume()
	}
	if delay > 0 {
		i.Wait(i.Between(0, time.Second))
	}
	i.Fail(i.Network.Heal())
}

// SetClocks shifts clocks by an hour or by seconds, forward or back, and then tries to make another node lead. A new leader takes its first
// timestamp from its own clock.
func SetClocks(i *Injector) {
	offsets := []time.Duration{-time.Hour, -3 * time.Second, 0, 0, 3 * time.Second, time.Hour}
	for _, n := range i.Nodes {
		if i.Chance(60) {
			d := offsets[i.Rand.IntN(len(offsets))]
			i.Note("the clock of %s is off by %v", n.ID, d)
			i.Fail(n.SetClock(d))
		}
	}
	i.Wait(i.Between(0, time.Second))
	if i.Chance(50) {
		KillSome(i)
	} else {
		Transfer(i)
	}
}
