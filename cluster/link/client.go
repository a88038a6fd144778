package link

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
)

// Call sends a request to a node and returns the answer from that node's Options.Handle. The parameter to is the node's address, or a
// result of To. The caller may reuse body when Call has returned. Calls may overtake each other.
//
// The error is an *Error with one of the outcomes ErrNotSent, ErrRemote and ErrUnknown. A call whose ctx ends has the outcome ErrNotSent or
// ErrUnknown, depending on how far it got.
func (l *Link) Call(ctx context.Context, to string, kind byte, group int, body []byte) ([]byte, error) {
	_, addr, _ := splitTo(to)
	if err := l.checkRequest(group, body); err != nil {
		return nil, &Error{addr, ErrNotSent, err}
	}
	if err := ctx.Err(); err != nil {
		return nil, &Error{addr, ErrNotSent, err}
	}
	connector := l.connector(target{to, l.options.Priority(kind)})
	call := l.calls.Get().(*pendingCall)
	call.request = frame{kind: kind, group: uint16(group), body: body}
	for retry := false; ; retry = true {
		conn, err := connector.conn(ctx)
		if err != nil {
			l.recycle(call)
			return nil, &Error{addr, ErrNotSent, err}
		}
		broken := conn.enqueue(call)
		if broken == nil {
			return conn.await(ctx, call)
		}
		// The connection broke a moment ago, before the call was queued on it. Try once more, with a new connection.
		if retry {
			l.recycle(call)
			return nil, &Error{addr, ErrNotSent, broken}
		}
	}
}

// checkRequest returns an error if a request does not fit into a frame.
func (l *Link) checkRequest(group int, body []byte) error {
	if group < 0 || group > maxGroup {
		return errGroupID
	}
	if frameHeaderSize+len(body) > l.options.maxFrame {
		return errTooLarge
	}
	return nil
}

// pendingCall is a call that waits for its answer. The mutex of its clientConn guards the fields. The exceptions are before enqueue, and
// after done has been signalled or abandon has removed the call from the queue: then the fields belong to the goroutine in Link.Call.
type pendingCall struct {
	request    frame
	state      callState
	start      int64 // offset of the request's first byte in the connection's outgoing byte stream
	sentAt     time.Time
	prev, next *pendingCall // in the queue

	onDone func([]byte, error) // set by Link.Start; it receives the result instead of the fields below
	done   chan struct{}       // has capacity 1; signalled when the call has its result
	answer []byte
	err    error
}

type callState byte

const (
	callQueued    callState = iota // no byte of it was sent
	callSent                       // given to the writer
	callDone                       // has its result
	callAbandoned                  // sent, but the caller has given up
)

// clientConn is the dialing end of a connection for calls. It sends requests and receives the answers.
//
// It has two goroutines. The reader completes calls with their answers. The writer sends the requests in the queue, as far as the
// limits allow. The reader, the writer, keepalive and Close may all call fail, which ends both goroutines. The reader waits for the writer,
// and then fails the remaining calls.
type clientConn struct {
	link         *Link
	addr         string
	peer         string // node id
	created      time.Time
	conn         net.Conn
	writer       frameWriter
	active       atomic.Bool // since the last check, data has arrived or a write of writeSize bytes has completed
	broken       atomic.Bool // err is set
	silentChecks int         // checks in a row without activity; used by checkAlive only

	mu            sync.Mutex
	queue         callQueue               // calls that are not sent yet, in order
	inFlight      map[uint64]*pendingCall // sent and not answered, by number
	inFlightBytes int                     // size of their requests
	number        uint64                  // the number of the latest request
	offset        int64                   // bytes given to the writer
	fastest       recentMinimum           // the shortest recent round trip
	pingDue       bool
	writerAwake   bool  // the writer is running, or was woken
	err           error // why the connection is broken; set once
}

// newClientConn starts to use an authenticated connection for calls. If the Link is closed, it closes conn and returns an error.
func (l *Link) newClientConn(to target, id string, conn net.Conn) (*clientConn, error) {
	_, addr, _ := splitTo(to.to)
	c := &clientConn{link: l, addr: addr, peer: id, created: time.Now(), conn: conn, inFlight: map[uint64]*pendingCall{}}
	c.writer = newFrameWriter(conn, &c.active, c.fill)
	c.writer.immediate = to.priority
	if !l.track(c) {
		_ = conn.Close()
		return nil, errClosed
	}
	if !l.start(c.run) {
		_ = conn.Close()
		l.untrack(c)
		return nil, errClosed
	}
	return c, nil
}

// run starts the writer, and then acts as the reader.
func (c *clientConn) run() {
	defer c.link.untrack(c)
	defer c.failPending()
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(panics.Guard(c.link.fatal, func() {
		if err := c.writer.run(); err != nil {
			c.fail(err)
		}
	}))
	defer panics.Catch(c.link.fatal, nil) // runs before writer.Wait: fatal closes the connection, which ends the writer
	c.fail(c.read())
}

// read receives answers until the connection breaks.
func (c *clientConn) read() error {
	r := bufio.NewReaderSize(activityReader{c.conn, &c.active}, readBufferSize)
	for {
		answer, err := readFrame(r, c.link.options.maxFrame)
		if err != nil {
			return err
		}
		if answer.number == 0 { // the answer to a ping
			continue
		}
		if !c.complete(answer) {
			return fmt.Errorf("an answer to request %d, which is not open: %w", answer.number, errProtocol)
		}
	}
}

// fail closes the connection because of err. Only the first call has an effect.
func (c *clientConn) fail(err error) {
	c.mu.Lock()
	first := c.err == nil
	if first {
		c.err = err
		c.broken.Store(true)
		close(c.writer.quit)
	}
	c.mu.Unlock()
	if first {
		_ = c.conn.Close()
	}
}

