package eventloop

import (
	"net"
	"os"
	"sync"
)

// Conn is a connection that a Loop serves, in turns. A turn is one call of the function passed to Add.
type Conn struct {
	loop   *Loop
	id     uint64
	serve  func(w *Worker)
	next   *Conn   // in a queue, whose mutex guards it
	worker *Worker // the worker of the current turn, which alone uses this field

	mu           sync.Mutex // locked after the mutexes of the loop and of a worker
	state        state
	disconnected bool          // the client will send nothing more
	input        bool          // something may have arrived since the last turn began
	arrivals     chan struct{} // nil until Arrivals is called
}

// state says what a connection is doing.
type state int

const (
	served         state = iota // its turn is in progress, or Start has not been called
	servedNotified              // like served, but something has arrived since the turn began
	queued                      // it is waiting for its turn
	resting                     // nothing has arrived since its last turn
	removed
)

// Add adds a connection to the loop. The connection gets turns once Start is called. In each turn, serve must read what has arrived,
// without waiting for more, and then call Rearm or Remove, unless it postpones its work with Defer or Suspend.
func (l *Loop) Add(serve func(w *Worker)) *Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastID++
	c := &Conn{loop: l, id: l.lastID, serve: serve}
	l.conns[c.id] = c
	return c
}

// A Notifier is a connection that reports arrivals itself, so that it need not be polled.
type Notifier interface {
	// OnArrival makes the connection call f immediately, and then each time something arrives. ended is set if nothing more will arrive.
	OnArrival(f func(ended bool)) error
}

// Start registers the socket, and queues the first turn. The socket must be a Notifier, or a syscall.Conn if the loop polls sockets.
func (c *Conn) Start(socket net.Conn) error {
	if err := c.register(socket); err != nil {
		return err
	}
	c.Rearm(true)
	return nil
}

func (c *Conn) register(socket net.Conn) error {
	if n, ok := socket.(Notifier); ok {
		return n.OnArrival(c.arrived)
	}
	if !c.loop.PollsSockets() {
		return os.ErrInvalid
	}
	return c.loop.poller.add(socket, c.id)
}

// arrived handles an event that does not come from the poller.
func (c *Conn) arrived(disconnected bool) {
	if c.event(disconnected) {
		c.announce()
	}
}

// announce queues a connection for which no poll has returned an event, and finds a worker for it.
func (c *Conn) announce() {
	l := c.loop
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ready.push(c)
	if !l.PollsSockets() {
		l.beginRound()
	}
	l.wakeWorkerIfNeeded()
}

// Rearm allows the next turn. That turn starts when something arrives, or immediately if hasMoreWork is true or something has arrived since
// the current turn began. The next turn may begin before serve returns, so serve needs its own lock.
func (c *Conn) Rearm(hasMoreWork bool) {
	c.mu.Lock()
	// A disconnected client needs another turn, because no further event will announce the end of its input.
	again := c.endTurn(hasMoreWork || c.disconnected)
	c.mu.Unlock()
	if again {
		c.announce()
	}
}

// Defer postpones the rest of the turn until the other connections in the worker's share have had their turns.
// Then serve is called again for each deferred connection, in the order of the Defer calls. Defer returns false,
// and does nothing, if no such connection is waiting or deferred, or if the loop has no poller.
func (c *Conn) Defer() bool { return c.worker.postpone(c) }

// Suspend is like Rearm, but for a connection that is waiting for something other than its client, and cannot finish until that wait is
// over. Only a new event or Resume triggers the next turn, even if the client has already disconnected.
func (c *Conn) Suspend() {
	c.mu.Lock()
	again := c.endTurn(false)
	c.mu.Unlock()
	if again {
		c.announce()
	}
}

// Resume is like Wake, but does not make Worker.HasInput return true.
func (c *Conn) Resume() {
	c.mu.Lock()
	mustQueue := c.schedule()
	c.mu.Unlock()
	if mustQueue {
		c.announce()
	}
}

// Wake triggers a turn even if nothing has arrived. Before Start it has no effect, because Start triggers a turn anyway.
func (c *Conn) Wake() { c.arrived(false) }

// Remove ends the turns of the connection. It is called instead of Rearm or Start.
func (c *Conn) Remove() {
	c.loop.mu.Lock()
	defer c.loop.mu.Unlock()
	delete(c.loop.conns, c.id)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = removed
}

// Arrivals returns a channel that receives a value when something arrives, or the client disconnects. The channel starts with a value,
// because data may have arrived before the call.
func (c *Conn) Arrivals() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.arrivals == nil {
		c.arrivals = make(chan struct{}, 1)
	}
	c.signal()
	return c.arrivals
}

// event records that something has arrived or the client has disconnected, and reports whether the caller must queue the connection. If the
// connection is in the middle of a turn, Rearm queues it later.
func (c *Conn) event(disconnected bool) (mustQueue bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.disconnected = c.disconnected || disconnected
	c.input = true
	c.signal()
	return c.schedule()
}

// schedule causes a turn, and reports whether the caller must queue the connection. The caller holds c.mu.
func (c *Conn) schedule() (mustQueue bool) {
	switch c.state {
	case served:
		c.state = servedNotified
	case resting:
		c.state = queued
		return true
	}
	return false
}

// beginTurn records that a turn begins, and reports whether something may have arrived since the last one began.
func (c *Conn) beginTurn() (hasInput bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	hasInput = c.input
	c.input = false
	c.state = served
	return hasInput
}

// endTurn records that a turn has ended, and reports whether the caller must queue the connection. The caller holds c.mu.
func (c *Conn) endTurn(wantsAnother bool) (mustQueue bool) {
	if wantsAnother || c.state == servedNotified {
		c.state = queued
		return true
	}
	c.state = resting
	return false
}

// signal sends a value to arrivals. The caller holds c.mu.
func (c *Conn) signal() {
	select {
	case c.arrivals <- struct{}{}:
	default: // the channel is already full, or nobody has asked for it
	}
}

// queue is a list of connections, linked by next.
type queue struct {
	first, last *Conn
	length      int
}

func (q *queue) push(c *Conn) {
	if q.first == nil {
		q.first = c
	} else {
		q.last.next = c
	}
	q.last = c
	q.length++
}

func (q *queue) pop() *Conn {
	c := q.first
	q.first = c.next
	c.next = nil
	q.length--
	if q.length == 0 {
		q.last = nil // an idle worker must not keep a connection from being freed
	}
	return c
}

// prepend moves all connections of front to the start of q.
func (q *queue) prepend(front *queue) {
	if front.length == 0 {
		return
	}
	if q.length == 0 {
		q.last = front.last
	}
	front.last.next = q.first
	q.first = front.first
	q.length += front.length
	*front = queue{}
}
