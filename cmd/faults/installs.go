package faults

import (
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/network"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// disturbInstall isolates or stops a node until the log that it needs is truncated, so that it must be sent a snapshot when
// it returns. During the transfer the network loses packets, or one of the nodes is killed. Often the other nodes are
// disturbed soon after.
func (i *injector) disturbInstall() {
	n := i.nodes[i.rnd.IntN(len(i.nodes))]
	if leads := i.leader(); leads != nil && i.chance(85) {
		n = i.others(leads)[0] // a new leader would first send entries to the old one
	}
	killed := i.chance(70)
	var gone activeFault
	if killed {
		gone = i.stop(n)
	} else {
		gone = i.loseEach(n, network.Cut(), network.Cut())
	}
	i.awaitTruncation()
	if i.chance(70) {
		// The snapshot is lost, with or without the message that announces it, but no heartbeat is lost.
		from, to := network.Loss{}, network.Loss{Percent: 100, LongerThan: []int{300, 300, 600}[i.rnd.IntN(3)]}
		if i.chance(30) {
			from, to = i.drawLoss(), i.drawLoss()
		}
		bad := i.loseEach(n, from, to)
		if killed {
			gone.end()
		}
		if leads := i.leader(); leads != nil {
			leads.AwaitLog("installing snapshot on", 2*time.Second)
		}
		i.wait(i.around(messageTimeouts()))
		bad.end()
		n.AwaitLog("Installed remote snapshot", 2*time.Second)
	} else {
		i.killAtSnapshot(n, gone)
	}
	if i.chance(90) {
		i.disturbRest(n)
	}
}

// delaySnapshot lets a snapshot arrive when it can do the most harm. Random faults rarely achieve that. It takes about 35 s, and
// may extend the run.
//
//  1. A snapshot is lost until the leader gives up. It sends another, which the node installs.
//  2. Other followers are killed, so that the leader needs this node for each commit.
//  3. After a write, the leader falls silent. Its kernel delivers the first snapshot, about 3 s after step 1.
//  4. The followers return, and elect a leader. They must get the commits of step 2 from the node.
func (i *injector) delaySnapshot() {
	leads := i.leader()
	if leads == nil {
		return
	}
	followers := i.others(leads)
	n := followers[0]
	if !i.loseSnapshot(leads, n) {
		return
	}
	var away []activeFault
	for _, f := range followers[1 : 1+len(i.nodes)/2] {
		away = append(away, i.stop(f))
	}
	_, err := leads.Ask(3*time.Second, "SET", "after-snapshot", "1")
	i.note("a write that needs %s has ended with the error %v", n.ID, err)
	if err == nil {
		i.lateSnapshots++
	}
	time.Sleep(200 * time.Millisecond) // for the replies to the clients
	silent := i.silence(leads)
	n.AwaitLog("Installed remote snapshot", 5*time.Second)
	for _, f := range away {
		f.end()
	}
	time.Sleep(4 * time.Second) // for their start and the election
	silent.end()
}

// loseSnapshot makes a follower need a snapshot, and drops long packets to it until the leader gives up sending one. It reports whether
// the leader has. Two messages time out until then: the entries that the leader was sending when the follower was killed, and the snapshot.
func (i *injector) loseSnapshot(leads, n *node.Node) bool {
	gone := i.stop(n)
	if !i.awaitTruncation() {
		gone.end()
		return false
	}
	bad := i.loseEach(n, network.Loss{}, network.Loss{Percent: 100, LongerThan: 300})
	defer bad.end()
	gone.end()
	return leads.AwaitLog("failed to install snapshot", 25*time.Second)
}

// killAtSnapshot kills a node that returns, or the leader, at some point of the snapshot's transfer.
func (i *injector) killAtSnapshot(n *node.Node, gone activeFault) {
	v := n
	if leads := i.leader(); leads != nil && i.chance(25) {
		v = leads
	}
	gone.end()
	i.awaitSnapshot(n)
	killed := i.stop(v)
	i.wait(i.between(10*time.Millisecond, 2*time.Second))
	killed.end()
}

// awaitSnapshot waits until a snapshot on a node has reached a random stage, which it finds in the node's log: a received
// snapshot is about to be loaded, it was loaded, a new snapshot begins, or the log is truncated after it. It gives up
// after a few seconds.
func (i *injector) awaitSnapshot(n *node.Node) {
	points := []string{"copied to local snapshot", "copied to local snapshot", "Installed remote snapshot", "starting snapshot up to",
		"compacting logs"}
	point := points[i.rnd.IntN(len(points))]
	later := time.Duration(i.rnd.Int64N(int64(3 * time.Millisecond)))
	found := n.AwaitLog(point, min(3*time.Second, time.Until(i.until)))
	if i.chance(60) {
		time.Sleep(later)
	}
	i.note("%s logged %q: %v", n.ID, point, found)
}

// awaitTruncation waits until the leader has truncated all log entries that exist now, so that a node that is away from now on
// needs a snapshot. It requests snapshots, because there may be no others. It returns false if that takes too long, or the run ends.
func (i *injector) awaitTruncation() bool {
	first := 0
	for till := time.Now().Add(10 * time.Second); time.Now().Before(till) && time.Now().Before(i.until); i.wait(300 * time.Millisecond) {
		leads := i.leader()
		if leads == nil {
			continue
		}
		if first == 0 {
			text, _ := leads.Status("commit_index")
			first, _ = strconv.Atoi(text) // 0 if it did not answer
			continue
		}
		_, _ = leads.Ask(time.Second, "BGSAVE") // rejected if one is in progress
		_, to, _ := strings.Cut(leads.LastLogged("compacting logs"), " to=")
		if index, _ := strconv.Atoi(to); index > first {
			i.note("%s has truncated its log to %d, beyond %d", leads.ID, index, first)
			return true
		}
	}
	return false
}
