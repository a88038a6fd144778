// Package turns decides which long reads run. That bounds the processors and the memory that they take.
//
//  1. There is one turn. Reads wait for it in the order of their arrival, until a timeout.
//  2. A read that proves slow passes on the turn, and runs beside the next one. At most MostSlow reads do so; a further one keeps the turn.
//  3. A read that has waited for half of the timeout is urgent. A slow read that has kept the turn hands it to an urgent one, and must stop.
//
// Without rule 3, MostSlow+1 endless reads would make all others time out. It stops the slow read that began last, which loses the least work.
//
// Only reads on one node take turns, so nothing here affects replicated state.
package turns

import "time"

// MostSlow is the number of reads that may run beside the one with the turn.
const MostSlow = 4

// A Queue has the places of long reads. Any goroutine may use it.
type Queue struct {
	// After returns a channel that receives when a fraction of the timeout has passed. By default there is no timeout. It must not change
	// while the Queue is in use.
	After func(fraction float64) <-chan time.Time

	turn   chan struct{} // has an element while the turn is taken
	slow   chan struct{} // has an element for each read that has passed on the turn
	urgent chan struct{} // unbuffered; the sender hands the turn to the receiver
}

// New returns a Queue in which all places are free.
func New() *Queue {
	return &Queue{
		After:  func(float64) <-chan time.Time { return nil },
		turn:   make(chan struct{}, 1),
		slow:   make(chan struct{}, MostSlow),
		urgent: make(chan struct{}),
	}
}

// Running returns how many reads have the turn, and how many have passed it on.
func (q *Queue) Running() (withTurn, slow int) { return len(q.turn), len(q.slow) }

// Wait waits for the turn. After the timeout it returns the zero Place.
func (q *Queue) Wait() Place {
	select {
	case q.turn <- struct{}{}:
		return Place{queue: q}
	case <-q.After(0.5):
	}
	select {
	case q.turn <- struct{}{}:
	case <-q.urgent:
	case <-q.After(0.5):
		return Place{}
	}
	return Place{queue: q}
}

func (q *Queue) releaseTurn() {
	if !trySend(q.urgent) {
		<-q.turn
	}
}

func trySend(c chan<- struct{}) (sent bool) {
	select {
	case c <- struct{}{}:
		return true
	default:
		return false
	}
}

// A Place lets one read run. The zero Place is not held, and its methods change nothing.
type Place struct {
	queue *Queue
	slow  bool
}

// Held reports whether the read has the turn, or runs beside it.
func (p *Place) Held() bool { return p.queue != nil }

// Yield passes on the turn if the rules allow it. A slow read calls it from time to time. If it returns true, the read has lost its place.
func (p *Place) Yield() (displaced bool) {
	if !p.Held() || p.slow {
		return false
	}
	p.slow = trySend(p.queue.slow)
	if p.slow {
		p.queue.releaseTurn()
		return false
	}
	displaced = trySend(p.queue.urgent)
	if displaced {
		*p = Place{}
	}
	return displaced
}

// Release frees the place.
func (p *Place) Release() {
	if p.slow {
		<-p.queue.slow
	} else if p.Held() {
		p.queue.releaseTurn()
	}
	*p = Place{}
}
