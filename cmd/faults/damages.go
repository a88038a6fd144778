package faults

import (
	"errors"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/network"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// damageOne damages the files of one node while it is stopped, and waits until the node has recovered. So at most one node, which
// is a minority, lacks something that it has acknowledged.
func (i *injector) damageOne() {
	n := i.minority()[0]
	all := node.Damages()
	d := all[i.rnd.IntN(len(all))]
	switch leads := i.leader(); {
	case d.Silent:
		i.damageSilently(n, d)
	case i.chance(50) && leads != nil:
		n = i.others(leads)[0]
		i.damageBeforeElection(n, d, leads)
	default:
		i.damageAmidFaults(n, d)
	}
	err := await(n.ID+" does not come back after "+d.Name, func() error { return i.recovered(n) })
	if err == nil && i.spread {
		err = i.awaitComplete()
	}
	i.violations = errors.Join(i.violations, err)
}

// damageAmidFaults damages a node while others are disturbed: one before, which may lack entries that the damaged node has
// acknowledged, and one after, which may be the last to have them. The second one is mostly the leader. Often it is disturbed as
// soon as the damaged node takes part again, perhaps before that node has received the lost entries.
func (i *injector) damageAmidFaults(n *node.Node, d node.Damage) {
	var before, after []activeFault
	others := i.others(n)
	if leads := i.leader(); leads == others[0] && i.chance(80) {
		others[0], others[1] = others[1], others[0]
	}
	if i.chance(70) {
		before = append(before, i.disturb(others[0]))
		i.wait(i.between(300*time.Millisecond, 2*time.Second))
	}
	stopped := i.stopAndDamage(n, d)
	if i.chance(40) {
		after = append(after, i.disturb(others[1]))
		i.end(before)
		stopped.end()
	} else {
		if i.chance(30) {
			after = append(after, i.loseEach(n, network.Loss{}, i.drawLoss()))
		}
		stopped.end()
		if n.AwaitLog("entering follower state", 3*time.Second) && i.chance(30) {
			i.wait(i.between(0, time.Second))
		}
		after = append(after, i.disturb(others[1]))
		i.end(before)
	}
	i.wait(i.between(100*time.Millisecond, 3*time.Second))
	i.end(after)
}

// damageBeforeElection plays the schedule in which a damaged follower must not vote. Random faults seldom bring it about.
//
//  1. Another follower gets only short packets from the leader. It lacks the entries that n and the leader acknowledge. But it answers
//     heartbeats, so the leader keeps its leadership in step 2.
//  2. n is damaged and starts again. Now it gets only short packets too, so it can talk to the leader, but gets no data.
//  3. The leader is cut off. With the vote of n, the other follower would win an election.
func (i *injector) damageBeforeElection(n *node.Node, d node.Damage, leads *node.Node) {
	lagging := i.rest([]*node.Node{n, leads})[:1]
	i.note("lose packets from %s to %v: %v", leads.ID, lagging, longPackets())
	i.recordError(i.network.Drop([]string{leads.ID}, lagging, longPackets()))
	i.wait(i.between(300*time.Millisecond, time.Second))
	stopped := i.stopAndDamage(n, d)
	i.loseEach(leads, longPackets(), network.Loss{})
	stopped.end()
	n.AwaitLog("entering follower state", 2*time.Second)
	cut := i.loseEach(leads, network.Cut(), network.Cut()) // replaces the other losses
	i.wait(i.between(2*time.Second, 4*time.Second))
	cut.end()
}

// stopAndDamage kills a node and damages its files. The end of the fault starts the node.
func (i *injector) stopAndDamage(n *node.Node, d node.Damage) activeFault {
	stopped := i.stop(n)
	if where, err := n.Damage(d, i.rnd); err != nil {
		i.note("no damage: %v", err) // there may be no snapshot yet, or too little log
	} else {
		i.note("%s: %s: %s", n.ID, d.Name, where)
	}
	return stopped
}

// damageSilently does damage that the node cannot detect. The other nodes have all data, and no fault disturbs them until the
// node has caught up.
func (i *injector) damageSilently(n *node.Node, d node.Damage) {
	stopped := i.stop(n)
	i.recordError(n.Copy())
	stopped.end()
	i.wait(i.between(time.Second, 4*time.Second))
	stopped = i.stop(n)
	if err := i.othersHaveAll(n); err != nil {
		i.note("no damage: %v", err)
	} else {
		where, err := n.Damage(d, i.rnd)
		i.recordError(err)
		i.note("%s: %s: %s", n.ID, d.Name, where)
	}
	stopped.end()
}

// othersHaveAll waits until all nodes except n have applied everything that has been acknowledged so far.
func (i *injector) othersHaveAll(n *node.Node) error {
	if i.spread {
		return i.othersHaveGroups(n)
	}
	var index string
	err := await("a write", func() error {
		leads := i.leader()
		if leads == nil {
			return errors.New("nobody leads")
		}
		answer, err := leads.Ask(waitTimeout, "RAFT", "DIGEST")
		if pair, ok := answer.([]any); ok && len(pair) == 2 {
			index = fmt.Sprint(pair[0])
		}
		return err
	})
	for _, other := range i.others(n) {
		if err == nil {
			err = await(other.ID+" lags", func() error { return hasDigest(other, index) })
		}
	}
	return err
}

// othersHaveGroups is othersHaveAll for a spread cluster.
func (i *injector) othersHaveGroups(n *node.Node) error {
	return await("the other members", func() error {
		groups, err := i.groups()
		for _, g := range groups {
			for _, addr := range g.members {
				if other := i.named(addr); err == nil && other != nil && other != n {
					_, err = readCopy(other, g.number, false)
				}
			}
		}
		return err
	})
}

// others returns all nodes except n, in random order.
func (i *injector) others(n *node.Node) []*node.Node {
	var list []*node.Node
	for _, at := range i.rnd.Perm(len(i.nodes)) {
		if i.nodes[at] != n {
			list = append(list, i.nodes[at])
		}
	}
	return list
}

// losePower simulates a power failure of a minority or of all nodes, at the same moment, and starts them again.
func (i *injector) losePower() {
	v := i.nodes
	if i.chance(50) {
		v = i.minority()
	}
	i.note("%v lose their power", ids(v))
	for _, n := range v {
		n.Suspend() // all at once
	}
	for _, n := range v {
		i.recordError(n.LosePower(i.rnd))
	}
	i.wait(i.between(0, time.Second))
	for _, n := range v {
		i.note("start %s", n.ID)
		i.recordError(n.Start())
	}
	i.wait(i.between(time.Second, 4*time.Second))
}
