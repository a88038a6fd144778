package session

import (
	"log/slog"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
)

const batchArgs = 4 << 10 // the maximum number of arguments for which argRoom allocates storage

// argRoom is the storage for the argument lists of all commands of a batch, so that a command does not
// allocate a list of its own.
type argRoom struct{ list [][]byte }

// free returns the unused storage as an empty slice.
func (r *argRoom) free() [][]byte { return r.list[len(r.list):] }

// take marks the storage of args as used, and returns args without spare capacity. args must have been built by appending to the result of
// free, even if append had to reallocate it.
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

// execute adds a command to the pending request, or runs that request and then executes the command.
func (s *session) execute(sent [][]byte) {
	if len(sent) == 0 {
		return
	}
	e, args, token, problem := s.admit(sent)
	if s.caching.next {
		defer s.caching.endCommand(e)
	}
	if problem != "" {
		s.flushPending()
		s.refuse(e, problem)
		s.flushLarge()
		return
	}
	if s.waitPause(e, args) {
		s.batch.arrived = s.host.groups.Now()
		if !s.life.closing {
			s.execute(sent)
		}
		return
	}
	if !e.Spec.Is(command.AllowSubscriber) {
		s.subs.awaitPeers()
	}
	joins := s.host.rules[e.Index].hooks.joins
	switch {
	case s.multi.open && !e.Spec.Is(command.RunInMulti):
		s.enqueue(e, args)
	case s.replyMode.skip > 0:
		s.flushPending()
		s.executeSilently(e, args, token)
	case e.Route != commands.OnSession:
		s.addGranted(e, args, token)
	case joins == nil || !joins(s, e, args): // if joins returns true, it has already handled the command
		s.flushPending()
		s.runHandler(e, args, false)
	}
}

// runHandler runs a command's handler, on the session. The reply is discarded if CLIENT REPLY OFF is in effect afterwards, or if skipReply
// is true and the command is not CLIENT REPLY ON.
func (s *session) runHandler(e *commands.Info, args [][]byte, skipReply bool) {
	if s.client.Delays.Abandoned() { // the request that has just run may have dropped a write
		s.life.closing = true
		return
	}
	s.client.AppendPushes()
	s.out.SetMark()
	s.replyMode.forceReply = false
	s.runTimed(e, args, s.host.rules[e.Index].run)
	if s.out.Errors > 0 && !s.out.Overflowed {
		failure := errs.ParseFailure(output.ErrorText(s.out.Buf[s.out.Mark:]))
		s.client.NoteFailure(failure)
		s.hangUpIfUnavailable(e, failure)
		s.recorder.countError(e, s.out.Buf[s.out.Mark:], failure)
	}
	if s.replyMode.silent || (skipReply && !s.replyMode.forceReply) {
		s.out.Truncate(s.out.Mark)
	}
	s.client.AppendPushes() // pushed messages may serve as the reply, as with SUBSCRIBE
	s.flushLarge()
	s.batch.arrived = s.host.groups.Now()
}

// runTimed calls the handler of a command, and counts the call.
func (s *session) runTimed(e *commands.Info, args [][]byte, run handler) {
	s.status.command.Store(e)
	started := time.Now()
	waited := s.client.Waited
	before := len(s.out.Buf)
	if s.host.rules[e.Index].hooks.StartsMessages {
		s.startStream(e, args, run)
	} else {
		run(s, args, s.out)
	}
	s.recorder.monitored(e, s.db, args)
	ns := int64(max(0, time.Since(started)-(s.client.Waited-waited)))
	s.recorder.countCall(e, args, ns)
	s.recorder.countTraffic(e, args, ns, max(0, len(s.out.Buf)-before)) // Buf shrinks if the handler flushes it
}

// executeSilently runs the command whose reply CLIENT REPLY SKIP suppresses.
func (s *session) executeSilently(e *commands.Info, args [][]byte, t token) {
	s.replyMode.skip--
	if e.Route == commands.OnSession {
		s.runHandler(e, args, true)
		return
	}
	before := s.replyMode.silent
	s.replyMode.silent = true
	s.addGranted(e, args, t)
	s.flushPending()
	s.replyMode.silent = before
}

