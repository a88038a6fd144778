package inject

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/network"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// DamageOne damages the files of one node while it is stopped, and waits until the node has recovered. So at any time at most one node,
// which is a minority, lacks entries that it has acknowledged.
func DamageOne(i *Injector) {
	n := i.Minority()[0]
	all := node.Damages()
	d := all[i.Rand.IntN(len(all))]
	leader := i.Leader()
	switch {
	case d.Silent:
		i.damageSilently(n, d)
	case i.Chance(50) && leader != nil:
		n = i.Others(leader)[0]
		i.damageBeforeElection(n, d, leader)
	default:
		i.damageAmidFaults(n, d)
	}
	i.awaitRepair(n, d)
}

// EmptyBeforeElection is the case of DamageOne in which a follower loses everything, just before the others need its vote.
func EmptyBeforeElection(i *Injector) {
	leader := i.Leader()
	if leader == nil {
		i.Skip("nobody leads")
		return
	}
	n := i.Others(leader)[0]
	d := damageNamed("an emptied directory")
	i.damageBeforeElection(n, d, leader)
	i.awaitRepair(n, d)
}

// CorruptBeforeElection zeroes a sector in a follower's files just before another follower, which has been down, needs its vote. The leader
// is cut off, so no node can tell the damaged follower that it used to have more entries. That follower has to find the damage itself. The
// cluster must have three nodes.
func CorruptBeforeElection(i *Injector) {
	leader := i.Leader()
	if leader == nil {
		i.Skip("nobody leads")
		return
	}
	followers := i.Others(leader)
	d := damageNamed("a sector of zeros")
	lagging := i.Stop(followers[0])
	i.Wait(i.Between(500*time.Millisecond, time.Second))
	damaged := i.stopAndDamage(followers[1], d)
	cut := i.loseEach(leader, network.Cut(), network.Cut())
	damaged.End()
	lagging.End()
	i.Wait(i.Between(3*time.Second, 5*time.Second))
	cut.End()
	i.awaitRepair(followers[1], d)
}

func damageNamed(name string) node.Damage {
	all := node.Damages()
	return all[slices.IndexFunc(all, func(d node.Damage) bool { return d.Name == name })]
}

func (i *Injector) awaitRepair(n *testbed.Node, d node.Damage) {
	err := testbed.Await(n.ID+" does not come back after "+d.Name, n.Revive)
	if err == nil && i.Spread {
		err = i.AwaitComplete()
	}
	i.RecordViolation(err)
}

// damageAmidFaults damages a node while two others are disturbed. The first is disturbed beforehand, and may lack entries that the damaged
// node has acknowledged. The second, usually the leader, is disturbed afterwards, and may be the last node that has those entries. It is
// often disturbed as soon as the damaged node rejoins, perhaps before that node has received the lost entries.
func (i *Injector) damageAmidFaults(n *testbed.Node, d node.Damage) {
	var before, after []Active
	others := i.Others(n)
	if leader := i.Leader(); leader == others[0] && i.Chance(80) {
		others[0], others[1] = others[1], others[0]
	}
	if i.Chance(70) {
		before = append(before, i.Disturb(others[0]))
		i.Wait(i.Between(300*time.Millisecond, 2*time.Second))
	}
	stopped := i.stopAndDamage(n, d)
	if i.Chance(40) {
		after = append(after, i.Disturb(others[1]))
		i.End(before)
		stopped.End()
	} else {
		if i.Chance(30) {
			after = append(after, i.loseEach(n, network.Loss{}, i.drawLoss()))
		}
		stopped.End()
		follows := n.AwaitLog("entering follower state", 3*time.Second)
		if follows && i.Chance(30) {
			i.Wait(i.Between(0, time.Second))
		}
		after = append(after, i.Disturb(others[1]))
		i.End(before)
	}
	i.Wait(i.Between(100*time.Millisecond, 3*time.Second))
	i.End(after)
}

