package link

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
)

// serverConn is the accepting end of a connection for calls. It receives requests and sends the answers.
//
// It has a reader, which is the goroutine that authenticated the peer, a writer, and a worker for each request that is being
// handled. A slot is taken for each request until its answer has been encoded. There are as many slots as a well-behaved peer
// needs; if a peer sends more requests, the reader waits until a slot is free. The reader, the writer, keepalive and Close may all call
// fail, which closes the connection and cancels the handlers. The reader waits for the writer and the handlers.
type serverConn struct {
	link         *Link
	from         string // node id of the peer
	created      time.Time
	conn         net.Conn
	writer       frameWriter
	ctx          context.Context // of the handlers
	cancel       context.CancelFunc
	slots        chan struct{}
	requests     chan frame // from the reader to the idle workers; it has no buffer
	idleWorkers  atomic.Int32
	active       atomic.Bool // since the last check, data has arrived or a write of writeSize bytes has completed
	silentChecks int         // checks in a row without activity; used by checkAlive only

	encoding []frame // answers taken by the writer and not yet encoded; only the writer uses this and spare
	spare    []frame // memory for the next answers

	mu          sync.Mutex
	answers     []frame // answers that the writer has not taken yet
	pongDue     bool    // a ping was received
	writerAwake bool    // the writer is running, or was woken
	broken      bool
}

// serve answers the requests of an authenticated peer until the connection breaks.
func (l *Link) serve(conn net.Conn, from Peer) {
	s := &serverConn{link: l, from: from.ID, created: time.Now(), conn: conn, slots: make(chan struct{}, maxInFlight),
		requests: make(chan frame)}
	s.ctx, s.cancel = context.WithCancel(context.WithValue(l.ctx, callerKey{}, from))
	s.writer = newFrameWriter(conn, &s.active, s.fill)
	tracked := l.track(s)
	if !tracked {
		s.fail()
	}
	defer l.untrack(s)
	var running sync.WaitGroup
	defer running.Wait()
	defer s.fail()
	running.Go(panics.Guard(s.link.fatal, func() {
		_ = s.writer.run() // ignore the error: the peer notices when the connection is closed
		s.fail()
	}))
	err := s.read(&running)
	if l.ctx.Err() == nil {
		l.options.Log.Debug("cluster connection ended", "node", from.ID, "reason", err)
	}
}

// read receives requests until the connection breaks, and gives each to a worker. It adds new workers to running.
func (s *serverConn) read(running *sync.WaitGroup) error {
	defer close(s.requests)
	r := bufio.NewReaderSize(activityReader{s.conn, &s.active}, readBufferSize)
	for {
		request, err := readFrame(r, s.link.options.maxFrame)
		if err != nil {
			return err
		}
		if request.number == 0 { // a ping
			s.enqueue(frame{})
			continue
		}
		select {
		case s.slots <- struct{}{}:
		case <-s.ctx.Done():
			return s.ctx.Err()
		}
		select {
		case s.requests <- request:
		default:
			running.Go(panics.Guard(s.link.fatal, s.work))
			s.requests <- request
		}
	}
}

// maxIdleWorkers limits the workers of a connection that wait for a request. They are kept because a new goroutine would have to grow its
// stack several times, which costs more than handling a small request.
const maxIdleWorkers = 32

// work handles requests until the reader has ended, or enough other workers are idle.
func (s *serverConn) work() {
	request, ok := <-s.requests
	for ok {
		s.handle(request)
		ok = false
		if s.idleWorkers.Add(1) <= maxIdleWorkers {
			request, ok = <-s.requests
		}
		s.idleWorkers.Add(-1)
	}
}

// handle calls the handler for one request and sends the answer.
func (s *serverConn) handle(request frame) {
	o := &s.link.options
	body, err := o.Handle(s.ctx, s.from, request.kind, int(request.group), request.body)
	answer := frame{number: request.number, kind: answerOK, body: body}
	if err == nil && answer.size() > o.maxFrame {
		err = fmt.Errorf("the answer: %w", errTooLarge)
	}
	if err != nil {
		answer.kind = answerError
		answer.body = []byte(err.Error())
		answer.body = answer.body[:min(len(answer.body), o.maxFrame-frameHeaderSize)]
	}
	s.enqueue(answer)
}

// enqueue queues an answer for the writer. The number 0 stands for the answer to a ping.
func (s *serverConn) enqueue(answer frame) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if answer.number == 0 {
		s.pongDue = true
	} else {
		s.answers = append(s.answers, answer)
	}
	if !s.writerAwake {
		s.writerAwake = true
		s.writer.wakeUp()
	}
}

// fill appends waiting answers to dst. The writer calls it.
func (s *serverConn) fill(dst []byte) []byte {
	if len(s.encoding) == 0 {
		dst = s.takeAnswers(dst)
	}
	for len(dst) < writeSize && len(s.encoding) > 0 {
		dst = s.encoding[0].append(dst)
		s.encoding[0] = frame{}
		s.encoding = s.encoding[1:]
		<-s.slots
	}
	return dst
}

// takeAnswers moves the waiting answers to s.encoding. If a ping is unanswered, it appends the pong to dst.
func (s *serverConn) takeAnswers(dst []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken { // what handlers return after their context has ended is not an answer
		return dst
	}
	if s.pongDue {
		s.pongDue = false
		dst = (&frame{}).append(dst)
	}
	s.encoding = s.answers
	s.answers = s.spare
	s.spare = s.encoding[:0]
	s.writerAwake = len(dst) > 0 || len(s.encoding) > 0
	return dst
}

// fail closes the connection and cancels the handlers.
func (s *serverConn) fail() {
	s.mu.Lock()
	first := !s.broken
	s.broken = true
	s.mu.Unlock()
	if first {
		s.cancel()
		close(s.writer.quit)
		_ = s.conn.Close()
	}
}

// Close is called by Link.Close.
func (s *serverConn) Close() error {
	s.fail()
	return nil
}

// checkAlive closes the connection if nothing has arrived for too long. A peer that is alive sends pings.
func (s *serverConn) checkAlive() {
	if s.active.Swap(false) {
		s.silentChecks = 0
		return
	}
	s.silentChecks++
	if s.silentChecks > s.link.checksIn(s.link.options.timeouts.idle) {
		s.fail()
	}
}