// refuse replies with an error to a command that is not executed.
func (s *session) refuse(e *commands.Info, problem string) {
	failure := errs.ParseFailure(problem)
	s.client.NoteFailure(failure)
	if e != nil {
		e.Stats.Shared.Rejected.Add(1)
	} else if s.node.Machine.Dialect().Server.ShortUnknown {
		problem = strings.TrimSuffix(problem, errs.UnknownArgs)
	}
	switch {
	case e != nil && e.Spec.Is(command.RunQueue):
		s.endMulti()
		s.client.Unwatch()
		if !isRedirection(problem) {
			problem = errs.ExecRefused(problem)
		}
	case s.multi.open:
		s.multi.broken = true
		s.multi.queue = nil
	}
	s.out.SetMark()
	s.hangUpIfUnavailable(e, failure)
	if s.recorder.reachesClient(failure) {
		s.node.Stats.Errors.Add(problem)
	}
	if s.replyMode.answers() {
		s.client.AppendPushes()
		s.out.Error(problem)
	}
}

// hangUpIfUnavailable applies the parameter unavailable-reply to a failed command, whose error reply starts at s.out.Mark. If the parameter
// is "close" and the command failed because the cluster is unavailable, it sends only the earlier replies and closes the connection, and no
// further commands start. e may be nil.
func (s *session) hangUpIfUnavailable(e *commands.Info, failure errs.Failure) {
	if !failure.IsUnavailable() || isForOperators(e) || s.life.killed.Load() || s.node.Config.Get("unavailable-reply") != "close" {
		return
	}
	// The output may have overflowed because of just one piece of a command that was split among groups. Leave that case to the output
	// limit, which closes the connection unless replies are off.
	if s.out.Overflowed {
		return
	}
	s.node.Log.Log(s.node.Ctx, slog.LevelInfo-1, "a connection was closed because of unavailable-reply", "addr", s.conn.Remote,
		"error", string(failure))
	s.out.Truncate(s.out.Mark)
	s.hangUp()
}

// isForOperators reports whether a command administers or inspects the cluster. Such a command always gets its error reply, because
// operators and probes need it during an outage.
func isForOperators(e *commands.Info) bool {
	if e == nil || e.Route != commands.OnSession {
		return false
	}
	return e.Spec.Is(command.Admin) || (e.Spec.Is(command.Own) && e.Spec.Spread.Wraps == 0)
}

// flush sends the replies. A write error closes the connection.
func (s *session) flush() {
	if len(s.out.Buf) == 0 && !s.out.Overflowed {
		return
	}
	s.subs.awaitPeers()
	if n := int64(len(s.out.Buf)); n > s.status.replyPeak.Load() {
		s.status.replyPeak.Store(n)
	}
	switch {
	case s.life.killed.Load(): // send nothing: the client might mistake these replies for earlier ones that are missing
		s.life.closing = true
	case s.replica.isReplica():
		s.dropReplica()
	case s.out.Overflowed || s.repliesOverLimit(int64(len(s.out.Buf))+s.limit.waiting()):
		s.life.closing = true
		s.reportOverflow()
		s.cutOff()
	default:
		if err := s.writer.writeReplies(); err != nil {
			s.life.closing = true
		}
		s.recorder.traffic().Writes.Add(1)
	}
	s.out.Free()
}

// flushLarge calls flush if there are at least output.FlushBytes of replies.
func (s *session) flushLarge() {
	if s.out.IsLarge() {
		s.flush()
	}
}

// replyMode says which commands get a reply; see CLIENT REPLY.
type replyMode struct {
	silent     bool // OFF
	skip       int  // SKIP: number of commands left that get no reply
	forceReply bool // the current command is CLIENT REPLY ON, which gets a reply even after SKIP
}

// answers reports whether the current command gets a reply. It must be called exactly once for each command that is queued or refused,
// because SKIP counts commands.
func (m *replyMode) answers() bool {
	if m.skip > 0 {
		m.skip--
		return false
	}
	return !m.silent
}

// set applies the argument of CLIENT REPLY. getsReply says whether CLIENT REPLY itself gets a reply. ok is false if there is no
// such mode.
func (m *replyMode) set(mode string) (getsReply, ok bool) {
	switch strings.ToLower(mode) {
	case "on":
		m.silent = false
		m.forceReply = true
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
