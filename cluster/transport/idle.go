package transport

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/periodic"
)

// This file reduces the CPU time of an idle cluster, most of which is spent on waking up.
//
// The library has two goroutines for each follower. One sends entries, or a message without entries if there are none. The other one
// sends heartbeats. Each has a timer that fires at random times, and each message wakes up both nodes. While the leader is idle, the
// transport lets both goroutines wait, and sends its messages at the moments at which the nodes wake up anyway (package periodic).

const (
	// idleAfter is how long after the last entry a leader is idle.
	idleAfter = time.Second
	// idleInterval is the time between two messages of an idle leader to a follower. They tell both nodes that the other is there,
	// and a follower that has restarted learns the commit index although nobody writes.
	idleInterval = 100 * time.Millisecond
	// maxHeartbeatChecks limits how long a heartbeat is delayed. Heartbeats have a connection of their own, and a firewall may drop
	// a connection that is not used.
	maxHeartbeatChecks = 10
)

// sleepWhileIdle blocks the library's goroutine that sends entries, and sends a message without entries every idleInterval in its place.
// lastSent is the index of the last entry that was sent to the follower. It returns when the library may have something to do:
//
//   - At once, if entries are appended to the log, or the transport is closed. A change of the membership is an entry, too.
//   - Instead of the next message, if this node no longer leads, or the follower has not accepted the last message. After an error or
//     a refusal the library stops reading answers, and has to open another pipeline.
//
// A transfer of the leadership needs the goroutine only to send entries that the follower lacks. Commits are told by tellCommit.
func (p *pipeline) sleepWhileIdle(lastSent uint64) {
	t := p.transport
	// The library updates its last index after EntriesAppended. So the signal may have been taken while there was nothing to send yet.
	for t.isIdle() && t.raft().LastIndex() <= lastSent {
		select {
		case <-time.After(periodic.UntilMultiple(idleInterval)):
		case <-p.appended:
			return
		case <-t.stop:
			return
		}
		if p.unanswered.Load() > 0 || !p.sendEmpty() {
			return
		}
	}
}

// sendEmpty sends a message without entries, and reports whether it did.
func (p *pipeline) sendEmpty() bool {
	p.sending.Lock()
	defer p.sending.Unlock()
	a := p.emptyMessage()
	if a == nil {
		return false
	}
	_, err := p.send(a, new(raft.AppendEntriesResponse)) // after an error, the library's next message fails as well
	return err == nil
}

// EntriesAppended has to be called when raft has appended entries to the log. An idle leader sends them at once then. It does not wait.
func (t *Transport) EntriesAppended() {
	t.pipelines.mu.Lock()
	defer t.pipelines.mu.Unlock()
	for p := range t.pipelines.open {
		select {
		case p.appended <- struct{}{}:
		default: // the last signal has not been taken yet
		}
	}
}

// delayHeartbeat waits until a follower needs a heartbeat. Heartbeats tell two nodes that the other is there while entries wait for a disk.
// An idle leader rarely needs them, because a follower answers messages without entries at once.
//
// If this leader is not idle, delayHeartbeat returns at once. Otherwise it checks three times in each heartbeat timeout. It returns when
// the leader is no longer idle, or the follower has not answered for two fifths of the timeout, which by default is a little more than
// idleInterval. So a follower that stops answering gets a heartbeat after three quarters of the timeout at the latest.
//
// It returns false if this node has stopped leading in term meanwhile. Then the heartbeat must not be sent: the follower would go
// on waiting for a node that no longer leads.
func (t *Transport) delayHeartbeat(follower raft.ServerID, term uint64) bool {
	for checks := 0; checks < maxHeartbeatChecks && t.isIdle(); checks++ {
		select {
		case <-time.After(periodic.UntilMultiple(t.heartbeat / 3)):
		case <-t.stop:
			return false
		}
		if !t.leadsIn(term) {
			return false
		}
		if time.Since(t.LastAnswer(follower)) >= t.heartbeat*2/5 {
			break
		}
	}
	return true
}

// isIdle reports whether this node sends no snapshot, and has sent no entries for idleAfter.
func (t *Transport) isIdle() bool {
	return !t.Sending() && time.Since(t.began)-time.Duration(t.busyAt.Load()) >= idleAfter
}

// noteEntries notes that a message is sent, if it has entries.
func (t *Transport) noteEntries(a *raft.AppendEntriesRequest) {
	if len(a.Entries) > 0 {
		t.busyAt.Store(int64(time.Since(t.began)))
	}
}
