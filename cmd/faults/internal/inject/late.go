package inject

import (
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/network"
)

// AnswerLate delays the replies to a node, usually the leader. Then it suspends the node, or blocks its messages. The replies that still
// arrive make the node believe that a majority still follows it, although that majority has already elected another leader.
func AnswerLate(i *Injector) {
	n := i.Minority()[0]
	delayed := i.delayReplies(n, 120*time.Millisecond, 220*time.Millisecond)
	defer delayed.End()
	if i.Chance(50) {
		i.Note("%s is stopped", n.ID)
		n.Suspend()
		i.Wait(i.Between(time.Second, 3*time.Second))
		n.Resume()
		i.Wait(i.Between(0, 200*time.Millisecond))
		return
	}
	i.Note("%s is not heard", n.ID)
	i.Fail(i.Network.Drop([]string{n.ID}, testbed.IDs(i.Others(n)), network.Cut()))
	i.probe(n)
	i.Wait(i.Between(500*time.Millisecond, 2*time.Second))
}

// TransferLate delays the replies to the leader, and makes it transfer the leadership. Its successor acknowledges writes while replies
// from the old term are still on their way. A read seldom falls into that short time, so the fault is repeated with each new leader.
func TransferLate(i *Injector) {
	for range 6 {
		if old := i.Leader(); old != nil && !i.isOver() {
			i.probeTransfer(old)
		}
		i.Wait(i.Between(100*time.Millisecond, 300*time.Millisecond))
	}
}

// probeTransfer delays the replies to a leader, and probes it while it transfers the leadership.
func (i *Injector) probeTransfer(oldLeader *testbed.Node) {
	delayed := i.delayReplies(oldLeader, 80*time.Millisecond, 120*time.Millisecond) // with longer delays, the transfer would time out
	defer delayed.End()
	var transfer sync.WaitGroup
	defer transfer.Wait()
	transfer.Go(func() { // the probe cannot wait for this reply, because by then the old leader knows of the new one
		_, err := oldLeader.Ask(testbed.Timeout, "RAFT", "TRANSFER")
		i.Note("RAFT TRANSFER at %s: %v", oldLeader.ID, err)
	})
	i.probe(oldLeader)
}

// delayReplies delays the messages to a node, and lets the cluster run like that for a while. Each sender gets its own delay, so that the
// replies to one round of heartbeats arrive apart, and a read can begin between them. Ending the fault heals the whole network.
func (i *Injector) delayReplies(n *testbed.Node, minDelay, maxDelay time.Duration) Active {
	for _, from := range i.Others(n) {
		delay := i.Between(minDelay, maxDelay)
		i.Note("replies to %s from %s take %v", n.ID, from.ID, delay)
		i.links().Set([]string{from.ID}, []string{n.ID}, network.Link{Delay: delay})
	}
	i.Wait(i.Between(400*time.Millisecond, time.Second))
	return Active{func() {
		i.Note("healed %s", n.ID)
		i.Fail(i.Network.Heal())
	}}
}

// probe sends writes to the other nodes until one succeeds, for up to a second. It then immediately reads from oldLeader, which may still
// believe that it leads. A stale value is a violation. The workloads' clients seldom hit that moment, because most of them are waiting for
// the old leader.
func (i *Injector) probe(oldLeader *testbed.Node) {
	timeout := 40 * time.Millisecond * time.Duration(i.options.Stretch)
	key := "probe{" + testbed.BusyTag(0) + "}"
	others := i.Others(oldLeader)
	for attempt := range 25 {
		next := time.After(timeout)
		answer, _ := others[attempt%len(others)].Ask(timeout, "INCR", key)
		written, ok := answer.(int64)
		if !ok {
			<-next
			continue
		}
		i.Tally.Probes++
		answer, err := oldLeader.Ask(6*timeout, "GET", key) // long enough for a late reply
		if read, _ := strconv.ParseInt(fmt.Sprint(answer), 10, 64); err == nil && read < written {
			i.RecordViolation(fmt.Errorf("%s has read %v from %s, after a write had made it %d", oldLeader.ID, answer, key, written))
		}
		return
	}
}
