package faults

import (
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/network"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// activeFault is a fault of one node that lasts until end is called. Several can last at the same time.
type activeFault struct {
	node *node.Node
	end  func()
}

// timeouts returns timeouts of the program that a fault may exceed: those of heartbeats, dials, calls
// and handshakes.
func timeouts() []time.Duration {
	return []time.Duration{300 * time.Millisecond, time.Second, 3 * time.Second, 5 * time.Second}
}

// messageTimeouts returns the timeouts of messages between nodes, without and with the pause after a failure.
func messageTimeouts() []time.Duration {
	return []time.Duration{10 * time.Second, 10400 * time.Millisecond}
}

// around returns a random duration just below or above one of some timeouts, and sometimes any duration up to 30 s.
func (i *injector) around(timeouts []time.Duration) time.Duration {
	if i.chance(20) {
		return i.between(100*time.Millisecond, 30*time.Second)
	}
	d := timeouts[i.rnd.IntN(len(timeouts))]
	return i.between(d*98/100, d*107/100)
}

// stop kills a node. The end of the fault starts it again.
func (i *injector) stop(n *node.Node) activeFault {
	n.Kill()
	i.note("killed %s", n.ID)
	return activeFault{n, func() {
		i.note("start %s", n.ID)
		i.recordError(n.Start())
	}}
}

// pause suspends the process of a node.
func (i *injector) pause(n *node.Node) activeFault {
	i.note("pause %s", n.ID)
	n.Suspend()
	return activeFault{n, func() {
		i.note("%s goes on", n.ID)
		n.Resume()
	}}
}

// lose drops packets from a node, packets to it, or both.
func (i *injector) lose(n *node.Node, loss network.Loss) activeFault {
	switch i.rnd.IntN(4) {
	case 0:
		return i.loseEach(n, loss, network.Loss{})
	case 1:
		return i.loseEach(n, network.Loss{}, loss)
	}
	return i.loseEach(n, loss, loss)
}

// loseEach sets the losses of packets from a node and to it. They replace an earlier loss of that node.
func (i *injector) loseEach(n *node.Node, from, to network.Loss) activeFault {
	self, others := []string{n.ID}, i.rest([]*node.Node{n})
	i.note("lose packets from %s: %v, to it: %v", n.ID, from, to)
	set := func(from, to network.Loss) {
		i.recordError(i.network.Drop(self, others, from))
		i.recordError(i.network.Drop(others, self, to))
	}
	set(from, to)
	return activeFault{n, func() {
		i.note("the network of %s works again", n.ID)
		set(network.Loss{}, network.Loss{})
	}}
}

// drawLoss chooses which packets are lost: all, a random part, or only long ones, as on a path whose MTU is smaller than
// its ends assume.
func (i *injector) drawLoss() network.Loss {
	switch {
	case i.chance(40):
		return network.Cut()
	case i.chance(60):
		return longPackets()
	}
	return network.Loss{Percent: 20 + i.rnd.IntN(60)}
}

// longPackets returns the loss that lets heartbeats and votes pass, but no batch of entries and no snapshot.
func longPackets() network.Loss { return network.Loss{Percent: 100, LongerThan: 600} }

// silence begins a fault after which a node sends nothing new. What its kernel has buffered still arrives.
func (i *injector) silence(n *node.Node) activeFault {
	if i.chance(50) {
		return i.pause(n)
	}
	return i.stop(n)
}

// disturb begins a random fault of a node.
func (i *injector) disturb(n *node.Node) activeFault {
	switch i.rnd.IntN(4) {
	case 0:
		return i.pause(n)
	case 1:
		return i.stop(n)
	case 2:
		return i.loseEach(n, network.Cut(), network.Cut())
	default:
		return i.lose(n, i.drawLoss())
	}
}

// partition drops packets of a minority for up to 30 s. Often the other nodes are disturbed soon after.
func (i *injector) partition() {
	var faults []activeFault
	v := i.minority()
	for _, n := range v {
		faults = append(faults, i.lose(n, i.drawLoss()))
	}
	i.wait(i.around(append(timeouts(), messageTimeouts()...)))
	i.end(faults)
	if i.chance(60) {
		i.disturbRest(v[0])
	}
}

// end ends faults one after the other, in the order in which they began. The pauses between them are mostly long enough for an
// election, even if a node has to restart first.
func (i *injector) end(faults []activeFault) {
	for at, f := range faults {
		if at > 0 {
			i.wait(i.between(0, 6*time.Second))
		}
		f.end()
	}
}

// disturbRest disturbs a majority of nodes without one, in quick succession, and ends the faults in the order in which they
// began. Mostly the leader is the last: until then it works with one, which has just returned. Messages that arrive there late
// meet a cluster that has lost its majority and finds another.
func (i *injector) disturbRest(one *node.Node) {
	rest := i.others(one)
	if leads := i.leader(); leads != nil && leads != one && i.chance(70) {
		rest = append(slices.DeleteFunc(rest, func(n *node.Node) bool { return n == leads }), leads)
	}
	var faults []activeFault
	for _, n := range rest[max(0, len(rest)-1-len(i.nodes)/2):] { // a majority: the last ones of rest
		i.wait(i.between(10*time.Millisecond, 600*time.Millisecond))
		if n == rest[len(rest)-1] && i.chance(60) {
			faults = append(faults, i.silence(n))
		} else {
			faults = append(faults, i.disturb(n))
		}
	}
	i.wait(i.between(100*time.Millisecond, 3*time.Second))
	i.end(faults)
}
