package inject

import (
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/network"
)

// DisturbInstall isolates or stops a node until the log that it needs is truncated, so that it must be sent a snapshot when
// it returns. During the transfer the network loses packets, or one of the nodes is killed. Often the other nodes are
// disturbed soon after.
func DisturbInstall(i *Injector) {
	n := i.Nodes[i.Rand.IntN(len(i.Nodes))]
	if leader := i.Leader(); leader != nil && i.Chance(85) {
		n = i.Others(leader)[0] // prefer a follower: a new leader would first send entries to the old leader
	}
	killed := i.Chance(70)
	var outage Active
	if killed {
		outage = i.Stop(n)
	} else {
		outage = i.loseEach(n, network.Cut(), network.Cut())
	}
	i.awaitTruncation()
	if i.Chance(70) {
		// The snapshot is lost, with or without the message that announces it, but no heartbeat is lost.
		from := network.Loss{}
		to := network.Loss{Percent: 100, LongerThan: []int{300, 300, 600}[i.Rand.IntN(3)]}
		if i.Chance(30) {
			from, to = i.drawLoss(), i.drawLoss()
		}
		loss := i.loseEach(n, from, to)
		if killed {
			outage.End()
		}
		if leader := i.Leader(); leader != nil {
			leader.AwaitLog("installing snapshot on", 2*time.Second)
		}
		i.Wait(i.around(messageTimeouts()))
		loss.End()
		n.AwaitLog("Installed remote snapshot", 2*time.Second)
	} else {
		i.killAtSnapshot(n, outage)
	}
	if i.Chance(90) {
		i.disturbRest(n)
	}
}

// DelaySnapshot lets a snapshot arrive when it can do the most harm. Random faults rarely achieve that. It takes about 35 s, and
// may extend the run.
//
//  1. A snapshot is lost until the leader gives up. It sends another, which the node installs.
//  2. Other followers are killed, so that the leader needs this node for each commit.
//  3. After a write, the leader is killed. Its kernel delivers the first snapshot, about 3 s after step 1.
//  4. The followers return, and elect a leader. They must get the commits of step 2 from the node.
func DelaySnapshot(i *Injector) {
	leader := i.Leader()
	if leader == nil {
		i.Skip("nobody leads")
		return
	}
	followers := i.Others(leader)
	n := followers[0]
	lost := i.loseSnapshot(leader, n)
	if !lost {
		return
	}
	var away []Active
	for _, f := range followers[1 : 1+len(i.Nodes)/2] {
		away = append(away, i.Stop(f))
	}
	_, err := leader.Ask(3*time.Second, "SET", "after-snapshot", "1")
	i.Note("a write that needs %s has ended with the error %v", n.ID, err)
	if err == nil {
		i.Tally.LateSnapshots++
	}
	time.Sleep(200 * time.Millisecond) // let the replies reach the clients
	killed := i.Stop(leader)
	n.AwaitLog("Installed remote snapshot", 5*time.Second)
	for _, f := range away {
		f.End()
	}
	time.Sleep(4 * time.Second) // let the followers start and elect a leader
	killed.End()
}

// loseSnapshot makes a follower need a snapshot, and drops long packets to it until the leader gives up sending the snapshot. It reports
// whether the leader gave up. Two messages time out before that: the entries that the leader was sending when the follower was killed, and
// the snapshot.
func (i *Injector) loseSnapshot(leader, n *testbed.Node) bool {
	outage := i.Stop(n)
	if !i.awaitTruncation() {
		outage.End()
		return false
	}
	loss := i.loseEach(n, network.Loss{}, network.Loss{Percent: 100, LongerThan: 300})
	defer loss.End()
	outage.End()
	return leader.AwaitLog("failed to install snapshot", 25*time.Second)
}

// killAtSnapshot ends the outage of n, and then kills n or the leader at a random stage of the snapshot's transfer.
func (i *Injector) killAtSnapshot(n *testbed.Node, outage Active) {
	victim := n
	if leader := i.Leader(); leader != nil && i.Chance(25) {
		victim = leader
	}
	outage.End()
	i.awaitSnapshot(n)
	killed := i.Stop(victim)
	i.Wait(i.Between(10*time.Millisecond, 2*time.Second))
	killed.End()
}

// awaitSnapshot waits until a snapshot on a node has reached a random stage, as seen in the node's log: a received
// snapshot is about to be loaded, it was loaded, a new snapshot begins, or the log is truncated after it. It gives up
// after a few seconds.
func (i *Injector) awaitSnapshot(n *testbed.Node) {
	points := []string{"copied to local snapshot", "copied to local snapshot", "Installed remote snapshot", "starting snapshot up to",
		"compacting logs"}
	point := points[i.Rand.IntN(len(points))]
	delay := time.Duration(i.Rand.Int64N(int64(3 * time.Millisecond)))
	found := n.AwaitLog(point, min(3*time.Second, time.Until(i.until)))
	if i.Chance(60) {
		time.Sleep(delay)
	}
	i.Note("%s logged %q: %v", n.ID, point, found)
}

// WriteBallast grows the log of the group that owns the slot of testbed.BusyTag(tag), without changing the data. Errors are ignored: they
// only mean that the log does not grow.
func WriteBallast(n *testbed.Node, tag int) {
	const ballastBytes = 256 << 10
	key := "ballast{" + testbed.BusyTag(tag) + "}"
	_, _ = n.Ask(time.Second, "EVAL", "return redis.call('DEL', KEYS[1])", "1", key, strings.Repeat("x", ballastBytes))
}

// TruncateLogs makes the logs of all groups grow, and lets the nodes take snapshots. A node that is away therefore usually needs snapshots
// when it returns.
func (i *Injector) TruncateLogs(away *testbed.Node) {
	others := i.Others(away)
	slots := 1
	if i.Spread {
		slots = testbed.BusyTags
	}
	for range 2 {
		i.Wait(time.Second)
		for tag := range slots {
			WriteBallast(others[tag%len(others)], tag)
		}
		for _, other := range others {
			_, _ = other.Ask(time.Second, "RAFT", "SNAPSHOT") // ignore the error: the node may already be taking a snapshot
		}
	}
}

// awaitTruncation waits until the leader has truncated all log entries that exist now, so that a node that is away from now on
// needs a snapshot. It requests snapshots, because the leader may not take any by itself. It returns false if that takes too long, or the
// run ends.
func (i *Injector) awaitTruncation() bool {
	commitIndex := 0
	for deadline := time.Now().Add(10 * time.Second); time.Now().Before(deadline) && !i.isOver(); i.Wait(300 * time.Millisecond) {
		leader := i.Leader()
		if leader == nil {
			continue
		}
		if commitIndex == 0 {
			text, _ := leader.Status("commit_index")
			commitIndex, _ = strconv.Atoi(text) // 0 if the leader did not answer
			continue
		}
		WriteBallast(leader, 0)
		_, _ = leader.Ask(time.Second, "BGSAVE") // ignore the error: a snapshot may already be in progress
		_, to, _ := strings.Cut(leader.LastLogged("compacting logs"), " to=")
		if index, _ := strconv.Atoi(to); index > commitIndex {
			i.Note("%s has truncated its log to %d, beyond %d", leader.ID, index, commitIndex)
			return true
		}
	}
	return false
}
