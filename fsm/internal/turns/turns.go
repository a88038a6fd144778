// Package turns decides which long reads run. That bounds the processors and the memory that they take.
//
//  1. There is one turn. Reads wait for it in the order of their arrival.
//  2. A read that proves slow passes on the turn, and runs beside the next one. At most MostSlow reads do so; a further one keeps the turn.
//  3. A read is urgent if it has waited for nine tenths of the timeout, and the queue has stood still for half of the timeout. A slow read
//     that has kept the turn then loses it, and must stop. That does not count as an advance for the reads that are still waiting, so they
//     can displace further endless reads in time.
//  4. A read that has waited for the whole timeout gives up.
//
// Without rule 3, MostSlow+1 endless reads would make all others time out. It stops the slow read that began last, which loses the least work.
// It spares a queue that advances, because in a burst of finite reads each would otherwise stop the one before it.
//
// Only reads on one node take turns, so nothing here affects replicated state.
package turns

import (
	"slices"
	"time"
)

// MostSlow is the number of reads that may run beside the one with the turn.
const MostSlow = 4

// ticks is the number of steps in which a wait counts up to the timeout.
const ticks = 10

// A Queue has the places of long reads. Any goroutine may use it.
type Queue struct {
	// After returns a channel that receives when a fraction of the timeout has passed. By default there is no timeout. It must not change
	// while the Queue is in use.
	After func(fraction float64) <-chan time.Time

	mu       Locker    // guards the following fields, and the waiters
	withTurn int       // 1 while the turn is taken
	kept     bool      // by a slow read
	ticket   uint64    // changes whenever the turn is passed on
	slow     int       // reads that have passed on the turn
	waiting  []*waiter // oldest first
}

// A Locker is a mutex. The machine provides it, because all locks of the state machine are created in one file.
type Locker interface {
	Lock()
	Unlock()
}

// A waiter is a read in the queue.
type waiter struct {
	turn   chan uint64 // receives the ticket when the read gets the turn
	waited int         // ticks
	stood  int         // ticks since the queue last advanced
	final  bool        // stood is no longer reset
}

func (w *waiter) urgent() bool { return w.waited >= ticks-1 && w.stood >= ticks/2 }

// New returns a Queue in which all places are free. Nothing else may use mu.
func New(mu Locker) *Queue {
	return &Queue{mu: mu, After: func(float64) <-chan time.Time { return nil }}
}

// Running returns how many reads have the turn, and how many have passed it on.
func (q *Queue) Running() (withTurn, slow int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.withTurn, q.slow
}

// Wait waits for the turn. After the timeout it returns the zero Place.
func (q *Queue) Wait() Place {
	w := q.join()
	for {
		select {
		case ticket := <-w.turn:
			return Place{queue: q, ticket: ticket}
		case <-q.After(1.0 / ticks):
		}
		expired := q.tick(w)
		if expired {
			return Place{}
		}
	}
}

func (q *Queue) join() *waiter {
	q.mu.Lock()
	defer q.mu.Unlock()
	w := &waiter{turn: make(chan uint64, 1)}
	q.waiting = append(q.waiting, w)
	if q.withTurn == 0 {
		q.passTurn()
	}
	return w
}

// tick counts a step of a wait. At the timeout it removes w from the queue, unless w has just got the turn.
func (q *Queue) tick(w *waiter) (expired bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	w.waited++
	w.stood++
	if w.urgent() {
		q.displace()
	}
	if w.waited < ticks {
		return false
	}
	i := slices.Index(q.waiting, w)
	if i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
	}
	return i >= 0
}

// displace applies rule 3. The slow read learns of it at its next Yield, which on a busy node may come after the timeout. q.mu is locked.
func (q *Queue) displace() {
	if !q.kept || q.slow < MostSlow || !slices.ContainsFunc(q.waiting, (*waiter).urgent) {
		return
	}
	for _, w := range q.waiting {
		w.final = true
	}
	q.passTurn()
}

// passTurn gives the turn to the oldest waiter, or frees it. q.mu is locked.
func (q *Queue) passTurn() {
	q.ticket++
	q.kept = false
	if len(q.waiting) == 0 {
		q.withTurn = 0
		return
	}
	q.withTurn = 1
	q.waiting[0].turn <- q.ticket
	q.waiting = slices.Delete(q.waiting, 0, 1)
	for _, w := range q.waiting {
		if !w.final {
			w.stood = 0
		}
	}
}

// A Place lets one read run. The zero Place is not held, and its methods change nothing.
type Place struct {
	queue  *Queue
	ticket uint64 // differs from Queue.ticket once the read has passed on the turn or lost it
	slow   bool
}

// Held reports whether the read has the turn, or runs beside it.
func (p *Place) Held() bool { return p.queue != nil }

// Yield passes on the turn if the rules allow it. A slow read calls it from time to time. If it returns true, the read has lost its place.
func (p *Place) Yield() (displaced bool) {
	if !p.Held() || p.slow {
		return false
	}
	q := p.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case p.ticket != q.ticket:
	case q.slow < MostSlow:
		q.slow++
		p.slow = true
		q.passTurn()
		return false
	default:
		q.kept = true
		q.displace()
	}
	if p.ticket != q.ticket {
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
	if p.slow {
		q.slow--
	} else if p.ticket == q.ticket {
		q.passTurn()
	}
	*p = Place{}
}
