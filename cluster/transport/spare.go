package transport

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A message costs a follower a sync of its disk and several wake-ups, however many entries it has. But a commit needs only a majority. So
// the other followers get fewer messages, with more entries in each:
//
//  1. A follower is spare if the entries of its last answer were committed before that answer came.
//  2. After a message with entries, the sender to a spare follower pauses.
//  3. The pause ends early when the follower is no longer spare, or its clients wait for entries (Expedite).
//
// The followers whose answers committed the newest entry are not spare, so a majority always gets new entries at once. If one of them
// stalls, a spare follower answers first after one pause, and takes its place. To raft, a pause looks like network delay.
//
// docs/internals/decisions/spare-followers.md describes the benefit and the cost.

const (
	// maxSparePause is the length of the pause, which is also capped at half of Options.CommitDelay.
	maxSparePause = 2 * time.Millisecond
	// maxSpareEntries is the number of entries at which a message is no longer followed by a pause. It is below the library's limit for a
	// message.
	maxSpareEntries = 64
	// expediteFor is how long a call of Expedite lasts.
	expediteFor = time.Second
)

// sparePause is the pause of one pipeline.
type sparePause struct {
	spare    atomic.Bool
	notUntil atomic.Int64  // there is no pause until then, in ns since endpoint.began
	changed  chan struct{} // signals that the pause may be over; capacity 1
}

// expedite implements Transport.Expedite.
func (s *sender) expedite(follower raft.ServerID) {
	until := time.Since(s.began) + expediteFor
	s.pipelines.mu.Lock()
	defer s.pipelines.mu.Unlock()
	for p := range s.pipelines.open {
		if p.id == follower {
			p.pause.notUntil.Store(int64(until))
			signal(p.pause.changed)
		}
	}
}

// noteSpare records whether the follower is spare. It has answered the entries up to last, and raft does not know that yet.
func (p *pipeline) noteSpare(last uint64) {
	r := p.sender.raft()
	spare := r != nil && r.CommitIndex() >= last
	if was := p.pause.spare.Swap(spare); was && !spare {
		signal(p.pause.changed)
	}
}

// pauseIfSpare blocks the library's goroutine that sends entries, for one pause at most.
func (p *pipeline) pauseIfSpare() {
	if !p.mayPause() {
		return
	}
	timer := time.NewTimer(min(maxSparePause, p.sender.options.CommitDelay/2))
	defer timer.Stop()
	for p.mayPause() {
		select {
		case <-p.pause.changed:
		case <-timer.C:
			return
		}
	}
}

// mayPause reports whether nobody waits for the follower. Distant followers have no pauses: Expedite would come too late for them.
func (p *pipeline) mayPause() bool {
	s := p.sender
	return p.pause.spare.Load() && !s.pipelines.distant.Load() && int64(time.Since(s.began)) >= p.pause.notUntil.Load()
}

// signal sends on c without blocking. It does nothing if the previous signal is still pending.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
