package inject

import (
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/network"
)

// Active is a fault of one node that lasts until End is called. Several faults can be active at the same time.
type Active struct{ End func() }

// timeouts returns redraft's timeouts that a fault may exceed: for heartbeats, dials, calls and handshakes.
func timeouts() []time.Duration {
	return []time.Duration{300 * time.Millisecond, time.Second, 3 * time.Second, 5 * time.Second}
}

// messageTimeouts returns the timeout of a message between nodes, and the same timeout plus the pause that follows a failure.
func messageTimeouts() []time.Duration {
	return []time.Duration{10 * time.Second, 10400 * time.Millisecond}
}

// Stop kills a node. Ending the fault starts the node again.
func (i *Injector) Stop(n *testbed.Node) Active {
	n.Kill()
	i.Note("killed %s", n.ID)
	return Active{func() {
		i.Note("start %s", n.ID)
		i.Fail(n.Start())
	}}
}

// Pause suspends the process of a node.
func (i *Injector) Pause(n *testbed.Node) Active {
	i.Note("pause %s", n.ID)
	n.Suspend()
	return Active{func() {
		i.Note("%s goes on", n.ID)
		n.Resume()
	}}
}

// lose drops packets from a node, packets to it, or both.
func (i *Injector) lose(n *testbed.Node, loss network.Loss) Active {
	switch i.Rand.IntN(4) {
	case 0:
		return i.loseEach(n, loss, network.Loss{})
	case 1:
		return i.loseEach(n, network.Loss{}, loss)
	}
	return i.loseEach(n, loss, loss)
}

// loseEach sets the packet loss from and to a node. This replaces any earlier loss at that node.
func (i *Injector) loseEach(n *testbed.Node, from, to network.Loss) Active {
	self := []string{n.ID}
	others := i.Rest([]*testbed.Node{n})
	i.Note("lose packets from %s: %v, to it: %v", n.ID, from, to)
	set := func(from, to network.Loss) {
		i.Fail(i.Network.Drop(self, others, from))
		i.Fail(i.Network.Drop(others, self, to))
	}
	set(from, to)
	return Active{func() {
		i.Note("the network of %s works again", n.ID)
		set(network.Loss{}, network.Loss{})
	}}
}

// longPackets returns a loss that lets heartbeats and votes pass, but drops batches of entries and snapshots.
func longPackets() network.Loss { return network.Loss{Percent: 100, LongerThan: 600} }

// silence begins a fault after which a node sends nothing new. What its kernel has buffered still arrives.
func (i *Injector) silence(n *testbed.Node) Active {
	if i.Chance(50) {
		return i.Pause(n)
	}
	return i.Stop(n)
}

// Disturb begins a random fault of a node.
func (i *Injector) Disturb(n *testbed.Node) Active {
	switch i.Rand.IntN(4) {
	case 0:
		return i.Pause(n)
	case 1:
		return i.Stop(n)
	case 2:
		return i.loseEach(n, network.Cut(), network.Cut())
	default:
		return i.lose(n, i.drawLoss())
	}
}

// Partition drops packets of a minority for up to 30 s. Often the other nodes are disturbed soon after.
func Partition(i *Injector) {
	var faults []Active
	victims := i.Minority()
	for _, n := range victims {
		faults = append(faults, i.lose(n, i.drawLoss()))
	}
	i.Wait(i.around(append(timeouts(), messageTimeouts()...)))
	i.End(faults)
	if i.Chance(60) {
		i.disturbRest(victims[0])
	}
}

// End ends faults one after the other, in the order in which they began. The pauses between them are usually long enough for an election,
// even if a node has to restart first.
func (i *Injector) End(faults []Active) {
	for at, f := range faults {
		if at > 0 {
			i.Wait(i.Between(0, 6*time.Second))
		}
		f.End()
	}
}

// disturbRest disturbs a majority of the nodes in quick succession, sparing a node that has just returned, and ends the faults in the order
// in which they began. The leader is usually disturbed last, and replicates to the returned node until then. Delayed messages therefore
// reach that node while the cluster has lost its majority and is forming a new one.
func (i *Injector) disturbRest(returned *testbed.Node) {
	rest := i.Others(returned)
	if leader := i.Leader(); leader != nil && leader != returned && i.Chance(70) {
		rest = append(slices.DeleteFunc(rest, func(n *testbed.Node) bool { return n == leader }), leader)
	}
	var faults []Active
	for _, n := range rest[max(0, len(rest)-1-len(i.Nodes)/2):] { // a majority: the last nodes of rest
		i.Wait(i.Between(10*time.Millisecond, 600*time.Millisecond))
		if n == rest[len(rest)-1] && i.Chance(60) {
			faults = append(faults, i.silence(n))
		} else {
			faults = append(faults, i.Disturb(n))
		}
	}
	i.Wait(i.Between(100*time.Millisecond, 3*time.Second))
	i.End(faults)
}
