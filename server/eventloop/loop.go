// Package eventloop serves connections in the order in which their data arrives.
//
// One goroutine per connection cannot do that. Go's scheduler looks for new data only when it has nothing else to run, so connections that
// always have work keep the others waiting for milliseconds. And it often wakes goroutines whose data arrived together in reverse order.
//
// Here, a few goroutines serve all connections: the workers. When there is nothing to do, one of them polls: it waits until the kernel
// (epoll) says which connections have received something. Then it serves them, one after the other. If many are ready at once, several
// workers each serve a share of them, and the order is not guaranteed.
//
// A worker whose connection has to wait for something else, such as the log, first hands the loop off to another worker (Worker.HandOff).
// If a worker takes a long time without doing so, Loop.watch notices it within two milliseconds.
//
// A connection that epoll cannot watch reports its arrivals itself (Notifier), and joins the same queue. Among such connections, Go's
// scheduler decides the order.
package eventloop

import (
	"runtime"
	"slices"
	"sync"
	"time"
)

const (
	watchEvery          = time.Millisecond
	minReadyForParallel = 4   // with this many connections ready at once, several workers serve them
	minQueuedForHelp    = 2   // with this many left in the queue, a worker wakes another one if the limit allows it
	lateAfterShares     = 2   // a share is late once other workers have taken this many further shares per CPU
	maxIdle             = 256 // maximum number of idle workers to keep
)

// Loop polls connections, and serves those that are ready. Any goroutine may use it.
type Loop struct {
	poller     *poller // nil without epoll
	processors int

	mu       sync.Mutex
	conns    map[uint64]*Conn // by their ids
	lastID   uint64
	ready    queue
	deferred queue     // deferred turns that workers have handed off
	active   []*Worker // workers that are serving a share, and have not called HandOff
	limit    int       // maximum length of active: one worker keeps the order, several are faster
	idle     []*Worker
	started  uint64      // workers so far
	waking   int         // workers that have been woken, and are going to look for work
	polling  bool        // a worker is polling, or there is no poller
	round    int         // connections to hand out before the next poll; at first, all that were ready after the last poll
	share    int         // how many of them a worker takes at once
	shares   uint64      // shares that workers have taken so far
	timer    *time.Timer // calls watch
	watching bool        // the timer is set
	closed   bool
	workers  sync.WaitGroup
}

// New returns a loop without connections. It polls sockets if the system has epoll.
func New() (*Loop, error) {
	p, err := newPoller()
	if err != nil {
		return nil, err
	}
	return newLoop(p), nil
}

// NewPortable returns a loop that does not poll sockets, and needs nothing from the system. Each of its connections must be a Notifier.
func NewPortable() *Loop { return newLoop(nil) }

func newLoop(p *poller) *Loop {
	l := &Loop{poller: p, polling: p == nil, processors: runtime.GOMAXPROCS(0), limit: 1, conns: map[uint64]*Conn{}}
	l.timer = time.AfterFunc(time.Hour, l.watch)
	l.timer.Stop()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wakeWorkerIfNeeded()
	return l
}

// PollsSockets reports whether the loop can serve a syscall.Conn that is not a Notifier.
func (l *Loop) PollsSockets() bool { return l.poller != nil }

// Close stops the workers, and waits until they have finished their current shares.
func (l *Loop) Close() {
	l.mu.Lock()
	l.closed = true
	for _, w := range l.idle {
		w.wake <- struct{}{}
	}
	l.idle = nil
	l.mu.Unlock()
	if l.PollsSockets() {
		l.poller.close()
	}
	l.workers.Wait()
	l.timer.Stop()
}

// wakeWorkerIfNeeded wakes or starts a worker, if the limit allows another active worker and there is work to do: a connection is waiting,
// or nobody is polling. It does nothing if a worker is already waking up. The caller holds the mutex.
func (l *Loop) wakeWorkerIfNeeded() {
	nothingToDo := l.ready.length+l.deferred.length == 0 && l.polling
	if l.waking > 0 || len(l.active) >= l.limit || nothingToDo || l.closed {
		return
	}
	l.waking++
	if n := len(l.idle); n > 0 {
		w := l.idle[n-1]
		l.idle = l.idle[:n-1]
		w.wake <- struct{}{}
		return
	}
	l.started++
	w := &Worker{loop: l, number: l.started, wake: make(chan struct{}, 1)}
	l.workers.Go(w.run)
}

// watch is called every watchEvery while there are active workers. A worker that is still in the same turn as at the previous call stops
// counting as active, so that another worker can take over.
func (l *Loop) watch() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range slices.Backward(l.active) { // backward, because deactivate removes w from the list
		if w.isStuck() {
			w.deactivate()
		}
	}
	l.wakeWorkerIfNeeded()
	l.watching = len(l.active) > 0
	if l.watching {
		l.timer.Reset(watchEvery)
	}
}

// reclaimLateShares returns the unserved turns of late shares to the queues; see lateAfterShares. A share is usually late because the
// operating system has preempted its worker for a whole time slice. Without this, its clients would have to wait for watch.
//
// A late worker still counts as active, so no extra worker is started. A share can become late only while several workers are allowed, and
// then the order of commands is not guaranteed anyway. The caller holds the mutex.
func (l *Loop) reclaimLateShares() {
	for _, w := range l.active { // the oldest share comes first
		if l.shares-w.shareNumber < uint64(lateAfterShares*l.processors) {
			return
		}
		w.returnShare()
	}
}

// poll gets events, and queues their connections. If no connection is ready, it waits for events. It releases the mutex in the meantime.
func (l *Loop) poll() {
	l.polling = true
	wait := l.ready.length == 0
	l.mu.Unlock()
	events := l.poller.get(wait)
	l.mu.Lock()
	l.polling = false
	for i := range events {
		c := l.conns[id(&events[i])]
		if c == nil {
			continue
		}
		mustQueue := c.event(disconnected(&events[i]))
		if mustQueue {
			l.ready.push(c)
		}
	}
	l.beginRound()
}

// beginRound decides how many workers serve the connections that are ready now. The caller holds the mutex.
func (l *Loop) beginRound() {
	l.round = l.ready.length
	l.limit = 1
	if l.round >= minReadyForParallel {
		l.limit = l.processors
	}
	l.share = (l.round + l.limit - 1) / l.limit
}

// shareSize returns how many connections the next worker takes from the queue. The caller holds the mutex.
func (l *Loop) shareSize() int {
	switch {
	case !l.PollsSockets(): // a round begins with each arrival, so the last share says nothing about the next
		return min(1, l.ready.length)
	case l.round > 0:
		return min(max(l.share, 1), l.round, l.ready.length)
	case l.deferred.length > 0: // these turns come before those of the next round
		return 0
	}
	return (l.ready.length + l.limit - 1) / l.limit // connections that were resumed during a poll
}
