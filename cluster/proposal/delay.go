package proposal

import "time"

// batchDelay is a short wait before an entry is sent, so that more proposals get into it. Most of what an entry costs does not
// depend on the number of its items, so one full entry is cheaper than two half full ones.
//
// Without it, sessions that write all the time split into two groups: one group's proposals are in the entry in flight while
// the other's wait for the next entry, and each entry carries one of the groups.
//
// The delay ends once the number of waiting proposals reaches the number of writers in the last entry, and lasts at most a quarter of the
// time that the last entry took. After an entry with many proposals it may last that whole time, because answering them takes about as
// long. If far fewer proposals arrive, the clients are not writing continuously, and the next entries are sent without a delay. A single
// writer is never delayed.
type batchDelay struct {
	expected int       // proposals in the last entry, and those that waited when it was finished
	deadline time.Time // when the delay ends at the latest
	waiting  bool      // the proposer waits for the deadline, or until enough proposals wait
	skip     int       // the number of entries that are sent without a delay
	nextSkip int       // what skip becomes when too few proposals come again
}

const (
	delayShare    = 4  // the delay is at most a quarter of the time that an entry takes
	manyProposals = 16 // delayShare does not apply to an entry with at least this many proposals
	maxDelay      = time.Millisecond
	maxNextSkip   = 64
)

// entryDone records that an entry was finished: how many proposals it had, how long it took, and how many others were in the queue.
func (d *batchDelay) entryDone(proposals, queue int, took time.Duration, now time.Time) {
	d.expected = proposals + queue
	if proposals < manyProposals {
		took /= delayShare
	}
	d.deadline = now.Add(min(took, maxDelay))
}

// remaining returns how long to wait for more proposals, given the number in the queue; 0 means send the entry now.
func (d *batchDelay) remaining(queue int, now time.Time) time.Duration {
	if d.skip > 0 || d.enough(queue) || !now.Before(d.deadline) {
		return 0
	}
	d.waiting = true
	return d.deadline.Sub(now)
}

// enough reports whether no more proposals are expected than those in the queue.
func (d *batchDelay) enough(queue int) bool { return queue >= d.expected }

// sent records the number of proposals in the queue when the next entry is sent.
func (d *batchDelay) sent(queue int) {
	switch {
	case d.skip > 0:
		d.skip--
	case queue < d.expected/2:
		d.nextSkip = min(max(1, 2*d.nextSkip), maxNextSkip)
		d.skip = d.nextSkip
	default:
		d.nextSkip = 0
	}
}
