package proposal

import "time"

// batchDelay is a short wait before an entry is sent, so that more proposals get into it. Most of what an entry costs does not
// depend on the number of its items, so one full entry is cheaper than two half full ones.
//
// Without it, sessions that write all the time split into two groups: one group's proposals are in the entry in flight while
// the other's wait for the next entry, and each entry carries one of the groups.
//
// The delay ends once the expected number of proposals is waiting: those of the last entry, plus those that were queued when it finished.
// It lasts at most a quarter of the time that the last entry took. If many proposals are expected it may last that whole time, because
// answering them takes about as long. It never exceeds maxDelay. If far fewer proposals arrive, the clients are not writing continuously,
// and the next entries are sent without a delay. A single writer is never delayed.
type batchDelay struct {
	expected int       // proposals in the last entry, and those that waited when it was finished
	deadline time.Time // when the delay ends at the latest
	waiting  bool      // the proposer waits for the deadline, or until enough proposals wait
	skip     int       // how many more entries will be sent without a delay
	nextSkip int       // the last value that skip was set to; doubles each time too few proposals arrive
}

const (
	delayShare    = 4 // the delay is at most a quarter of the time that an entry takes
	manyProposals = 8 // delayShare does not apply if at least this many proposals are expected
	maxDelay      = time.Millisecond
	maxNextSkip   = 64
)

// entryDone records that an entry was finished: how many proposals it had, how long it took, and how many others were in the queue.
func (d *batchDelay) entryDone(proposals, queued int, took time.Duration, now time.Time) {
	d.expected = proposals + queued
	if d.expected < manyProposals {
		took /= delayShare
	}
	d.deadline = now.Add(min(took, maxDelay))
}

// remaining returns how long to wait for more proposals, given the number in the queue; 0 means send the entry now.
func (d *batchDelay) remaining(queued int, now time.Time) time.Duration {
	if d.skip > 0 || d.enough(queued) || !now.Before(d.deadline) {
		return 0
	}
	d.waiting = true
	return d.deadline.Sub(now)
}

// enough reports whether all expected proposals are in the queue.
func (d *batchDelay) enough(queued int) bool { return queued >= d.expected }

// sent records the number of proposals in the queue when the next entry is sent.
func (d *batchDelay) sent(queued int) {
	switch {
	case d.skip > 0:
		d.skip--
	case queued < d.expected/2:
		d.nextSkip = min(max(1, 2*d.nextSkip), maxNextSkip)
		d.skip = d.nextSkip
	default:
		d.nextSkip = 0
	}
}
