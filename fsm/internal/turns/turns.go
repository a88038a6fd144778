// Package turns decides which long reads run. That bounds the CPU and memory that they use.
//
//  1. There is one turn. Reads wait for it in the order of their arrival.
//  2. A read that proves slow passes on the turn, and runs alongside the next read. While MaxSlow such reads are running, the next
//     slow read keeps the turn.
//  3. A read is urgent if it has waited for nine tenths of the timeout, and the queue has not advanced for half of the timeout. If a slow
//     read has kept the turn, one of the running reads must then stop. The reads that are still waiting do not count that as an advance of
//     the queue, so they too can become urgent, and displace further endless reads before they time out.
//  4. A read that has waited for the whole timeout gives up.
//
// Without rule 3, MaxSlow+1 endless reads would make all others time out. The rule does not apply while the queue advances. Otherwise,
// in a burst of finite reads, each read would stop the one before it.
//
// Rule 3 stops the oldest running read if that read has been running at least since the queue last advanced. Otherwise endless reads would
// keep their places forever, and finite reads would compete for the last place. If all running reads started later than that, rule 3 stops
// the newest, which loses the least work.
//
// Turns are local to a node and apply only to reads, so nothing here affects replicated state.
package turns

import (
	"slices"
	"time"
)

// MaxSlow is the number of reads that may run alongside the one with the turn.
const MaxSlow = 4

// ticks is the number of steps in which a wait counts up to the timeout.
const ticks = 10

// A Queue manages the places of long reads. Any goroutine may use it.
type Queue struct {
	// After returns a channel that fires once the given fraction of the timeout has passed. By default there is no timeout. It must not
	// change while the Queue is in use.
	After func(fraction float64) <-chan time.Time

	mu       Locker  // guards the following fields and the fields of the reads
	started  uint64  // number of reads that have been given the turn
	withTurn *read   // nil while the turn is free
	kept     bool    // withTurn is slow, but had to keep the turn (rule 2)
	slow     []*read // reads that have passed on the turn, oldest first
	waiting  []*read // oldest first
}

// A Locker is a mutex. The machine provides it, because all locks of the state machine are created in one file.
type Locker interface {
	Lock()
	Unlock()
}

// A read waits in the queue, and then runs.
type read struct {
	turn    chan struct{} // closed when the read gets the turn
	number  uint64        // Queue.started when it got the turn
	waited  int           // ticks since the read joined the queue
	stood   int           // ticks since the queue last advanced
	stoodAt uint64        // Queue.started at that time
	final   bool          // rule 3 was applied during the wait, so passTurn does not reset stood and stoodAt
	stopped bool          // the read was displaced by rule 3
}

func (r *read) urgent() bool { return r.waited >= ticks-1 && r.stood >= ticks/2 }

// New returns a Queue in which all places are free. Nothing else may use mu.
func New(mu Locker) *Queue {
	return &Queue{mu: mu, After: func(float64) <-chan time.Time { return nil }}
}

// Running returns how many reads have the turn, and how many have passed it on.
func (q *Queue) Running() (withTurn, slow int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.withTurn == nil {
		return 0, len(q.slow)
	}
	return 1, len(q.slow)
}

// Wait waits for the turn. If the timeout passes first, it returns the zero Place.
func (q *Queue) Wait() Place {
	r := q.join()
	for {
		select {
		case <-r.turn:
			return Place{queue: q, read: r}
		case <-q.After(1.0 / ticks):
		}
		expired := q.tick(r)
		if expired {
			return Place{}
		}
	}
}

func (q *Queue) join() *read {
	q.mu.Lock()
	defer q.mu.Unlock()
	r := &read{turn: make(chan struct{}), stoodAt: q.started}
	q.waiting = append(q.waiting, r)
	if q.withTurn == nil {
		q.passTurn()
	}
	return r
}

// tick counts a step of a wait. At the timeout it removes r from the queue, unless r has just been given the turn.
func (q *Queue) tick(r *read) (expired bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	r.waited++
	r.stood++
	if r.urgent() {
		q.displace()
	}
	if r.waited < ticks {
		return false
	}
	i := slices.Index(q.waiting, r)
	if i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
	return i >= 0
}

// displace applies rule 3. The displaced read finds out at its next Yield, which on a busy node may come after the timeout. q.mu
// must be held.
func (q *Queue) displace() {
	urgent := slices.IndexFunc(q.waiting, (*read).urgent)
	if !q.kept || len(q.slow) < MaxSlow || urgent < 0 {
		return
	}
	if oldest := q.slow[0]; oldest.number <= q.waiting[urgent].stoodAt {
		oldest.stopped = true
		q.slow = append(slices.Delete(q.slow, 0, 1), q.withTurn)
	} else {
		q.withTurn.stopped = true
	}
	for _, r := range q.waiting {
		r.final = true
	}
	q.passTurn()
}

// passTurn gives the turn to the oldest waiting read, or frees it. q.mu must be held.
func (q *Queue) passTurn() {
	q.kept = false
	if len(q.waiting) == 0 {
		q.withTurn = nil
		return
	}
	q.started++
	q.withTurn = q.waiting[0]
	q.withTurn.number = q.started
	close(q.withTurn.turn)
	q.waiting = slices.Delete(q.waiting, 0, 1)
	for _, r := range q.waiting {
		if !r.final {
			r.stood = 0
			r.stoodAt = q.started
		}
	}
}

// A Place lets one read run. The zero Place is not held, and its methods change nothing.
type Place struct {
	queue *Queue
	read  *read
}

// Held reports whether the read has the turn, or runs alongside the read that does.
func (p *Place) Held() bool { return p.queue != nil }

// Yield passes on the turn if the rules allow it. A slow read calls it from time to time. If it returns true, the read has lost its place.
func (p *Place) Yield() (displaced bool) {
	if !p.Held() {
		return false
	}
	q := p.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case q.withTurn != p.read: // the read has already passed on the turn, or lost it
	case len(q.slow) < MaxSlow:
		q.slow = append(q.slow, p.read)
		q.passTurn()
	default:
		q.kept = true
		q.displace()
	}
	if p.read.stopped {
		*p = Place{}
	}
	return !p.Held()
}

// Release frees the place.
func (p *Place) Release() {
	if !p.Held() {
		return
	}
	q := p.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.withTurn == p.read {
		q.passTurn()
	} else if i := slices.Index(q.slow, p.read); i >= 0 {
		q.slow = slices.Delete(q.slow, i, i+1)
	}
	*p = Place{}
}