// Close is called by Link.Close.
func (c *clientConn) Close() error {
	c.fail(errClosed)
	return nil
}

// enqueue adds a call to the queue. It returns an error if the connection is broken.
func (c *clientConn) enqueue(call *pendingCall) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return lostError(c.err)
	}
	call.state = callQueued
	c.queue.push(call)
	c.wakeWriter()
	return nil
}

// wakeWriter wakes the writer if it sleeps. The caller holds mu.
func (c *clientConn) wakeWriter() {
	if !c.writerAwake {
		c.writerAwake = true
		c.writer.wakeUp()
	}
}

// await waits for the result of a call, or until ctx ends.
func (c *clientConn) await(ctx context.Context, call *pendingCall) ([]byte, error) {
	select {
	case <-call.done:
	case <-ctx.Done():
		outcome := c.abandon(call)
		if outcome != nil {
			return nil, &Error{c.addr, outcome, context.Cause(ctx)}
		}
		<-call.done
	}
	answer, err := call.answer, call.err
	c.link.recycle(call)
	return answer, err
}

// abandon gives up a call and returns its outcome. It returns nil if the call has received its result in the meantime.
func (c *clientConn) abandon(call *pendingCall) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch call.state {
	case callQueued:
		c.queue.remove(call)
		return ErrNotSent
	case callSent:
		call.state = callAbandoned // it still counts as in flight until the answer arrives
		return ErrUnknown
	}
	return nil
}

// fill appends the requests that may be sent now to dst. The writer calls it.
func (c *clientConn) fill(dst []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return dst
	}
	if c.pingDue {
		c.pingDue = false
		dst = (&frame{}).append(dst)
	}
	for len(dst) < writeSize && c.maySend() {
		call := c.queue.head
		c.queue.remove(call)
		c.number++
		call.request.number = c.number
		call.state = callSent
		call.sentAt = time.Now()
		call.start = c.offset + int64(len(dst))
		c.inFlight[c.number] = call
		c.inFlightBytes += call.request.size()
		dst = call.request.append(dst)
	}
	c.offset += int64(len(dst))
	c.writerAwake = len(dst) > 0
	return dst
}

// maySend reports whether the limits allow sending the first call in the queue. The caller holds mu.
func (c *clientConn) maySend() bool {
	if c.queue.head == nil || len(c.inFlight) >= maxInFlight {
		return false
	}
	return len(c.inFlight) == 0 || c.inFlightBytes+c.queue.head.request.size() <= c.link.options.maxFrame
}

// complete passes an answer to the call that it belongs to. It returns false if no such call is in flight.
func (c *clientConn) complete(answer frame) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	call := c.inFlight[answer.number]
	if call == nil {
		return false
	}
	now := time.Now()
	c.fastest.add(now.Sub(call.sentAt), now)
	delete(c.inFlight, answer.number)
	c.inFlightBytes -= call.request.size()
	if c.queue.head != nil {
		c.wakeWriter()
	}
	if answer.kind == answerOK {
		call.finish(answer.body, nil)
	} else {
		call.finish(nil, &Error{c.addr, ErrRemote, errors.New(string(answer.body))})
	}
	return true
}

// failPending fails all calls that are left, after the connection has broken and the writer has ended. If the kernel has not
// taken the first byte of a request, the request was not sent.
func (c *clientConn) failPending() {
	c.mu.Lock()
	defer c.mu.Unlock()
	cause := lostError(c.err)
	for _, call := range c.inFlight {
		outcome := ErrUnknown
		if call.start >= c.writer.written {
			outcome = ErrNotSent
		}
		call.finish(nil, &Error{c.addr, outcome, cause})
	}
	clear(c.inFlight)
	for c.queue.head != nil {
		call := c.queue.head
		c.queue.remove(call)
		call.finish(nil, &Error{c.addr, ErrNotSent, cause})
	}
}

// finish gives a call its result. The caller holds the mutex of the clientConn.
func (call *pendingCall) finish(answer []byte, err error) {
	abandoned := call.state == callAbandoned
	call.state = callDone
	switch {
	case abandoned:
	case call.onDone != nil:
		call.onDone(answer, err)
	default:
		call.answer, call.err = answer, err
		call.done <- struct{}{} // does not block
	}
}

// checkAlive sends a ping if nothing has arrived since the last check, and closes the connection if the ping stays unanswered.
func (c *clientConn) checkAlive() {
	if c.active.Swap(false) {
		c.silentChecks = 0
		return
	}
	c.silentChecks++
	if c.silentChecks > c.link.checksIn(c.link.options.timeouts.ping) {
		c.fail(errPingTimeout)
		return
	}
	if c.silentChecks == 1 {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.pingDue = true
		c.wakeWriter()
	}
}

// recycle returns a call to the pool. Nothing may refer to the call any more.
func (l *Link) recycle(call *pendingCall) {
	*call = pendingCall{done: call.done}
	l.calls.Put(call)
}

// callQueue is a doubly linked list of calls.
type callQueue struct{ head, tail *pendingCall }

func (q *callQueue) push(call *pendingCall) {
	call.prev, call.next = q.tail, nil
	if q.tail == nil {
		q.head = call
	} else {
		q.tail.next = call
	}
	q.tail = call
}

func (q *callQueue) remove(call *pendingCall) {
	if call.prev == nil {
		q.head = call.next
	} else {
		call.prev.next = call.next
	}
	if call.next == nil {
		q.tail = call.prev
	} else {
		call.next.prev = call.prev
	}
	call.prev, call.next = nil, nil
}
