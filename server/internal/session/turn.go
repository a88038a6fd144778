package session

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/waitlock"
	"github.com/redraftdb/redraft/server/eventloop"
	"github.com/redraftdb/redraft/server/internal/clientconn"
	"github.com/redraftdb/redraft/server/resp"
)

// inputState says how far a session has read its connection. It lasts over the turns in which a request is in flight.
type inputState struct {
	received     bool  // the connection has been read since it was last rearmed
	more         bool  // it may have more, for which no event will come
	overdueUntil int64 // commands that begin before this offset of the input have arrived during a long wait; see router.Delays
}

// run prepares the connection, and adds it to the event loop. From then on, turn serves it.
func (s *session) run() {
	if s.node.Fatal != nil {
		defer panics.Catch(s.panicked, nil)
	}
	if c, ok := s.conn.Socket().(clientconn.Pollable); ok {
		c.OnWriteWait(s.writer.beforeWriteWait)
	}
	if s.accept() {
		err := s.events.Start(s.conn.Socket())
		if err == nil {
			return
		}
		if !s.life.killed.Load() {
			s.node.Log.Error("a client cannot be served", "addr", s.conn.Remote, "error", err)
		}
	}
	s.end()
}

// turn executes the commands that have arrived. It reads from the connection once, so that other clients get their turns.
//
// If the last of the commands wait for a proposal, the turn ends without them. The session is suspended then, and the outcome causes the
// next turn.
func (s *session) turn(w *eventloop.Worker) {
	if s.writer.isReadingAhead() { // the last turn still has the lock
		w.HandOff()
	}
	s.turnLock.lock()
	defer s.turnLock.unlock()
	if s.node.Fatal != nil {
		defer panics.Catch(s.panicked, nil)
	}
	s.turnLock.worker.Store(w)
	if !s.turnLock.suspended {
		s.batch.input.received, s.batch.input.more = false, false
	} else if s.resumeBatch(w.HasInput()) {
		return
	}
	for !s.life.closing {
		batch, err := s.conn.RESP.Commands()
		switch {
		case err != nil:
			s.life.closing = true
		case len(batch) > 0:
			if s.executeBatch(batch) {
				return
			}
		case s.batch.input.received:
			s.status.active.Store(s.host.now.Load()) // a part of a command may have arrived
			s.events.Rearm(s.batch.input.more)
			return
		default:
			s.batch.input.more, err = s.conn.RESP.Receive()
			s.batch.input.received, s.life.closing = true, err != nil
		}
	}
	s.end()
}

// executeBatch executes a batch: complete commands that arrived together, in RESP. Consecutive commands on data form one request. The
// replies are the same as if the commands ran one by one. Their arguments are slices of batch: code that keeps one for longer must copy it.
func (s *session) executeBatch(batch []byte) (turnEnds bool) {
	s.status.active.Store(s.host.now.Load())
	s.outbox.Hold()
	s.recorder.executed, s.subs.published, s.batch.arrived = 0, false, s.host.groups.Now()
	s.redirector.destinations.forget()
	s.waiter.noteLeadership()
	for len(batch) > 0 && !s.life.closing && !s.life.ended.Load() {
		args, rest, ok := resp.ParseCommand(batch, s.batch.argStorage.free())
		if !ok { // resp.Conn should have found the error
			s.life.closing = true
			break
		}
		batch = rest
		s.execute(s.batch.argStorage.take(args))
	}
	s.batch.unparsed = len(batch) > 0
	return s.suspendUnless(!s.hasRequest() || s.batch.request.Start(s.batch.arrived))
}

// resumeBatch goes on with a batch whose request is in flight. hasInput says that the client has sent more, which is read meanwhile.
func (s *session) resumeBatch(hasInput bool) (turnEnds bool) {
	if hasInput {
		s.batch.input.more = s.conn.RESP.ReceiveAhead()
	}
	return s.suspendUnless(s.batch.request.Resume())
}

// suspendUnless answers the batch if it is done, and suspends the session otherwise.
func (s *session) suspendUnless(done bool) (turnEnds bool) {
	if s.turnLock.suspended = !done; !done {
		s.events.Suspend()
		return true
	}
	s.endBatch()
	turnEnds = s.batch.input.received && !s.life.closing && s.conn.RESP.Release()
	if turnEnds { // before the replies are sent: the client's next command is queued now, and not after those that come later
		s.events.Rearm(s.batch.input.more)
	}
	if s.answerBatch(); turnEnds && s.life.closing {
		s.events.Wake() // the next turn ends the session
	}
	return turnEnds
}

// endBatch is called when all commands of a batch have run.
func (s *session) endBatch() {
	if d := &s.client.Delays; d.Total > 0 || d.Overdue {
		if d.Total > s.node.Settings.ElectionLimit() {
			s.conn.RESP.ReadAhead()
			_, s.batch.input.overdueUntil = s.conn.RESP.Offsets()
		}
		next, _ := s.conn.RESP.Offsets()
		d.Overdue = next < s.batch.input.overdueUntil
	}
	s.client.EndPipeline()
	s.node.Stats.Reads.Add(1)
	s.node.Stats.Commands.Add(uint64(s.recorder.executed))
	s.client.AppendPushes()
	if s.life.closing { // after its last reply the client gets no more messages
		if s.life.meets && !s.batch.unparsed && s.conn.RESP.Release() {
			s.keep()
		}
		s.node.Hub.UnsubscribeAll(s.subs.subscriber)
	}
}

// answerBatch sends the replies of a batch, and prepares the session for the next one.
func (s *session) answerBatch() {
	s.flush()
	s.outbox.Release()
	s.batch.argStorage.clear()
	s.fitReplies()
	if now := s.host.now.Load(); now != s.status.active.Load() {
		s.status.active.Store(now)
	}
	if s.node.Stopping.Load() {
		s.batchAnswered()
	}
}

// turnLock is a lock on the fields of a session that only one goroutine may use: the worker that serves its turn, or the Host
// in between.
type turnLock struct {
	mu     waitlock.Mutex
	served atomic.Bool // a worker has the lock, or suspended is set
	// suspended is set between the turns of a session whose request is in flight. Only workers may have the lock then.
	suspended bool
	worker    atomic.Pointer[eventloop.Worker] // serves the present turn, or has served the last one
}

// handOff lets another worker serve the other connections, because this turn is about to wait.
func (l *turnLock) handOff() { l.worker.Load().HandOff() }

func (l *turnLock) lock() {
	l.mu.Lock()
	l.served.Store(true)
}

func (l *turnLock) unlock() {
	l.served.Store(l.suspended)
	l.mu.Unlock()
}

// tryLocked calls do for the Host, unless a worker has the lock.
func (l *turnLock) tryLocked(do func()) {
	if l.mu.TryLock() {
		defer l.mu.Unlock()
		if !l.suspended {
			do()
		}
	}
}

// busy reports whether a worker has the lock.
func (l *turnLock) busy() bool { return l.served.Load() }
