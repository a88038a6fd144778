package inject

import (
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/network"
)

// Isolate cuts nodes off from the others. Their connections break at once, just before the partition is healed, or not at all. In the last
// case, bytes in transit arrive when the partition is healed.
func Isolate(i *Injector) {
	victims := i.Minority()
	resetWhen := i.Rand.IntN(3) // 0: at once, 1: just before the healing, 2: never
	i.Note("cut off %v", testbed.IDs(victims))
	i.Fail(i.Network.Drop(testbed.IDs(victims), i.Rest(victims), network.Cut()))
	i.Fail(i.Network.Drop(i.Rest(victims), testbed.IDs(victims), network.Cut()))
	if resetWhen == 0 {
		i.links().Reset(testbed.IDs(victims))
	}
	i.Wait(i.FaultDuration())
	if resetWhen == 1 {
		i.links().Reset(testbed.IDs(victims))
	}
	i.Note("healed %v", testbed.IDs(victims))
	i.Fail(i.Network.Heal())
}

// CutOff cuts one node off from the others for d. Options.Stretch does not apply.
func CutOff(i *Injector, d time.Duration) {
	fault := i.loseEach(i.Minority()[0], network.Cut(), network.Cut())
	time.Sleep(d)
	fault.End()
}

// OneWay blocks the messages from some nodes, or the messages to them, or makes their connections half-open by closing only the dialer's
// end.
func OneWay(i *Injector) {
	victims := i.Minority()
	switch i.Rand.IntN(3) {
	case 0:
		i.Note("%v are not heard", testbed.IDs(victims))
		i.Fail(i.Network.Drop(testbed.IDs(victims), i.Rest(victims), network.Cut()))
	case 1:
		i.Note("%v hear nothing", testbed.IDs(victims))
		i.Fail(i.Network.Drop(i.Rest(victims), testbed.IDs(victims), network.Cut()))
	default:
		i.Note("half-open connections of %v", testbed.IDs(victims))
		i.links().CloseDialerSide(testbed.IDs(victims))
	}
	i.Wait(i.FaultDuration())
	i.Note("healed %v", testbed.IDs(victims))
	i.Fail(i.Network.Heal())
}

// Flap cuts nodes off and heals the partition, many times in a row.
func Flap(i *Injector) {
	victims := i.Minority()
	deadline := time.Now().Add(i.FaultDuration())
	i.Note("flapping %v", testbed.IDs(victims))
	for time.Now().Before(deadline) && !i.isOver() {
		i.Fail(i.Network.Drop(testbed.IDs(victims), i.Rest(victims), network.Cut()))
		if i.Chance(70) {
			i.Fail(i.Network.Drop(i.Rest(victims), testbed.IDs(victims), network.Cut()))
		}
		i.Wait(i.Between(20*time.Millisecond, 600*time.Millisecond))
		if i.Chance(30) {
			i.links().Reset(testbed.IDs(victims))
		}
		i.Fail(i.Network.Heal())
		i.Wait(i.Between(20*time.Millisecond, 600*time.Millisecond))
	}
	i.Note("healed %v", testbed.IDs(victims))
}
