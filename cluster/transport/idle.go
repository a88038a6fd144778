package transport

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/periodic"
)

// Heartbeats tell a leader and a follower that the other is there while the replication waits for a disk. An idle leader rarely needs
// them: raft regularly sends each follower a message without entries, which the follower answers without writing to its disk.

const (
	// idleAfter is how long after the last entry a leader is idle.
	idleAfter = time.Second
	// maxHeartbeatChecks limits how long a heartbeat is delayed. Heartbeats have a connection of their own, and a firewall may drop
	// a connection that is not used.
	maxHeartbeatChecks = 10
)

// delayHeartbeat waits until a follower needs a heartbeat. If this leader is not idle, it returns at once. Otherwise it checks three
// times in each heartbeat timeout, and returns when the leader is no longer idle, or the follower has not answered for a third of the
// timeout. So a follower that stops answering gets a heartbeat after about two thirds of the timeout at the latest.
//
// It returns false if this node has stopped leading in term meanwhile. Then the heartbeat must not be sent: the follower would go
// on waiting for a node that no longer leads.
func (t *Transport) delayHeartbeat(follower raft.ServerID, term uint64) bool {
	interval := t.heartbeat / 3
	for checks := 0; checks < maxHeartbeatChecks && t.isIdle(); checks++ {
		select {
		case <-time.After(periodic.UntilNext(interval)):
		case <-t.stop:
			return false
		}
		if r := t.raft(); r.State() != raft.Leader || r.CurrentTerm() != term {
			return false
		}
		if time.Since(t.LastAnswer(follower)) >= interval {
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
