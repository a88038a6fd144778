package mover

import (
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/fsm/slots"
)

// A Step is a proposal of a Mover.
type Step string

// The steps of a successful attempt, in order.
const (
	Leave  Step = "leave"  // the source begins the attempt
	Arrive Step = "arrive" // the target begins the attempt, and gets the first keys
	Copy   Step = "copy"   // the target gets more keys; skipped if there are none
	Freeze Step = "freeze" // the source stops writes
	Last   Step = "last"   // the target gets the last keys; skipped if there are only a few, which are then sent with Take
	Give   Step = "give"   // the source stops reads, and can no longer abort
	Take   Step = "take"   // the target takes the slots, or refuses them
	Moved  Step = "moved"  // the cluster map assigns the slots to the target
	Drop   Step = "drop"   // the source deletes its keys
)

// The steps after a failure.
const (
	Abort         Step = "abort"          // the source ends the attempt before Give
	Retake        Step = "retake"         // the source takes back slots that it has given
	CancelArrival Step = "cancel-arrival" // the target deletes what has arrived
	CancelMove    Step = "cancel-move"    // the planned move is removed from the cluster map
)

// keptPauses is the number of pauses from which the median is taken.
const keptPauses = 255

// Progress describes what a Mover is doing, and what it has done since New.
type Progress struct {
	// Step is the current step, or empty while the Mover is idle.
	Step Step
	// Attempt, To and Slots are the number, the target and the slots of the current attempt. Attempt is 0 if there is none.
	Attempt uint64
	To      int
	Slots   slots.Set
	// Problem says why the last step failed. It is empty once an attempt has succeeded, and while the Mover is idle.
	Problem string

	// Attempts counts the attempts that were started. Succeeded and Failed count the attempts that ended, even if another node started
	// them.
	Attempts, Succeeded, Failed uint64
	// SlotsMoved and KeysMoved count what the targets have taken. BytesSent also counts data that was resent, or sent in vain.
	SlotsMoved, KeysMoved, BytesSent int64
	// A pause lasts from the proposal of Freeze until the map assigns the slots to the target, or the source serves the slots again.
	// MedianPause is the median of the last 255 pauses.
	LastPause, LongestPause, MedianPause time.Duration
}

// Progress returns what the Mover is doing and has done.
func (m *Mover) Progress() Progress {
	t := &m.progress
	t.mu.Lock()
	p, pauses := t.now, slices.Clone(t.pauses)
	t.mu.Unlock()
	if len(pauses) > 0 {
		slices.Sort(pauses)
		p.MedianPause = pauses[len(pauses)/2]
	}
	return p
}

// A tracker holds the Progress of a Mover. Only the Run goroutine changes it.
type tracker struct {
	mu     sync.Mutex
	now    Progress
	pauses []time.Duration // oldest first
}

func (t *tracker) update(change func(*Progress)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change(&t.now)
}

func (t *tracker) addPause(d time.Duration) {
	t.update(func(p *Progress) {
		p.LastPause = d
		p.LongestPause = max(p.LongestPause, d)
		t.pauses = append(t.pauses[max(0, len(t.pauses)+1-keptPauses):], d)
	})
}
