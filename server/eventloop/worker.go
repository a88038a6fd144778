package eventloop

import (
	"slices"
	"sync"
)

// Worker is a goroutine that serves connections.
//
// It takes a share of the ready connections at once, and serves all their turns before it returns to the loop. So the loop's mutex is
// taken once for a share instead of several times for each request, and a connection stays on one CPU from its request to its reply.
type Worker struct {
	loop   *Loop
	number uint64
	wake   chan struct{} // receives a value when the worker is woken
	input  bool          // see HasInput

	// The mutex of the loop guards these.
	seen        uint64 // the value of turn at the last call of watch
	shareNumber uint64 // the value of Loop.shares when the worker took its share

	mu       sync.Mutex // locked after the mutex of the loop
	ready    queue      // the connections of the share whose turns have not begun
	deferred queue      // those that continue their turns afterwards
	turn     uint64     // counts the turns that this worker has served
}

// Number returns a number that tells the workers of a loop apart. They are numbered in the order in which they were started.
func (w *Worker) Number() uint64 { return w.number }

// HasInput reports whether something may have arrived on the connection between the start of its last turn and the start of this one.
func (w *Worker) HasInput() bool { return w.input }

// HandOff lets another worker continue the loop, because this one is about to wait for something. It may be called more than once. On a nil
// Worker it does nothing.
func (w *Worker) HandOff() {
	if w == nil {
		return
	}
	w.loop.mu.Lock()
	defer w.loop.mu.Unlock()
	w.deactivate()
	w.loop.wakeWorkerIfNeeded()
}

// deactivate takes the worker out of the list of active ones, if it is there, and returns what is left of its share to the loop. The caller
// holds the mutex of the loop.
func (w *Worker) deactivate() {
	l := w.loop
	i := slices.Index(l.active, w)
	if i < 0 {
		return
	}
	l.active = slices.Delete(l.active, i, i+1)
	w.returnShare()
}

// returnShare puts the turns that the worker has not begun back at the front of the loop's queues. The caller holds the mutex of the loop.
func (w *Worker) returnShare() {
	l := w.loop
	w.mu.Lock()
	defer w.mu.Unlock()
	l.round += w.ready.length
	l.ready.prepend(&w.ready)
	l.deferred.prepend(&w.deferred)
}

// isStuck reports whether the worker is in the same turn as at the previous call. The caller holds the mutex of the loop.
func (w *Worker) isStuck() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	stuck := w.seen == w.turn
	w.seen = w.turn
	return stuck
}

// run serves connections until the worker is not needed anymore.
func (w *Worker) run() {
	l := w.loop
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waking--
	for w.awaitShare() {
		l.mu.Unlock()
		for c := w.nextTurn(); c != nil; c = w.nextTurn() {
			c.worker = w
			c.serve(w)
		}
		l.mu.Lock()
		w.deactivate()
		l.reclaimLateShares()
	}
}

// awaitShare waits until the worker has a share. It returns false if the worker is not needed anymore. The caller holds the mutex of the
// loop, which awaitShare releases while it waits.
func (w *Worker) awaitShare() bool {
	l := w.loop
	for !l.closed {
		full := len(l.active) >= l.limit
		pollIsDue := l.round == 0 && !l.polling
		switch {
		case !full && (l.deferred.length > 0 || (l.ready.length > 0 && !pollIsDue)):
			w.takeShare()
			return true
		case !full && !l.polling:
			l.poll()
		case len(l.idle) >= maxIdle:
			return false
		default:
			l.idle = append(l.idle, w)
			l.mu.Unlock()
			<-w.wake
			l.mu.Lock()
			l.waking--
		}
	}
	return false
}

// takeShare makes the worker active, with the first connections of the queue. The last share of a round also gets the deferred turns that
// other workers have handed off. The caller holds the mutex of the loop.
func (w *Worker) takeShare() {
	l := w.loop
	n := l.shareSize()
	l.round = max(0, l.round-n)
	w.mu.Lock()
	w.turn++
	for range n {
		w.ready.push(l.ready.pop())
	}
	if l.round == 0 {
		w.deferred.prepend(&l.deferred)
	}
	w.mu.Unlock()
	l.active = append(l.active, w)
	l.shares++
	w.shareNumber = l.shares
	if l.ready.length >= minQueuedForHelp {
		l.wakeWorkerIfNeeded()
	}
	if !l.watching {
		l.watching = true
		l.timer.Reset(watchEvery)
	}
}

// nextTurn begins the next turn of the share, and returns its connection. It returns nil if the share is done, or was handed off.
func (w *Worker) nextTurn() (c *Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.turn++
	switch {
	case w.ready.length > 0:
		c = w.ready.pop()
		w.input = c.beginTurn()
	case w.deferred.length > 0:
		c = w.deferred.pop()
	}
	return c
}

// postpone queues the rest of c's turn behind the other turns of the share. It returns false if there are none.
func (w *Worker) postpone(c *Conn) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ready.length+w.deferred.length == 0 {
		return false
	}
	w.deferred.push(c)
	return true
}
