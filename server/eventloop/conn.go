package eventloop

import (
	"net"
	"os"
)

// Conn is a connection that a Loop serves, in turns. A turn is one call of the function passed to Add.
type Conn struct {
	loop  *Loop
	id    uint64
	serve func(w *Worker)

	// The mutex of the loop protects these.
	state        state
	next         *Conn         // in the queue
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
	c.loop.mu.Lock()
	defer c.loop.mu.Unlock()
	c.event(disconnected)
	c.announce()
}

// announce finds a worker for a connection that was queued without a poll. The caller holds the mutex.
func (c *Conn) announce() {
	if !c.loop.PollsSockets() {
		c.loop.beginRound()
	}
	c.loop.wakeWorkerIfNeeded()
}

// Rearm allows the next turn. That turn starts when something arrives, or immediately if hasMoreWork is true or something has arrived since
// the current turn began. The next turn may begin before serve returns, so serve needs its own lock.
func (c *Conn) Rearm(hasMoreWork bool) {
	c.loop.mu.Lock()
	defer c.loop.mu.Unlock()
	// A disconnected client needs another turn, because no further event will announce the end of its input.
	if hasMoreWork || c.disconnected || c.state == servedNotified {
		c.enqueue()
		c.loop.wakeWorkerIfNeeded()
	} else {
		c.state = resting
	}
}

// Defer postpones the rest of the turn until all connections of the round have had their turns. A round consists of the connections that
// were ready after the last poll. Then serve is called again for each deferred connection, in the order of the Defer calls. Defer returns
// false, and does nothing, if no other connection of the round is waiting or deferred, or if the loop has no poller. The loop does not poll
// while a turn is deferred.
func (c *Conn) Defer() bool {
	l := c.loop
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.PollsSockets() || (l.round <= 0 && l.deferred.length == 0) { // without a poller, a round may never end
		return false
	}
	l.deferred.push(c)
	return true
}

// Suspend is like Rearm, but for a connection that is waiting for something other than its client, and cannot finish until that wait is
// over. Only a new event or Resume triggers the next turn, even if the client has already disconnected.
func (c *Conn) Suspend() {
	c.loop.mu.Lock()
	defer c.loop.mu.Unlock()
	if c.state == servedNotified {
		c.enqueue()
		c.loop.wakeWorkerIfNeeded()
	} else {
		c.state = resting
	}
}

// Resume is like Wake, but does not make Worker.HasInput return true.
func (c *Conn) Resume() {
	c.loop.mu.Lock()
	defer c.loop.mu.Unlock()
	c.schedule()
	c.announce()
}

// Wake triggers a turn even if nothing has arrived. Before Start it has no effect, because Start triggers a turn anyway.
func (c *Conn) Wake() { c.arrived(false) }

// Remove ends the turns of the connection. It is called instead of Rearm or Start.
func (c *Conn) Remove() {
	c.loop.mu.Lock()
	defer c.loop.mu.Unlock()
	c.state = removed
	delete(c.loop.conns, c.id)
}

// Arrivals returns a channel that receives a value when something arrives, or the client disconnects. The channel starts with a value,
// because data may have arrived before the call.
func (c *Conn) Arrivals() <-chan struct{} {
	c.loop.mu.Lock()
	defer c.loop.mu.Unlock()
	if c.arrivals == nil {
		c.arrivals = make(chan struct{}, 1)
	}
	c.signal()
	return c.arrivals
}

// event queues the connection, because something has arrived or the client has disconnected. If the connection is in the middle of a turn,
// Rearm queues it later. The caller holds the mutex.
func (c *Conn) event(disconnected bool) {
	c.disconnected = c.disconnected || disconnected
	c.input = true
	c.signal()
	c.schedule()
}

// schedule causes a turn. The caller holds the mutex.
func (c *Conn) schedule() {
	switch c.state {
	case served, servedNotified:
		c.state = servedNotified
	case resting:
		c.enqueue()
	}
}

// enqueue adds the connection to the queue of those waiting for a turn. The caller holds the mutex.
func (c *Conn) enqueue() {
	c.state = queued
	c.loop.ready.push(c)
}

// signal sends a value to arrivals.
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
	return c
}
