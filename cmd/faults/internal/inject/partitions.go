package inject

import (
	"fmt"
	"strconv"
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

// AnswerLate delays the replies to a node, mostly the leader. Then it suspends the node, blocks its messages, or makes
// another node lead. The replies that still arrive make the node believe that it has a majority, which has already elected
// another leader.
func AnswerLate(i *Injector) {
	v := i.Minority()[:1]
	delay := i.Between(120*time.Millisecond, 220*time.Millisecond)
	i.Note("answers to %v take %v", testbed.IDs(v), delay)
	i.links().Set(i.Rest(v), testbed.IDs(v), network.Link{Delay: delay})
	i.Wait(i.Between(400*time.Millisecond, time.Second))
	switch i.Rand.IntN(3) {
	case 0:
		i.Note("%v is stopped", testbed.IDs(v))
		v[0].Suspend()
		i.Wait(i.Between(time.Second, 3*time.Second))
		v[0].Resume()
		i.Wait(i.Between(0, 200*time.Millisecond))
	case 1:
		i.Note("%v is not heard", testbed.IDs(v))
		i.Fail(i.Network.Drop(testbed.IDs(v), i.Rest(v), network.Cut()))
		i.probe(v[0])
		i.Wait(i.Between(500*time.Millisecond, 2*time.Second))
	default:
		Transfer(i)
		i.probe(v[0])
		i.Wait(i.Between(200*time.Millisecond, time.Second))
	}
	i.Note("healed %v", testbed.IDs(v))
	i.Fail(i.Network.Heal())
}

// probe writes at the other nodes until one succeeds, for up to a second. At once it reads at a node that may still believe that it leads.
// The clients of the workloads seldom meet that moment, because most of them are waiting for the old leader.
func (i *Injector) probe(old *testbed.Node) {
	patience := 40 * time.Millisecond * time.Duration(i.options.Stretch)
	key, others := "probe{"+testbed.BusyTag(0)+"}", i.Others(old)
	for attempt := range 25 {
		next := time.After(patience)
		answer, _ := others[attempt%len(others)].Ask(patience, "INCR", key)
		written, ok := answer.(int64)
		if !ok {
			<-next
			continue
		}
		i.Tally.Probes++
		answer, err := old.Ask(patience, "GET", key)
		if read, _ := strconv.ParseInt(fmt.Sprint(answer), 10, 64); err == nil && read < written {
			i.Violate(fmt.Errorf("%s has read %v from %s, after a write had made it %d", old.ID, answer, key, written))
		}
		return
	}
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
