package server

import (
	"strings"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/eventloop"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/relay"
	"github.com/redraftdb/redraft/server/resp"
)

const (
	flushBytes = 1 << 20 // bytes of replies that are sent before the batch is done
	batchArgs  = 4 << 10 // arguments for which argRoom allocates storage at most
)

// replyMode says which commands get a reply; see CLIENT REPLY.
type replyMode struct {
	silent     bool // OFF
	skip       int  // SKIP: number of commands left that get no reply
	forceReply bool // the current command is CLIENT REPLY ON, which gets a reply even after SKIP
}

// answers reports whether the current command gets a reply. It is called once for a command that is queued or refused, because SKIP
// counts commands.
func (m *replyMode) answers() bool {
	if m.skip > 0 {
		m.skip--
		return false
	}
	return !m.silent
}

// set applies the argument of CLIENT REPLY. replies says whether CLIENT REPLY itself gets a reply. ok is false if there is no such
// mode.
func (m *replyMode) set(mode string) (replies, ok bool) {
	switch strings.ToLower(mode) {
	case "on":
		m.silent, m.forceReply = false, true
		return true, true
	case "off":
		m.silent = true
	case "skip":
		if !m.silent {
			m.skip = 1
		}
	default:
		return false, false
	}
	return false, true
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
	for received, more := false, false; !s.closing; {
		batch, err := s.conn.Commands()
		switch {
		case err != nil:
			s.closing = true
		case len(batch) > 0:
			s.executeBatch(batch)
			last := received && !s.closing && s.conn.Release()
			if last { // before the replies are sent: the client's next command is queued now, and not after those that come later
				s.events.Rearm(more)
			}
			s.answerBatch()
			if last {
				if s.closing {
					s.events.Wake() // the next turn ends the session
				}
				return
			}
		case received:
			s.active.Store(s.srv.now.Load()) // a part of a command may have arrived
			s.events.Rearm(more)
			return
		default:
			more, err = s.conn.Receive()
			received, s.closing = true, err != nil
		}
	}
	s.end()
}