// damageBeforeElection plays the schedule in which the damaged follower n must not vote. Random faults seldom produce this schedule.
//
//  1. Another follower gets only short packets from the leader. It lacks the entries that n and the leader acknowledge. But it answers
//     heartbeats, so the leader keeps its leadership in step 2.
//  2. n is damaged and starts again. Now it gets only short packets too, so it can talk to the leader, but gets no data.
//  3. The leader is cut off. With the vote of n, the other follower would win an election.
func (i *Injector) damageBeforeElection(n *testbed.Node, d node.Damage, leader *testbed.Node) {
	lagging := i.Rest([]*testbed.Node{n, leader})[:1]
	i.Note("lose packets from %s to %v: %v", leader.ID, lagging, longPackets())
	i.Fail(i.Network.Drop([]string{leader.ID}, lagging, longPackets()))
	i.Wait(i.Between(300*time.Millisecond, time.Second))
	stopped := i.stopAndDamage(n, d)
	i.loseEach(leader, longPackets(), network.Loss{})
	stopped.End()
	n.AwaitLog("entering follower state", 2*time.Second)
	cut := i.loseEach(leader, network.Cut(), network.Cut()) // replaces the other losses
	i.Wait(i.Between(2*time.Second, 4*time.Second))
	cut.End()
}

// stopAndDamage kills a node and damages its files. Ending the fault starts the node.
func (i *Injector) stopAndDamage(n *testbed.Node, d node.Damage) Active {
	stopped := i.Stop(n)
	where, err := n.Damage(d, i.Rand)
	if errors.Is(err, fs.ErrNotExist) { // there may be no snapshot yet, or too little log
		i.Note("no damage: %v", err)
		return stopped
	}
	i.Fail(err)
	i.Note("%s: %s: %s", n.ID, d.Name, where)
	return stopped
}

// damageSilently does damage that the node cannot detect. The other nodes have all the data beforehand, and are not disturbed until the
// node has recovered.
func (i *Injector) damageSilently(n *testbed.Node, d node.Damage) {
	stopped := i.Stop(n)
	i.Fail(n.Copy())
	stopped.End()
	i.Wait(i.Between(time.Second, 4*time.Second))
	stopped = i.Stop(n)
	if err := i.othersHaveAll(n); err != nil {
		i.RecordViolation(err)
	} else {
		where, err := n.Damage(d, i.Rand)
		i.Fail(err)
		i.Note("%s: %s: %s", n.ID, d.Name, where)
	}
	stopped.End()
}

// othersHaveAll waits until all nodes except n have applied everything that has been acknowledged so far.
func (i *Injector) othersHaveAll(n *testbed.Node) error {
	if i.Spread {
		return i.othersHaveGroups(n)
	}
	var index int64
	err := testbed.Await("a write", func() error {
		leader := i.Leader()
		if leader == nil {
			return testbed.ErrNoLeader
		}
		answer, err := leader.Ask(testbed.Timeout, "RAFT", "DIGEST")
		if pair, ok := answer.([]any); ok && len(pair) == 2 {
			index, _ = strconv.ParseInt(fmt.Sprint(pair[0]), 10, 64)
		}
		return err
	})
	for _, other := range i.Others(n) {
		if err == nil {
			err = testbed.Await(other.ID+" lags", func() error { return hasDigest(other, index) })
		}
	}
	return err
}

// hasDigest returns nil if a node has computed its digest at the given log index, or at a later one.
func hasDigest(n *testbed.Node, index int64) error {
	text, err := n.Status("digest_index")
	at, _ := strconv.ParseInt(text, 10, 64)
	if err == nil && at < index {
		return fmt.Errorf("it is at entry %d of %d", at, index)
	}
	return err
}

// othersHaveGroups is like othersHaveAll, for a sharded cluster.
func (i *Injector) othersHaveGroups(n *testbed.Node) error {
	return testbed.Await("the other members", func() error {
		groups, err := i.Groups()
		for _, g := range groups {
			for _, addr := range g.Members {
				if other := i.Named(addr); err == nil && other != nil && other != n {
					_, err = testbed.ReadCopy(other, g.Number, false)
				}
			}
		}
		return err
	})
}

// LosePower simulates a simultaneous power failure on a minority of the nodes or on all of them, and starts those nodes again.
func LosePower(i *Injector) {
	victims := i.Nodes
	if i.Chance(50) {
		victims = i.Minority()
	}
	i.Note("%v lose their power", testbed.IDs(victims))
	for _, n := range victims {
		n.Suspend() // suspend them all first, so that they stop at the same moment
	}
	for _, n := range victims {
		i.Fail(n.LosePower(i.Rand))
	}
	i.Wait(i.Between(0, time.Second))
	for _, n := range victims {
		i.Note("start %s", n.ID)
		i.Fail(n.Start())
	}
	i.Wait(i.Between(time.Second, 4*time.Second))
}
