package cluster

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/periodic"
	"github.com/redraftdb/redraft/cluster/transport"
)

// This file decides when a follower stands for election.
//
// Raft checks the leader's silence at a random time every one to two heartbeat timeouts, so it may take three timeouts to notice a failure.
// This file makes Raft check as soon as the leader has been silent for the heartbeat timeout plus a short random delay. The delay lets one
// voter start before the others. Package transport makes the others vote for that candidate, even though their own timers have not fired
// yet.

// jitterDivisor limits the random delay to a third of the heartbeat timeout.
const jitterDivisor = 3

// electionTimer makes Raft stand for election soon after the leader has become silent.
type electionTimer struct {
	raft      *raft.Raft
	transport *transport.Transport
	timeout   time.Duration // Options.HeartbeatTimeout
	log       *slog.Logger

	configuring sync.Mutex // held during a change of Raft's configuration
}

// run checks the leader's silence until ctx ends.
func (e *electionTimer) run(ctx context.Context) {
	timer := time.NewTimer(e.timeout)
	defer timer.Stop()
	jitter := e.jitter()
	for {
		select {
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		wait := e.delay(jitter)
		if wait <= 0 {
			if err := e.checkLeaderNow(); err != nil {
				e.log.Warn("raft does not accept a timeout", "error", err)
			}
			jitter = e.jitter()
			wait = e.timeout
		}
		timer.Reset(wait)
	}
}

// jitter returns a random time that is added to the heartbeat timeout.
func (e *electionTimer) jitter() time.Duration { return rand.N(e.timeout / jitterDivisor) }

// delay returns how long to wait before this node may stand for election; 0 or less means that it may stand now.
func (e *electionTimer) delay(jitter time.Duration) time.Duration {
	switch e.raft.State() {
	case raft.Follower:
		return e.transport.CampaignDelay(e.timeout + jitter)
	case raft.Leader:
		// UntilNextRun returns at most 1.5 intervals, which is one timeout here. That is soon enough: if another node becomes the leader
		// meanwhile, this node has to wait a full timeout for that leader's messages anyway.
		return periodic.UntilNextRun(e.timeout * 2 / 3)
	default:
		return periodic.UntilNextRun(e.timeout / jitterDivisor) // a candidate has Raft's own timer
	}
}

// checkLeaderNow makes Raft check now how long the leader has been silent. Raft checks whenever its heartbeat timeout is shortened, so
// checkLeaderNow sets the full timeout and then lowers it by 1 ms.
func (e *electionTimer) checkLeaderNow() error {
	if err := e.setHeartbeatTimeout(e.timeout); err != nil {
		return err
	}
	return e.setHeartbeatTimeout(e.timeout - time.Millisecond)
}

// setHeartbeatTimeout changes the heartbeat timeout in Raft's configuration.
func (e *electionTimer) setHeartbeatTimeout(d time.Duration) error {
	e.configuring.Lock()
	defer e.configuring.Unlock()
	c := e.raft.ReloadableConfig()
	c.HeartbeatTimeout = d
	return e.raft.ReloadConfig(c)
}
