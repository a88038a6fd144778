package transport

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/periodic"
)

// This file reduces the CPU time of an idle cluster, most of which is spent on waking up.
//
// hashicorp/raft has two goroutines for each follower. One sends entries, or a message without entries if there are none. The other one
// sends heartbeats. Each has a timer that fires at random times, and each message wakes up both nodes. While the leader is idle, the
// transport blocks both goroutines. It sends messages itself, when the nodes wake up for their periodic tasks (package periodic).

const (
	// idleAfter is how long after the last call of noteBusy a leader is idle.
	idleAfter = time.Second
	// idleInterval is the time between an idle leader's messages to a follower. These messages tell each node that the other is alive, and
	// give a restarted follower the commit index even if nobody writes.
	idleInterval = 100 * time.Millisecond
	// maxHeartbeatChecks limits how long a heartbeat is delayed. Heartbeats have a connection of their own, and a firewall may drop
	// a connection that is not used.
	maxHeartbeatChecks = 10
)

// sleepWhileIdle blocks raft's goroutine that sends entries, and sends a message without entries every idleInterval in its place. lastSent
// is the index of the last entry that was sent to the follower. It returns when raft may have something to do:
//
//   - At once, if entries are appended to the log, or the transport is closed. A change of the membership is an entry, too.
//   - At once, if one of these messages fails or is refused. raft stops reading answers then, and has to open another pipeline.
//   - When the next message is due, if the follower has accepted neither of the last two: had the first of them failed, a third would wait
//     forever. It also returns at that point if this node no longer leads, is no longer idle, or cannot send.
//
// A transfer of the leadership need not wake the goroutine, because the follower has acknowledged all entries (see noteBusy). Nor does a
// commit: tellCommit sends the new commit index.
func (p *pipeline) sleepWhileIdle(lastSent uint64) {
	s := p.sender
	// Check LastIndex as well: raft updates it after EntriesAppended, so the last sleep may have ended too soon.
	for s.isIdle() && s.raft().LastIndex() <= lastSent {
		select {
		case <-time.After(periodic.UntilNextMultiple(idleInterval)):
		case <-p.wakeUp:
			return
		case <-s.stop:
			return
		}
		if p.unaccepted.Load() > 1 || !p.sendEmpty() {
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
	_, err := p.send(a, new(raft.AppendEntriesResponse)) // after an error, raft's next message fails as well
	return err == nil
}

// entriesAppended implements Transport.EntriesAppended.
func (s *sender) entriesAppended() {
	s.pipelines.mu.Lock()
	defer s.pipelines.mu.Unlock()
	for p := range s.pipelines.open {
		p.wake()
	}
}

// wake interrupts sleepWhileIdle, or makes its next call return at once. It does not block.
func (p *pipeline) wake() { signal(p.wakeUp) }

// delayHeartbeat waits until a follower needs a heartbeat. Heartbeats exist because a follower answers them even while a write to its disk
// blocks its other answers. An idle leader rarely needs them, because a follower answers messages without entries at once.
//
// If this leader is not idle, delayHeartbeat returns at once. Otherwise it checks every H/3, where H is the heartbeat timeout. It returns
// at the first check at which the leader is no longer idle or the follower has been silent for 2H/5, and after maxHeartbeatChecks at the
// latest. So a follower that stops answering gets a heartbeat within 3H/4 of its last answer. With the default H, 2H/5 is a little
// more than idleInterval, so a follower that answers each message never counts as silent.
//
// It returns false if this node has stopped leading in term meanwhile, or the transport is closed. Then the heartbeat must not be sent:
// the follower would go on waiting for a node that no longer leads.
func (s *sender) delayHeartbeat(follower raft.ServerID, term uint64) (send bool) {
	for checks := 0; checks < maxHeartbeatChecks && s.isIdle(); checks++ {
		select {
		case <-time.After(periodic.UntilNextMultiple(s.heartbeat / 3)):
		case <-s.stop:
			return false
		}
		if !s.leadsIn(term) {
			return false
		}
		if time.Since(loadTime(&s.answered, follower)) >= s.heartbeat*2/5 {
			break
		}
	}
	return true
}

// isIdle reports whether this node sends no snapshot, and has neither sent entries nor got an answer to them for idleAfter.
func (s *sender) isIdle() bool {
	return s.sending.Load() == 0 && time.Since(s.began)-time.Duration(s.busyAt.Load()) >= idleAfter
}

// noteEntries calls noteBusy if the message has entries.
func (s *sender) noteEntries(a *raft.AppendEntriesRequest) {
	if len(a.Entries) > 0 {
		s.noteBusy()
	}
}

// noteBusy records that this leader is not idle. It is called when entries are sent, when a follower has answered them in a pipeline, and
// when a pipeline is opened. raft opens a pipeline after a follower has answered entries or a snapshot that were sent without a pipeline.
//
// So raft's goroutine does not sleep right after a late answer. raft may need that goroutine then: to finish a transfer of the leadership
// that has waited for the answer, or to close the pipeline after a refusal.
func (s *sender) noteBusy() { s.busyAt.Store(int64(time.Since(s.began))) }
