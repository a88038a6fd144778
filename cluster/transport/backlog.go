package transport

import (
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// raft's main loop blocks when 128 batches of entries are waiting for the state machine, for example during a command that takes seconds.
// It then cannot answer vote requests. So further entries wait here instead, before that queue is full.
const (
	maxBacklog   = 64 // batches
	backlogEvery = 16 // messages between two checks of the queue; a check is expensive. A message usually adds at most two batches
	backlogPoll  = time.Millisecond
)

// backlog decides when to check the queue of the state machine.
type backlog struct {
	unchecked atomic.Int32 // messages since the queue was last short
}

// admits reports whether raft may get another message with entries. r may be nil.
func (b *backlog) admits(r *raft.Raft) bool {
	if r == nil || b.unchecked.Load() < backlogEvery {
		b.unchecked.Add(1)
		return true
	}
	batches, _ := strconv.Atoi(r.Stats()["fsm_pending"]) // always a number
	if batches < maxBacklog {
		b.unchecked.Store(0)
	}
	return batches < maxBacklog
}

// receiveLater delays a message until the state machine has caught up. No other message arrives on its stream until it is answered.
func (rc *receiver) receiveLater(rpc raft.RPC) {
	rc.spawn(func() {
		for began := time.Now(); !rc.backlog.admits(rc.raft()); {
			select {
			case <-rc.stop:
				rpc.Respond(nil, errClosed)
				return
			case <-time.After(backlogPoll):
			}
			if time.Since(began) > messageTimeout { // the leader has given up
				rpc.Respond(nil, errBacklog)
				return
			}
		}
		select {
		case rc.delayed <- rpc:
		case <-rc.stop:
			rpc.Respond(nil, errClosed)
		}
	})
}
