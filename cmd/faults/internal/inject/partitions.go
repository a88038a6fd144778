package inject

import (
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/network"
)

// Isolate cuts nodes off from the others. Their connections break at once, late, or not at all. In the last case, bytes in
// transit arrive when the partition is healed.
func Isolate(i *Injector) {
	v := i.Minority()
	breaks := i.Rand.IntN(3)
	i.Note("cut off %v", testbed.IDs(v))
	i.Fail(i.Network.Drop(testbed.IDs(v), i.Rest(v), network.Cut()))
	i.Fail(i.Network.Drop(i.Rest(v), testbed.IDs(v), network.Cut()))
	if breaks == 0 {
		i.links().Reset(testbed.IDs(v))
	}
	i.Wait(i.FaultDuration())
	if breaks == 1 {
		i.links().Reset(testbed.IDs(v))
	}
	i.Note("healed %v", testbed.IDs(v))
	i.Fail(i.Network.Heal())
}

// OneWay blocks the messages from some nodes, or those to them, or leaves them with connections that the other
// end has closed.
func OneWay(i *Injector) {
	v := i.Minority()
	switch i.Rand.IntN(3) {
	case 0:
		i.Note("%v are not heard", testbed.IDs(v))
		i.Fail(i.Network.Drop(testbed.IDs(v), i.Rest(v), network.Cut()))
	case 1:
		i.Note("%v hear nothing", testbed.IDs(v))
		i.Fail(i.Network.Drop(i.Rest(v), testbed.IDs(v), network.Cut()))
	default:
		i.Note("half-open connections of %v", testbed.IDs(v))
		i.links().CloseDialerSide(testbed.IDs(v))
	}
	i.Wait(i.FaultDuration())
	i.Note("healed %v", testbed.IDs(v))
	i.Fail(i.Network.Heal())
}

// Flap cuts nodes off and heals the partition, many times in a row.
func Flap(i *Injector) {
	v := i.Minority()
	till := time.Now().Add(i.FaultDuration())
	i.Note("flapping %v", testbed.IDs(v))
	for time.Now().Before(till) && !i.isOver() {
		i.Fail(i.Network.Drop(testbed.IDs(v), i.Rest(v), network.Cut()))
		if i.Chance(70) {
			i.Fail(i.Network.Drop(i.Rest(v), testbed.IDs(v), network.Cut()))
		}
		i.Wait(i.Between(20*time.Millisecond, 600*time.Millisecond))
		if i.Chance(30) {
			i.links().Reset(testbed.IDs(v))
		}
		i.Fail(i.Network.Heal())
		i.Wait(i.Between(20*time.Millisecond, 600*time.Millisecond))
	}
	i.Note("healed %v", testbed.IDs(v))
}