// executeBatch executes a batch: complete commands that arrived together, in RESP. Consecutive writes form a write batch, which
// is proposed at once. Consecutive reads form a read batch, which is one call of Machine.Read. The replies are the same as
// if the commands ran one by one. answerBatch sends them. The arguments of the commands are slices of batch: code that
// keeps one for longer must copy it.
func (s *session) executeBatch(batch []byte) {
	s.active.Store(s.srv.now.Load())
	s.outbox.Hold()
	s.executed, s.published = 0, false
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
	if s.isAbandoned() { // these commands are behind one that was not executed
		s.writes.clear()
		s.reads.clear()
	}
	s.flushPending()
	if !s.pinned {
		s.endLeaderWait()
	}
	s.srv.node.Stats.Reads.Add(1)
	s.srv.node.Stats.Commands.Add(uint64(s.executed))
	s.appendPushes()
	if s.closing { // after its last reply the client gets no more messages
		if s.meets && len(batch) == 0 && s.conn.Release() {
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

// argRoom is the storage for the argument lists of all commands of a batch, so that a command does not
// allocate a list of its own.
type argRoom struct{ list [][]byte }

// free returns the unused storage as an empty slice.
func (r *argRoom) free() [][]byte { return r.list[len(r.list):] }

// take marks the storage of args as used. args was appended to the result of free, and may have been reallocated.
func (r *argRoom) take(args [][]byte) [][]byte {
	if len(args) <= cap(r.list)-len(r.list) {
		r.list = r.list[:len(r.list)+len(args)]
	} else {
		r.list = make([][]byte, 0, max(64, min(2*cap(r.list), batchArgs))) // earlier commands still use the old list
	}
	return args[:len(args):len(args)]
}

// clear makes the storage available for the next batch.
func (r *argRoom) clear() {
	clear(r.list)
	r.list = r.list[:0]
}

// execute adds a command to the write or read batch, or executes it after them.
func (s *session) execute(args [][]byte) {
	if len(args) == 0 {
		return
	}
	e, text := s.checkCommand(args)
	if s.caching {
		defer s.endCaching(e)
	}
	if text != "" {
		s.flushPending()
		s.refuse(e, text)
		s.flushLarge()
		return
	}
	if s.waitPause(e, args) {
		if !s.closing {
			s.execute(args)
		}
		return
	}
	if !e.Spec.Is(command.AllowSubscriber) {
		s.awaitSubscriptions()
	}
	switch where := e.RouteOf(s.srv.node.Machine, args); {
	case s.multi.open && !e.Spec.Is(command.RunInMulti):
		s.enqueue(e, args)
	case s.skip > 0:
		s.flushPending()
		s.executeSilently(e, args)
	case where == commands.AsWrite:
		s.addWrite(e, args)
	case where == commands.AsScript && s.skipsTrialRead(e, args):
		s.addScript(e, args)
	case s.pinned && s.srv.rules[e.Index].readsAllKeys:
		s.answerWithOwnership(e, args)
	case where == commands.AsRead || where == commands.AsBlockingRead && !wantsToWait(args):
		s.addRead(e, args)
	default:
		s.flushPending()
		s.runHandler(e, args, false)
	}
}

// runHandler runs a command by its handler, on the session. The reply is discarded if the session is silent afterwards, or if
// silently is set and the command is not CLIENT REPLY ON.
func (s *session) runHandler(e *commands.Info, args [][]byte, silently bool) {
	if s.isAbandoned() { // perhaps only since the writes before it were flushed
		s.closing = true
		return
	}
	s.appendPushes()
	s.command.Store(e)
	if e.Route != commands.OnSession {
		s.monitored(e, s.db, args)
	}
	started := time.Now()
	s.mark, s.out.Errors, s.waited, s.forceReply = len(s.out.Buf), 0, 0, false
	if e.Route == commands.OnSession {
		s.srv.rules[e.Index].run(s, args, s.out)
		s.monitored(e, s.db, args)
	} else {
		s.runRouted(e, args, s.srv.rules[e.Index].run)
	}
	s.countCall(e, args, int64(time.Since(started)-s.waited))
	s.countErrorReplies(s.mark, []*commands.Info{e})
	if s.silent || silently && !s.forceReply {
		s.out.Truncate(s.mark)
	}
	s.flushLarge()
}

// executeSilently runs the command whose reply CLIENT REPLY SKIP suppresses.
func (s *session) executeSilently(e *commands.Info, args [][]byte) {
	s.skip--
	before := s.silent
	s.silent = true
	switch e.RouteOf(s.srv.node.Machine, args) {
	case commands.AsWrite:
		s.addWrite(e, args)
		s.flushPending()
	case commands.AsRead:
		s.addRead(e, args)
		s.flushPending()
	default:
		s.silent = before // the command may change it
		s.runHandler(e, args, true)
		return
	}
	s.silent = before
}

// refuse replies with an error to a command that is not executed.
func (s *session) refuse(e *commands.Info, text string) {
	if e != nil && !s.pinned {
		e.Stats.Rejected.Add(1)
	}
	switch {
	case e != nil && e.Spec.Is(command.RunQueue):
		s.endMulti()
		s.unwatch()
		if !isRedirection(text) {
			text = errs.ExecRefused(text)
		}
	case s.multi.open:
		s.multi.broken, s.multi.queue = true, nil
	}
	if s.pinned {
		s.member.times = append(s.member.times, 0)
	} else {
		s.srv.node.Stats.Errors.Add(text)
	}
	if s.answers() {
		s.appendPushes()
		s.out.Error(text)
	}
}

// flushPending executes the pending write batch or read batch, if there is one. At most one of the two has commands.
func (s *session) flushPending() {
	if len(s.writes.entries) > 0 {
		s.proposeWrites()
		s.flushLarge()
	}
	if len(s.reads.calls) > 0 {
		s.executeReads()
	}
}

// countErrorReplies counts the error replies after offset mark. entries are the commands that the replies
// belong to, in the same order.
func (s *session) countErrorReplies(mark int, entries []*commands.Info) {
	if s.out.Errors == 0 || s.out.Overflowed || s.pinned {
		return
	}
	for i := 0; mark < len(s.out.Buf); i++ {
		b := s.out.Buf[mark:]
		n := resp.ReplyLen(b)
		if b[0] == '-' && !output.IsRefusal(b) {
			entries[min(i, len(entries)-1)].Stats.Failed.Add(1)
			s.srv.node.Stats.Errors.Add(string(b[1 : n-2]))
		}
		mark += n
	}
	s.out.Errors = 0
}

// flush sends the replies. A write error closes the connection.
func (s *session) flush() {
	if len(s.out.Buf) == 0 && !s.out.Overflowed {
		return
	}
	s.awaitSubscriptions()
	if n := int64(len(s.out.Buf)); n > s.replyPeak.Load() {
		s.replyPeak.Store(n)
	}
	switch {
	case s.killed.Load(): // the client might take these replies for earlier ones that are missing
		s.closing = true
	case s.isReplica():
		s.dropReplica()
	case s.out.Overflowed || s.overLimit(int64(len(s.out.Buf))+s.waiting()):
		if s.closing = true; s.pinned {
			s.member.notify(relay.AppendOverflow(nil))
		}
		s.cutOff()
	default:
		if err := s.writeReplies(); err != nil {
			s.closing = true
		}
		s.srv.node.Stats.Writes.Add(1)
	}
	s.out.Reset()
	s.mark = 0
}

// flushLarge calls flush if there are at least flushBytes of replies.
func (s *session) flushLarge() {
	if len(s.out.Buf) >= flushBytes || s.out.Overflowed {
		s.flush()
	}
}
