package transport

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A message costs a follower a sync of its disk and several wake-ups, however many entries it has. But a commit needs only a majority. So
// the other followers get fewer messages, with more entries in each:
//
//  1. A follower is spare if the entries that it last acknowledged were already committed when its answer arrived.
//  2. After a message with entries, the goroutine that sends to a spare follower pauses.
//  3. The pause ends early when the follower is no longer spare, or its clients wait for entries (Expedite).
//
// The followers whose answers committed the newest entry are not spare, so a majority always gets new entries at once. If one of them
// stalls, a spare follower answers first after one pause, and takes its place. To raft, a pause looks like network delay.
//
// docs/internals/decisions/spare-followers.md describes the benefit and the cost.

const (
	// maxSparePause is the length of the pause, which is also capped at half of Options.CommitDelay.
	maxSparePause = 2 * time.Millisecond
	// maxSpareEntries limits pauses to small messages: a message with this many entries or more is not followed by a pause. It is below
	// raft's limit on the entries in a message.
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

// noteSpare records whether the follower is spare. The follower has answered the entries up to lastIndex, but raft has not seen that answer
// yet.
func (p *pipeline) noteSpare(lastIndex uint64) {
	r := p.sender.raft()
	spare := r != nil && r.CommitIndex() >= lastIndex
	if was := p.pause.spare.Swap(spare); was && !spare {
		signal(p.pause.changed)
	}
}

// pauseIfSpare blocks raft's goroutine that sends entries, for one pause at most.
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

// mayPause reports whether sending may pause: the follower is spare, and has not been expedited. There are no pauses for distant followers:
// Expedite would come too late for them.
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
