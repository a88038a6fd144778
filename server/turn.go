package server

import (
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/server/eventloop"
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
	if s.srv.node.Fatal != nil {
		defer panics.Catch(s.panicked, nil)
	}
	if c, ok := s.conn.socket().(loopConn); ok {
		c.OnWriteWait(s.beforeWriteWait)
	}
	if s.accept() {
		err := s.events.Start(s.conn.socket())
		if err == nil {
			return
		}
		if !s.killed.Load() {
			s.srv.node.Log.Error("a client cannot be served", "addr", s.conn.remote, "error", err)
		}
	}
	s.end()
}

// turn executes the commands that have arrived. It reads from the connection once, so that other clients get their turns.
//
// If the last of the commands wait for a proposal, the turn ends without them. The session is suspended then, and the outcome causes the
// next turn.
func (s *session) turn(w *eventloop.Worker) {
	if s.slow.isReadingAhead() { // the last turn still has the lock
		w.HandOff()
	}
	s.turnLock.lock()
	defer s.turnLock.unlock()
	if s.srv.node.Fatal != nil {
		defer panics.Catch(s.panicked, nil)
	}
	s.worker.Store(w)
	if !s.turnLock.suspended {
		s.input.received, s.input.more = false, false
	} else if s.resumeBatch(w.HasInput()) {
		return
	}
	for !s.closing {
		batch, err := s.conn.Commands()
		switch {
		case err != nil:
			s.closing = true
		case len(batch) > 0:
			if s.executeBatch(batch) {
				return
			}
		case s.input.received:
			s.active.Store(s.srv.now.Load()) // a part of a command may have arrived
			s.events.Rearm(s.input.more)
			return
		default:
			s.input.more, err = s.conn.Receive()
			s.input.received, s.closing = true, err != nil
		}
	}
	s.end()
}

// executeBatch executes a batch: complete commands that arrived together, in RESP. Consecutive commands on data form one request. The
// replies are the same as if the commands ran one by one. Their arguments are slices of batch: code that keeps one for longer must copy it.
func (s *session) executeBatch(batch []byte) (turnEnds bool) {
	s.active.Store(s.srv.now.Load())
	s.outbox.Hold()
	s.executed, s.published, s.arrived = 0, false, s.srv.groups.Now()
	s.destinations.forget()
	s.noteLeadership()
	for len(batch) > 0 && !s.closing && !s.ended.Load() {
		args, rest, ok := resp.ParseCommand(batch, s.argStorage.free())
		if !ok { // resp.Conn should have found the error
			s.closing = true
			break
		}
		batch = rest
		s.execute(s.argStorage.take(args))
	}
	s.unparsed = len(batch) > 0
	return s.suspendUnless(!s.hasRequest() || s.request.Start(s.arrived))
}

// resumeBatch goes on with a batch whose request is in flight. hasInput says that the client has sent more, which is read meanwhile.
func (s *session) resumeBatch(hasInput bool) (turnEnds bool) {
	if hasInput {
		s.input.more = s.conn.ReceiveAhead()
	}
	return s.suspendUnless(s.request.Resume())
}

// suspendUnless answers the batch if it is done, and suspends the session otherwise.
func (s *session) suspendUnless(done bool) (turnEnds bool) {
	if s.turnLock.suspended = !done; !done {
		s.events.Suspend()
		return true
	}
	s.endBatch()
	turnEnds = s.input.received && !s.closing && s.conn.Release()
	if turnEnds { // before the replies are sent: the client's next command is queued now, and not after those that come later
		s.events.Rearm(s.input.more)
	}
	if s.answerBatch(); turnEnds && s.closing {
		s.events.Wake() // the next turn ends the session
	}
	return turnEnds
}

// endBatch is called when all commands of a batch have run.
func (s *session) endBatch() {
	if d := &s.client.Delays; d.Total > 0 || d.Overdue {
		if d.Total > s.srv.node.Settings.ElectionLimit() {
			s.conn.ReadAhead()
			_, s.input.overdueUntil = s.conn.Offsets()
		}
		next, _ := s.conn.Offsets()
		d.Overdue = next < s.input.overdueUntil
	}
	s.client.EndPipeline()
	s.srv.node.Stats.Reads.Add(1)
	s.srv.node.Stats.Commands.Add(uint64(s.executed))
	s.client.AppendPushes()
	if s.closing { // after its last reply the client gets no more messages
		if s.meets && !s.unparsed && s.conn.Release() {
			s.keep()
		}
		s.srv.node.Hub.UnsubscribeAll(s.subscriber)
	}
}

// answerBatch sends the replies of a batch, and prepares the session for the next one.
func (s *session) answerBatch() {
	s.flush()
	s.outbox.Release()
	s.argStorage.clear()
	s.fitReplies()
	if now := s.srv.now.Load(); now != s.active.Load() {
		s.active.Store(now)
	}
	if s.srv.node.Stopping.Load() {
		s.batchAnswered()
	}
}
